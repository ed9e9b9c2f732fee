//go:build unix

package test

import (
	"path/filepath"
	"strings"
	"testing"
)

// The larger services have programs with the same names as ours, and other stored formats.

func TestDataOfTheLargerServicesIsRejected(t *testing.T) {
	const list = "find . -exec ls -ld {} +"
	for _, file := range []string{"store.json", "timeline.json", "log/00000000000000000001.log"} {
		for _, service := range services {
			m := ownedModule{t, t.TempDir()}
			m.write(filepath.Join("data", service, file), "")
			shell := Process{Binary: "sh", Dir: m.dir}
			before := shell.MustRun(t, "-c", list)

			alone := Process{Binary: program(t, service), Dir: m.dir}
			wantExit(t, alone.Run(t), `"go run ./`+service+`" in full/`)
			gateway := newGateway(t, "DATA_DIR=data", "BACKUP=backup")
			gateway.Dir = m.dir
			wantExit(t, gateway.Run(t, "-shop"), `"go run ." in full/`)
			wantExit(t, gateway.Run(t, "-restore", "backup"), `"go run ." in full/`)
			gateway.Env = append(gateway.Env, "DATA_DIR=") // The default is inside that directory.
			wantExit(t, gateway.Run(t, "-demo"), "in full/ with DATA_DIR=/")

			if after := shell.MustRun(t, "-c", list); after != before {
				t.Errorf("the directory has changed from\n%s\nto\n%s", before, after)
			}
		}
	}
}

func wantExit(t *testing.T, got Result, message string) {
	t.Helper()
	if got.Code != 1 || !strings.Contains(got.Stderr, message) {
		t.Errorf("got %+v, want the exit code 1 and %s", got, message)
	}
}

func TestOwnersFilesAreNotMistakenForTheLargerServices(t *testing.T) {
	p := newGateway(t, "DATA_DIR=data")
	for _, file := range []string{"chat/log", "chat/old/2027.log", "shop/store.json", "lost+found/x"} {
		ownedModule{t, p.Dir}.write("data/"+file, "")
	}
	p.Start(t)
	p.End(t)
}

// The gateway first finds the other module's programs next to it. It then tries to build its own,
// but runs in the other module's directory.
func TestGatewayStartsNoProgramOfAnotherModule(t *testing.T) {
	other := ownedModule{t, t.TempDir()}
	other.write("go.mod", "module dongne/full\n")
	for _, service := range services {
		other.write(service+"/main.go", `package main; func main() { panic("another module") }`)
	}
	other.run("go build -o bin/ ./... && cp "+program(t, "dongne")+" bin", 0, "")

	gateway := Process{Binary: filepath.Join(other.dir, "bin/dongne"), Dir: other.dir}
	got := gateway.Run(t)
	wantExit(t, got, "bin/auth is from another module or version (dongne/full")
	wantExit(t, got, "go build failed")
}
