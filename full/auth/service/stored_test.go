package service

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/auth/api"
	"dongne/full/internal/serve/servetest"
)

// A storedRecord is the file answers.json in a testdata archive. It has the secrets that an earlier
// version issued, and that version's responses to a few requests just before it stopped.
type storedRecord struct {
	Secrets map[string]string
	Answers []struct{ Token, Path, Answer string }
}

// openStored starts a service on the data of an earlier version, which is named by its commit hash.
// The clock starts a second after that version stopped. If fromLog is set, openStored deletes the
// snapshot, so that the state is rebuilt from the log.
func openStored(t *testing.T, version string, fromLog bool) (*testServer, storedRecord) {
	t.Helper()
	dir := servetest.Stored(t, "../testdata/"+version+".tar.gz")
	var record storedRecord
	if err := json.Unmarshal(must(os.ReadFile(filepath.Join(dir, "answers.json"))), &record); err != nil {
		t.Fatal(err)
	}
	snapshots, err := filepath.Glob(filepath.Join(dir, "realm", "*.snapshot"))
	if err != nil || len(snapshots) != 1 {
		t.Fatalf("snapshots %q, %v: want one", snapshots, err)
	}
	if fromLog {
		// Also remove the "floor" file, which marks slots as trimmed. The archive's log is small,
		// so it still contains those slots.
		err := errors.Join(os.Remove(snapshots[0]), os.RemoveAll(filepath.Join(dir, "realm", "floor")))
		if err != nil {
			t.Fatal(err)
		}
	}
	a := startAuth(t, "DEMO", "false", "SIGNUP", "open")
	a.stop()
	a.env["DATA_DIR"], a.env["ISSUER"], a.env["AUTH_KEY"] = dir, "http://auth.test", clientSecret
	a.clockStart = must(time.Parse(time.RFC3339, record.Secrets["at"]))
	a.open()
	return a, record
}

// An earlier version's data gives the same responses, whether it is read from the snapshot or from
// the log. Its tokens still work, including a refresh token whose successor never reached the
// client.
func TestStored(t *testing.T) {
	for _, fromLog := range []bool{false, true} {
		a, record := openStored(t, "aa7bca6", fromLog)
		for _, answer := range record.Answers {
			got := a.Bearer(record.Secrets[answer.Token]).Get(answer.Path).Want(200).Body
			got = strings.Replace(got, `,"email_verified":false`, "", 1) // a field that was added later
			got = regexp.MustCompile(`,"trusted_email":"[^"]*"`).ReplaceAllString(got, "")
			if diff := cmp.Diff(answer.Answer, strings.TrimSpace(got)); diff != "" {
				t.Errorf("from the log %v: GET %s mismatch (-want +got):\n%s", fromLog, answer.Path, diff)
			}
		}
		// The secret "lost" is a refresh token whose response, with the token "successor", never
		// arrived.
		secrets := record.Secrets
		a.wantRejected(secrets["revoked"])
		if again := decodeTokens(a.refresh(secrets["lost"])); again.Refresh != secrets["successor"] {
			t.Error("a retry got a different successor than in the earlier version")
		}
		next := decodeTokens(a.refresh(secrets["current"]))
		a.advance(time.Hour)
		if again := decodeTokens(a.refresh(secrets["current"])); again.Refresh != next.Refresh {
			t.Error("a late retry got a different successor, want the same")
		}
		// Reusing the token "older" revokes the session, so the newest refresh token fails too.
		wantOAuthError(a.refresh(secrets["older"]), "invalid_grant")
		wantOAuthError(a.refresh(next.Refresh), "invalid_grant")
		wantOAuthError(a.refresh(secrets["revoked_refresh"]), "invalid_grant")
		a.refresh(secrets["exchanged"]).Want(200)
		a.exchangeLegacy("old-2").Want(200)
		a.stop()
	}
}

