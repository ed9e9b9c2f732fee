//go:build system

package small

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testrelease"
)

// The two modules have programs with the same names. These tests give each the other one's data.

// listFiles describes the names, times and contents of everything in dir.
func listFiles(t *testing.T, dir string) string {
	shell := servetest.Process{Binary: "sh", Dir: dir}
	return shell.MustRun(t, "-c", `find . -printf '%p %T@\n' -type f -exec cksum {} \;`)
}

// smallRejection is in the error of a small program that finds other data.
const smallRejection = "has another program's file"

// fullRejection returns the part of a full program's error that names the command for small data.
func fullRejection(dir string) string { return `"go run ` + dir + `"` }

// wantRejection runs a program on another module's data, and expects an error that contains want.
func wantRejection(t *testing.T, binary, dataDir, want string, args ...string) {
	t.Helper()
	before := listFiles(t, dataDir)
	p := &servetest.Process{Binary: binary, Args: args, Dir: t.TempDir(), Env: []string{"DATA_DIR=" + dataDir}}
	p.Launch(t)
	p.AwaitLine(t, `listening|DATA_DIR: `)
	if !strings.Contains(p.Stderr(), want) || p.Wait(t) == 0 {
		t.Fatalf("%s %q printed %q, want a failure that contains %q", binary, args, p.Stderr(), want)
	}
	if diff := cmp.Diff(before, listFiles(t, dataDir)); diff != "" {
		t.Errorf("%s %q changed the data (-before +after):\n%s", binary, args, diff)
	}
}

func unpackRelease(t *testing.T, commit string) (dir string) {
	return servetest.Stored(t, "../system/testdata/"+commit+"/services.tar.gz")
}

func TestSmallServicesRejectStoredFullData(t *testing.T) {
	for _, release := range testrelease.All(t, "../..") {
		dir := unpackRelease(t, release.Commit)
		for _, service := range gatewayServices {
			wantRejection(t, servetest.SmallProgram(t, service), filepath.Join(dir, service), smallRejection)
		}
	}
}

// The full logs has a directory logs/journal, which the small gateway must not take for its own data.
func TestSmallGatewayRejectsStoredFullData(t *testing.T) {
	gateway := installSmallGateway(t).Binary
	for _, release := range testrelease.All(t, "../..") {
		wantRejection(t, gateway, unpackRelease(t, release.Commit), smallRejection, "-demo")
	}
}

// A service that has stored nothing yet, or that uses a shared store, has only some of its files.
func TestSmallProgramsRejectNewFullData(t *testing.T) {
	etcd := "STORE=etcd://" + etcdtest.Start(t, 1).Endpoints()[0]
	for _, service := range gatewayServices {
		for _, store := range []string{"STORE=file", etcd} {
			p := startFull(t, service, store)
			p.End(t)
			wantRejection(t, servetest.SmallProgram(t, service), p.Dir+"/data", smallRejection)
		}
	}
}

// A service that wrote into the other gateway's directory would lock that gateway out.
func TestServicesRejectTheOtherGatewaysData(t *testing.T) {
	env := []string{"ADMIN_ADDR=off", servetest.AuthKey, "SEED=[]"}
	small, full := installSmallGateway(t, "DATA_DIR=data"), installFullGateway(t, env...)
	small.Start(t)
	small.End(t)
	full.Start(t)
	full.AwaitLine(t, "^dongne is up")
	full.End(t)
	for _, service := range gatewayServices {
		wantRejection(t, servetest.SmallProgram(t, service), full.Dir+"/data", smallRejection)
		wantRejection(t, servetest.Program(t, "dongne/full/"+service), small.Dir+"/data", fullRejection("."))
	}
}

func TestFullProgramsRejectStoredSmallData(t *testing.T) {
	dir := filepath.Join(servetest.Stored(t, repository+"/test/testdata/gateway/3eb9b19d.tar.gz"), "data")
	file := filepath.Join(t.TempDir(), "backup")
	gateway := installFullGateway(t).Binary
	for _, args := range [][]string{nil, {"backup", file}, {"restore", file}} {
		wantRejection(t, gateway, dir, fullRejection("."), args...)
		for _, service := range gatewayServices {
			binary := servetest.Program(t, "dongne/full/"+service)
			wantRejection(t, binary, filepath.Join(dir, service), fullRejection("./"+service), args...)
		}
	}
	wantRejection(t, servetest.Program(t, "dongne/full/chat"), dir+"/chat", fullRejection("./chat"), "erase")
	wantRejection(t, servetest.Program(t, "dongne/full/pay"), dir+"/pay", fullRejection("./pay"), "verify")
}

// This happens if both modules are installed into one directory. Each gateway then runs in the other
// module's source, where it must not build the services either.
func TestGatewaysStartNoProgramOfTheOtherModule(t *testing.T) {
	small, full := installSmallGateway(t).Binary, installFullGateway(t).Binary
	for _, c := range []struct{ gateway, otherGateway, otherModule, want string }{
		{small, full, "dongne/full", "auth is from another module"},
		{full, small, "dongne", "was built from package dongne/auth, want dongne/full/auth"},
	} {
		dir := filepath.Dir(c.otherGateway)
		shell := servetest.Process{Binary: "sh", Dir: dir}
		shell.MustRun(t, "-ec", `cp "$0" gateway; mkdir source; cd source; echo "module $1" >go.mod
			for name in auth chat geo logs pay search; do
				mkdir $name
				echo 'package main; func main() {}' >$name/main.go
			done`, c.gateway, c.otherModule)
		env := []string{"ADMIN_ADDR=off", servetest.AuthKey, "SEED=[]"}
		p := servetest.Process{Binary: dir + "/gateway", Dir: dir + "/source", Env: env}
		if got := p.Run(t); got.Code != 1 || !strings.Contains(got.Stderr, c.want) {
			t.Errorf("%s: got %+v, want a failure with %q", filepath.Base(c.gateway), got, c.want)
		}
	}
}
