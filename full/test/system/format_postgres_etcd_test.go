//go:build system

package system

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
)

// TestStartRaisesSharedFormat moves the data of release 0.2.0, which has format 1, into a shared
// store, and starts each service that has a newer format there. It then simulates a later release,
// and rolls that back as docs/upgrade.md says.
func TestStartRaisesSharedFormat(t *testing.T) {
	for name, storeURL := range map[string]string{ // each ends where a prefix follows
		"PostgreSQL": postgrestest.Start(t).URL() + "?prefix=",
		"etcd":       "etcd://" + etcdtest.Start(t, 1).Endpoints()[0] + "/",
	} {
		stored := unpackServices(t, "69627d4")
		for _, dir := range serviceDirs() {
			if store.NewestFormat(programName(dir)) > 1 {
				t.Run(name+"/"+programName(dir), func(t *testing.T) {
					checkFormatIsRaised(t, stored, dir, storeURL+programName(dir))
				})
			}
		}
	}
}

func checkFormatIsRaised(t *testing.T, stored storedServices, dir, storeURL string) {
	service := programName(dir)
	newest := store.NewestFormat(service)
	setting := func(format int) string { return fmt.Sprintf("format-%s-%d", service, format) }
	s, err := store.Open(storeURL, t.TempDir(), service)
	testcheck.NoError(t, err)
	wantRecorded := func(format int, want bool) {
		t.Helper()
		value, err := s.ReadSetting(t.Context(), setting(format))
		if err != nil || (value != "") != want {
			t.Fatalf("%s is %q, %v; want it to exist: %t", setting(format), value, err, want)
		}
	}

	p := newSampleProcess(t, servetest.Program(t, "dongne/full/"+dir), stored.data, authSettings...)
	p.MustRun(t, "move", storeURL)
	wantRecorded(2, false)

	p.Env = append(p.Env, "STORE="+storeURL)
	p.Start(t)
	wantRecorded(newest, true)
	stored.check(t, dir, p)
	if service == "auth" {
		checkResetLocksOutIntruder(t, p)
	}
	p.End(t)

	backup := filepath.Join(t.TempDir(), "backup")
	p.MustRun(t, "backup", backup)
	_, err = s.Setting(t.Context(), setting(newest+1), "allowed")
	testcheck.NoError(t, err)
	commands := [][]string{{}, {"backup", "-"}, {"move", "file"}}
	if service == "pay" {
		commands = append(commands, []string{"verify"}, []string{"export"})
	}
	for _, args := range commands {
		got := p.Run(t, args...)
		if got.Code == 0 || !strings.Contains(got.Stderr, "a newer version has upgraded the data") {
			t.Errorf("%s %q exited with %d and %q, want it to reject the newer format",
				service, args, got.Code, got.Stderr)
		}
	}

	p.Env = append(p.Env, "DATA_DIR="+t.TempDir(), "STORE="+storeURL+"-restored")
	p.MustRun(t, "restore", backup)
	p.Start(t)
	stored.check(t, dir, p)
	p.End(t)
}

// An intruder knows a user's password, and adds their own address as a login method. Only a reset
// code in format 3 removes that method.
func checkResetLocksOutIntruder(t *testing.T, auth *servetest.Process) {
	const address, victim = "intruder@example.com", "anna"
	c := auth.Client(t)
	samples["auth"].store(c, victim)
	intruder := c.Bearer(logInWith(c, victim, upgradePassword))
	addAddress(auth, intruder, address)
	intruder.Get("/identities").WantText(address)

	owner := c.Bearer(resetPassword(c.Bearer(logInAsAdmin(c)), c, victim))
	if methods := owner.Get("/identities").Want(200).Body; strings.Contains(methods, address) {
		t.Errorf("the intruder's login method has survived the reset: %s", methods)
	}
}