// TestStoredKeysAndApps opens the data of release 0.2.0, once from its snapshot and once from only
// its log. The data has this history:
//
//   - SEED created root, ana and bo with e-mail addresses.
//   - Bo changed his e-mail address, and eve signed up.
//   - Ana created an API key.
//   - Root logged in to the apps "wiki" and "gone".
//   - The app "wiki" created an admin key, and the app "gone" was removed.
func TestStoredKeysAndApps(t *testing.T) {
	for _, fromLog := range []bool{false, true} {
		a, record := openStored(t, "69627d4", fromLog)
		clientWith := func(name string) servetest.Client { return a.Bearer(record.Secrets[name]) }
		for user, want := range map[string]any{
			"root": "root@example.com", "ana": "ana@example.com", "bo": nil, "eve": nil,
		} {
			info := decode[object](clientWith("root_key").Get("/users/" + user))
			if info["trusted_email"] != want {
				t.Errorf("from the log %v: %s is %v, want trusted_email %v", fromLog, user, info, want)
			}
		}
		a.startVerifier().wantValid("an existing key stays unlimited", record.Secrets["ana_key"], true)
		clientWith("gone").Get("/userinfo").WantProblem(401, "token-invalid")
		clientWith("wiki").Get("/userinfo").Want(200)
		clientWith("wiki").Post("/api-keys", object{"name": "again"}).WantProblem(403, "not-a-session")
		keys := decode[pageOf[api.ListedKey]](clientWith("root").Get("/api-keys")).Items
		if len(keys) != 2 || keys[0].Limited || keys[1].Limited {
			t.Errorf("from the log %v: keys %+v, want two unlimited ones", fromLog, keys)
		}
		clientWith("root").Delete("/clients/wiki").Want(204)
		clientWith("wiki").Get("/userinfo").WantProblem(401, "token-invalid")
		a.stop()
	}
}

// TestStoredAddresses opens the data of release 0.3.0, which has a user for each way to get an
// address. Ana has two verified addresses of each kind, and a reset code. The user "leaver" created
// an invitation and was then demoted.
func TestStoredAddresses(t *testing.T) {
	for _, fromLog := range []bool{false, true} {
		a, record := openStored(t, "99e0cae3", fromLog)
		for _, answer := range record.Answers {
			got := a.Bearer(record.Secrets[answer.Token]).Get(answer.Path).Want(200).Body
			if answer.Path == "/users/kim" { // that release stored the address, but did not show it
				answer.Answer = strings.TrimSuffix(answer.Answer, "}") + `,"pending_email":"kim@Typed.example"}`
			}
			if diff := cmp.Diff(answer.Answer, strings.TrimSpace(got)); diff != "" {
				t.Errorf("from the log %v: GET %s mismatch (-want +got):\n%s", fromLog, answer.Path, diff)
			}
		}
		for _, login := range []string{"ana", "ana@old.example", "010-3333-4444", "bo", "kim@verified.example"} {
			a.tryLogIn(login, testPassword).Want(200)
		}
		a.accept(record.Secrets["leaver_invitation"], "back").WantProblem(404, "invitation-unknown")
		a.accept(record.Secrets["root_invitation"], "welcome").Want(201)
		a.reset("ana", record.Secrets["reset"], otherPassword).Want(204)
		a.stop()
	}
}

// TestStoredRecovery opens the data of release 0.4.0, which has format 3. Ana made her second phone
// number the primary one. A month later she added an e-mail address, an intruder added another one,
// and she requested a reset code.
func TestStoredRecovery(t *testing.T) {
	for _, fromLog := range []bool{false, true} {
		a, record := openStored(t, "52a2603a", fromLog)
		for _, answer := range record.Answers {
			got := a.Bearer(record.Secrets[answer.Token]).Get(answer.Path).Want(200).Body
			if diff := cmp.Diff(answer.Answer, strings.TrimSpace(got)); diff != "" {
				t.Errorf("from the log %v: GET %s mismatch (-want +got):\n%s", fromLog, answer.Path, diff)
			}
		}
		a.reset("ana", record.Secrets["reset"], testPassword).Want(204)
		wantAddresses(a.clientOf("ana"), "ana@example.com", true, "", "+821033334444")
		a.tryLogIn("intruder@example.com", testPassword).Want(401)
		a.stop()
	}
}

