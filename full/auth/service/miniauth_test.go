package service

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/auth/realm"
	"dongne/full/internal/testutil/testcheck"
)

// miniauthLine returns a user's line in miniauth's journal, with an optional change to its fields.
func miniauthLine(login, password string, changes ...object) string {
	salt := strings.Repeat("S", 26)
	hash := must(pbkdf2.Key(sha256.New, password, []byte(salt), 20, sha256.Size))
	user := object{"Login": login, "Salt": salt, "Rounds": 20, "Hash": hash}
	for _, change := range changes {
		maps.Copy(user, change)
	}
	data := must(json.Marshal(object{"User": user}))
	return fmt.Sprintf("%08x %s\n", crc32.ChecksumIEEE(data), data)
}

func writeMiniauthJournal(t testing.TB, lines ...string) (path string) {
	path = filepath.Join(t.TempDir(), "journal")
	testcheck.NoError(t, os.WriteFile(path, []byte(strings.Join(lines, "")), 0o600))
	return path
}

func (a *testServer) setMiniauthJournal(lines ...string) {
	a.env["MINIAUTH_JOURNAL"] = writeMiniauthJournal(a.T, lines...)
}

func TestMiniauthUsersKeepIDsAndPasswords(t *testing.T) {
	passwords := map[string]string{
		"a":                     "passwordpassword",
		"admin":                 "admin admin admin",
		"support":               strings.Repeat(" ", 15),
		"010-1234-5678":         " ｆｕｌｌ ｗｉｄｔｈ and spaces ",
		"u_1":                   strings.Repeat("\u1100\u1161", 8), // NFD
		strings.Repeat("x", 64): strings.Repeat("\U0001D160", 256), // NFC triples its length
	}
	lines := []string{"\uFEFF", miniauthLine("a", "the replaced password"), "\n", " \r\n"}
	for login, password := range passwords {
		lines = append(lines, miniauthLine(login, password))
	}
	a := startAuth(t, "DEMO", "false", "SIGNUP", "open", "PEPPERS", "p:sixteen bytes or more")
	a.setMiniauthJournal(lines...)
	a.restart()
	a.env["MINIAUTH_JOURNAL"] = ""
	for range 2 { // the first login replaces the hash
		a.restart()
		for login, password := range passwords {
			a.tryLogIn(login, password).Want(200).WantText(`"user":"` + login + `"`)
		}
	}
	a.tryLogIn("a", "the replaced password").Want(401)
	admin := decode[tokenResponse](a.tryLogIn("admin", passwords["admin"]))
	a.Bearer(admin.Access).Get("/users").Want(403)
}

func TestMiniauthImportContinuesAndRepeats(t *testing.T) {
	var lines []string
	for i := range realm.MaxRows + 3 {
		lines = append(lines, miniauthLine(fmt.Sprint("user", i), testPassword))
	}
	a := startAuth(t)
	a.setMiniauthJournal(lines[:2]...) // leaves the same users as an interrupted import
	a.restart()
	a.setMiniauthJournal(lines...)
	a.restart()
	imported := a.node.User("user999").Password
	a.logIn("user999")
	if a.node.User("user999").Password == imported {
		t.Error("the first login did not replace the imported hash")
	}

	const changed = "another long pass phrase"
	change := object{"password": testPassword, "new_password": changed}
	a.clientOf("user0").Post("/password", change).Want(204)
	a.clientOf("root").Delete("/users/user1").Want(204)
	a.restart()
	a.tryLogIn("user0", changed).Want(200)
	a.tryLogIn("user1", testPassword).Want(401)
}

func TestMiniauthBansAreImportedOnce(t *testing.T) {
	ban := object{"Salt": "banned:" + strings.Repeat("S", 26)}
	a := startAuth(t)
	a.setMiniauthJournal(miniauthLine("anna", testPassword)) // like an import that stopped before the bans
	a.restart()
	a.setMiniauthJournal(
		miniauthLine("anna", testPassword, ban),
		miniauthLine("bora", testPassword, ban),
		miniauthLine("pardoned", testPassword, ban),
		miniauthLine("pardoned", testPassword),
	)
	a.restart()
	a.logIn("pardoned")
	for _, login := range []string{"anna", "bora"} {
		a.tryLogIn(login, testPassword).Want(401)
		a.clientOf("root").Delete("/users/" + login + "/disabled").Want(204)
		a.restart()
		a.logIn(login)
	}
}

func TestRejectedMiniauthImportCreatesNoUser(t *testing.T) {
	a := startAuth(t, "NAME_KEPT", "0s", "CLIENTS", "former:"+strings.Repeat("s", 32)+":introspect")
	a.wantNewID("deleted", false)
	a.clientOf("root").Delete("/users/deleted").Want(204)
	a.wantNewID("renamed", false)
	a.clientOf("renamed").Patch("/account", object{"login": "taken", "password": testPassword}).Want(200)
	a.env["CLIENTS"] = ""

	for line, want := range map[string]string{
		miniauthLine("deleted", ""):                       `"deleted" is or was`,
		miniauthLine("renamed", ""):                       `"renamed" is or was`,
		miniauthLine("taken", ""):                         `"taken" is or was`,
		miniauthLine("former", ""):                        `"former" is or was`,
		miniauthLine("dongne-pay", ""):                    "cannot be a user ID",
		miniauthLine("Bora", ""):                          "cannot be a user ID",
		miniauthLine("b@example.com", ""):                 "cannot be a user ID",
		miniauthLine("bora", "", object{"Rounds": 0}):     "hash format",
		miniauthLine("bora", "", object{"Salt": "short"}): "hash format",
		miniauthLine("bora", "", object{"Hash": nil}):     "hash format",
		miniauthLine("bora", "")[:40]:                     "line 2: wrong checksum",
	} {
		a.setMiniauthJournal(miniauthLine("anna", testPassword), line)
		a.wantFailedStart(want)
	}
	a.setMiniauthJournal()
	a.wantFailedStart("has no users")
	a.env["MINIAUTH_JOURNAL"] = ""
	a.open()
	a.tryLogIn("anna", testPassword).Want(401)
}
