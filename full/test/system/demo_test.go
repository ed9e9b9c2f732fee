//go:build system

package system

// These tests open two directories of the gateway of 0.16.0. In development.tar.gz, it ran without
// settings, and the sample user minji got 9,000 won. In production.tar.gz, it then ran with SEED but
// without AUTH_KEY, and olga signed up, got 70,000 won and added a second factor.

import (
	"bytes"
	"encoding/base32"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
)

func unpackGateway(t *testing.T, name string) (dir string) {
	return servetest.Stored(t, "test/system/testdata/8e77906b/"+name+".tar.gz")
}

func decodeFile[T any](t *testing.T, path string) (value T) {
	t.Helper()
	testcheck.NoError(t, json.Unmarshal([]byte(readFile(t, path)), &value))
	return value
}

// containsBytes reports whether any file under dir contains the given bytes.
func containsBytes(t *testing.T, dir string, secret []byte) (found bool) {
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && bytes.Contains([]byte(readFile(t, path)), secret) {
			found = true
		}
		return err
	})
	testcheck.NoError(t, err)
	return found
}

func TestStoredDevelopmentDirectory(t *testing.T) {
	binary, data := install(t), "DATA_DIR="+unpackGateway(t, "development")
	g := launch(t, binary, "pay", data, noDemo)
	for _, advice := range []string{"AUTH_KEY: not set", "SEED: not set", "add -demo"} {
		g.wantFailure(advice)
	}

	g = launch(t, binary, "pay", "-demo", data, noDemo)
	minji := g.logIn(g.awaitUp(), "minji")
	minji.Get("/pay/accounts/acct_minji:KRW").Want(200).WantText(`"amount":"9000"`)
	g.stop()

	launch(t, binary, "pay", data, noDemo, servetest.AuthKey, noUsers).wantFailure("is from a demo")
}

func TestStoredProductionDirectory(t *testing.T) {
	binary, dir := install(t), unpackGateway(t, "production")
	samples := decodeFile[[]struct{ Login, Password string }](t, dir+"/development-logins.json")
	olga := decodeFile[struct{ User, Password, TOTP, Recovery string }](t, dir+"/"+referencesFile)
	secret, err := base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(olga.TOTP)
	testcheck.NoError(t, err)
	if !containsBytes(t, dir, secret) {
		t.Fatal("the stored data does not reveal the TOTP secret, so this test cannot find it")
	}

	g := launch(t, binary, "pay", "DATA_DIR="+dir, noDemo, servetest.AuthKey, noUsers)
	c := g.awaitUp()
	for _, sample := range samples {
		c.Post("/auth/login", map[string]string{"login": sample.Login, "password": sample.Password}).
			WantProblem(401, "credentials-wrong")
	}
	login := map[string]string{"login": "olga", "password": olga.Password}
	c.Post("/auth/login", login).WantProblem(401, "second-factor-needed")
	login["code"] = olga.Recovery
	user := c.Bearer(textField(c.Post("/auth/login", login).Want(200), "access_token"))
	user.Get("/pay/accounts/acct_" + olga.User + ":KRW").Want(200).WantText(`"amount":"70000"`)
	user.Get("/pay/play-money").WantText(`"enabled":false`)

	file, restored := filepath.Join(t.TempDir(), "backup"), t.TempDir()
	g.MustRun(t, "backup", file)
	g.stop()
	newProcess(t, binary, "DATA_DIR="+restored).MustRun(t, "restore", file)
	if containsBytes(t, restored, secret) {
		t.Error("a backup from just after the upgrade reveals the TOTP secret")
	}
	launch(t, binary, "pay", "DATA_DIR="+restored).wantFailure("is from a start without -demo")
}

// In 0.16.0, DEMO=true could be among the settings of a real installation.
func TestStoredProductionDirectoryIsNoDemo(t *testing.T) {
	binary, data := install(t), "DATA_DIR="+unpackGateway(t, "production")
	launch(t, binary, "pay", data, "DEMO=true", noUsers).wantFailure("its data may be real")
	g := launch(t, binary, "pay", data, noDemo, servetest.AuthKey, noUsers)
	g.awaitUp()
	g.stop()
}

func TestNewInstallationHasNoSamples(t *testing.T) {
	g := launch(t, install(t), "geo", noDemo, servetest.AuthKey, townSeed())
	c := g.awaitUp()
	login := map[string]string{"login": "root", "password": townPassword}
	root := c.Bearer(textField(c.Post("/auth/login", login).Want(200), "access_token"))
	root.Get("/geo/datasets").Want(200).WantText(`"items":[]`, `"runs":[]`)
	root.Post("/geo/demo", nil).WantProblem(403, "demo-off")
	root.Get("/auth/users/admin").Want(404)
	g.stop()
	if strings.Contains(g.Stderr(), "log in as") {
		t.Errorf("the gateway printed a password:\n%s", g.Stderr())
	}
}

// Every service marks its data, and a single service needs AUTH_URL or -demo.
func TestServicesRejectDataOfOtherMode(t *testing.T) {
	binary, auth := install(t), "AUTH_URL="+servetest.NewAuth(t).URL
	for _, source := range serviceDirs() {
		name, dir := filepath.Base(source), t.TempDir()
		wantFailedStart(t, newService(t, binary, name, dir, noDemo), "add -demo")
		demo := newService(t, binary, name, dir, "-demo", noDemo, "SOURCE="+t.TempDir())
		demo.Start(t)
		demo.Kill()
		public := newService(t, binary, name, dir, noDemo, auth, servetest.AuthKey, noUsers,
			"CLIENT_ID="+name, "CLIENT_SECRET=secret")
		wantFailedStart(t, public, "the data of "+name+" is from a demo")

		// The manual says how to remove the mark.
		testcheck.NoError(t, os.Remove(filepath.Join(dir, name, "settings", "mode-"+name)))
		public.Start(t)
		public.End(t)
		wantFailedStart(t, demo, "is from a start without -demo")
	}
}

// The marks are in the store, so they also stop a process with an empty directory.
func TestMarksInSharedStore(t *testing.T) {
	binary, store := servetest.Program(t, "dongne/full/pay"), "STORE="+postgrestest.Start(t).URL()
	first, second := "http://"+servetest.Nobody(t)+"/first", "http://"+servetest.Nobody(t)+"/second"
	pay := func(env ...string) *servetest.Process {
		return newProcess(t, binary, append([]string{store, noDemo, "AUDIENCE=shop"}, env...)...)
	}
	pay("AUTH_URL=" + first).Start(t)
	wantFailedStart(t, pay("AUTH_URL="+first, "DEMO=true"), "is from a start without -demo")
	wantFailedStart(t, pay("AUTH_URL="+second), "FORMER_ISSUER="+first)
	pay("AUTH_URL="+second, "FORMER_ISSUER="+first).Start(t)
	pay("AUTH_URL=" + second).Start(t)
	wantFailedStart(t, pay("AUTH_URL="+second, "AUDIENCE="), "FORMER_ISSUER="+second)
}

func wantFailedStart(t *testing.T, p *servetest.Process, reason string) {
	t.Helper()
	p.Launch(t)
	(&gateway{Process: p, t: t}).wantFailure(reason)
}