// TestStoredUserIDs opens the data of release 0.5.0, whose store has three settings about user IDs.
// Auth was restored from a backup, "shop" was a client, and a user from SEED got a generated ID.
func TestStoredUserIDs(t *testing.T) {
	const seeded = "ana@example.com"
	a, record := openStored(t, "c12b911c", false)
	a.clientOf("root").Delete("/users/" + record.Secrets["ana"]).Want(204)
	a.advance(40 * 24 * time.Hour) // the deleted user's login is free again
	a.env["SEED"] = "[" + seedOf("", seeded) + "," + seedOf("", "shop") + "]"
	a.restart()
	a.tryLogIn(seeded, testPassword).Want(401)
	if id := a.logIn("shop").User; !strings.HasPrefix(id, "u_") {
		t.Errorf("shop has the ID %s, want a generated ID", id)
	}
}

// TestStoredImportedPasswords opens the data of release 0.6.0, which imported three users from
// miniauth. Minji had changed their password there. Only sora has logged in since, which replaced
// that hash. The archive also has miniauth's journal.
func TestStoredImportedPasswords(t *testing.T) {
	for _, fromLog := range []bool{false, true} {
		a, _ := openStored(t, "e72738e2", fromLog)
		wantLogins := func() {
			t.Helper()
			a.tryLogIn("minji", testPassword).Want(401)
			a.tryLogIn("minji", otherPassword).Want(200).WantText(`"user":"minji"`)
			a.tryLogIn("junho", testPassword).Want(200).WantText(`"user":"junho"`)
			a.tryLogIn("sora", testPassword).Want(200).WantText(`"user":"sora"`)
		}
		wantLogins()
		a.stop()

		// The store records that this import is complete. A second import would fail.
		a.env["MINIAUTH_JOURNAL"] = filepath.Join(a.env["DATA_DIR"], "miniauth-journal")
		a.open()
		wantLogins()
		a.stop()
	}
}

// TestStoredClockCorrection opens the data of release 0.14.0, whose clock was two minutes ahead for
// one login. Each API key was created for five years, and all except "later" and "root" are older
// than the correction, which cut them to 30 days. The other names say what happened to a key.
func TestStoredClockCorrection(t *testing.T) {
	// A snapshot has only the shortened expiry, but the log gives the key its time back.
	for fromLog, wantKept := range map[bool]int{false: 401, true: 200} {
		a, record := openStored(t, "826815ba", fromLog)
		for _, answer := range record.Answers {
			got := a.Bearer(record.Secrets[answer.Token]).Get(answer.Path).Want(200).Body
			if diff := cmp.Diff(answer.Answer, strings.TrimSpace(got)); diff != "" {
				t.Errorf("from the log %v: GET %s (-want +got):\n%s", fromLog, answer.Path, diff)
			}
		}
		wantStatus := func(status int, names ...string) {
			for _, name := range names {
				if got := a.Bearer(record.Secrets[name]).Get("/userinfo").Status; got != status {
					t.Errorf("from the log %v: the key %s gets %d, want %d", fromLog, name, got, status)
				}
			}
		}
		ended := []string{
			"revoked_before", "revoked_after", "revoked_by_admin", "deleted_user", "disabled_user",
		}
		wantStatus(200, "kept", "later")
		wantStatus(401, ended...)
		a.advance(365 * 24 * time.Hour)
		wantStatus(wantKept, "kept")
		wantStatus(200, "later")
		wantStatus(401, ended...)
		a.stop()
	}
}
