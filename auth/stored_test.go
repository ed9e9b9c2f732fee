package main

import (
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dongne/auth/api"
	"dongne/internal/serve/servetest"
	"dongne/internal/testsize"

	"github.com/google/go-cmp/cmp"
)

// stored is answers.json in an archive: what the version that wrote the data gave its users, and what it answered in the end.
type stored struct {
	Secrets map[string]string
	Answers []struct{ Token, Path, Answer string }
}

// openStored brings up a service on data of an earlier version, a second after that was stopped.
func openStored(t *testing.T, version string, fromLog bool) (*auth, stored) {
	t.Helper()
	dir := servetest.Stored(t, "testdata/"+version+".tar.gz")
	var had stored
	text, err := os.ReadFile(filepath.Join(dir, "answers.json"))
	if err == nil {
		err = json.Unmarshal(text, &had)
	}
	if err != nil {
		t.Fatal(err)
	}
	snapshots, err := filepath.Glob(filepath.Join(dir, "realm", "*.snapshot"))
	if err != nil || len(snapshots) != 1 {
		t.Fatalf("snapshots %q, %v: want one", snapshots, err)
	}
	if fromLog {
		// The file floor marks slots as trimmed, but the small log of an archive still has them all.
		if err := errors.Join(os.Remove(snapshots[0]), os.RemoveAll(filepath.Join(dir, "realm", "floor"))); err != nil {
			t.Fatal(err)
		}
	}
	a := start(t)
	a.stop()
	a.env["DATA_DIR"], a.env["ISSUER"], a.env["AUTH_KEY"] = dir, "http://auth.test", secret
	if a.began, err = time.Parse(time.RFC3339, had.Secrets["at"]); err != nil {
		t.Fatal(err)
	}
	a.open()
	return a, had
}

// TestStored: users, sessions, keys and the audit trail that an earlier version wrote are what they were, read from its snapshot or
// from its log alone; and its users get in with what they have: tokens, also one whose successor got lost, passwords and codes.
func TestStored(t *testing.T) {
	testsize.Long(t)
	for _, fromLog := range []bool{false, true} {
		a, had := openStored(t, "aa7bca6", fromLog)
		for _, q := range had.Answers {
			got := as{a, had.Secrets[q.Token], ""}.do("GET", q.Path, nil).want(200, "").body
			got = strings.Replace(got, `,"email_verified":false`, "", 1) // which is said since
			got = regexp.MustCompile(`,"trusted_email":"[^"]*"`).ReplaceAllString(got, "")
			if diff := cmp.Diff(q.Answer, strings.TrimSpace(got)); diff != "" {
				t.Errorf("from the log %v: GET %s mismatch (-want +got):\n%s", fromLog, q.Path, diff)
			}
		}
		nobody, of := a.nobody(), had.Secrets
		as{a, of["revoked"], ""}.do("GET", "/userinfo", nil).want(401, "token-invalid")
		if again := decode[pair](nobody.refresh(of["lost"]).want(200, "")); again.Refresh != of["successor"] {
			t.Error("a retry gets another successor than before")
		}
		next := decode[pair](nobody.refresh(of["current"]).want(200, ""))
		a.advance(time.Hour)
		if again := decode[pair](nobody.refresh(of["current"]).want(200, "")); again.Refresh != next.Refresh {
			t.Error("a late retry gets another successor")
		}
		nobody.refresh(of["older"]).want(400, "invalid_grant")
		nobody.refresh(next.Refresh).want(400, "invalid_grant")
		nobody.refresh(of["revoked_refresh"]).want(400, "invalid_grant")
		nobody.refresh(of["exchanged"]).want(200, "")
		nobody.do("POST", "/oauth2/token", url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:token-exchange"}, "subject_token": {"old-2"},
			"subject_token_type": {"urn:dongne:params:oauth:token-type:legacy-session"}}).want(200, "")
		if !testsize.Racing { // where the 600,000 rounds of a stored hash take ten seconds
			nobody.do("POST", "/login", object{"login": "ana", "password": passes}).want(200, "")
			nobody.do("POST", "/login", object{"login": "bo", "password": passes, "code": of["recovery"]}).want(200, "")
		}
		a.stop()
	}
}

// TestStoredKeysAndApps opens data of 69627d4 from its snapshot and from its log alone. There SEED
// created root, ana and bo with addresses, bo changed theirs, and eve signed up. Ana created a key.
// Root logged in to the apps wiki and gone, wiki created an admin key, and gone was removed.
func TestStoredKeysAndApps(t *testing.T) {
	for _, fromLog := range []bool{false, true} {
		a, had := openStored(t, "69627d4", fromLog)
		with := func(name string) as { return as{a, had.Secrets[name], ""} }
		for user, want := range map[string]any{"root": "root@example.com", "ana": "ana@example.com", "bo": nil, "eve": nil} {
			info := decode[object](with("root_key").do("GET", "/users/"+user, nil).want(200, ""))
			if info["trusted_email"] != want {
				t.Errorf("from the log %v: %s is %v, want trusted_email %v", fromLog, user, info, want)
			}
		}
		a.verifier().want(t, "an existing key stays unlimited", had.Secrets["ana_key"], true)
		with("gone").do("GET", "/userinfo", nil).want(401, "token-invalid")
		with("wiki").do("GET", "/userinfo", nil).want(200, "")
		with("wiki").do("POST", "/api-keys", object{"name": "again"}).want(403, "not-a-session")
		keys := decode[pageOf[api.ListedKey]](with("root").do("GET", "/api-keys", nil).want(200, "")).Items
		if len(keys) != 2 || keys[0].Limited || keys[1].Limited {
			t.Errorf("from the log %v: keys %+v, want two unlimited ones", fromLog, keys)
		}
		with("root").do("DELETE", "/clients/wiki", nil).want(204, "")
		with("wiki").do("GET", "/userinfo", nil).want(401, "token-invalid")
		a.stop()
	}
}
