//go:build unix

package test

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestAnotherProgramsDataIsRejected(t *testing.T) {
	const list = "find . -exec ls -ld {} +"
	shop := startShop(t, "DATA_DIR=data")
	shop.End(t)
	m := ownedModule{t, shop.Dir}
	m.write("other/log/00000000000000000001.log", "a record")
	m.write("alone/pay/journal", m.read("data/pay/journal"))
	shell := Process{Binary: "sh", Dir: m.dir}
	before := shell.MustRun(t, "-c", list)

	wantRejection := func(name, dir string, args ...string) {
		p := Process{Binary: program(t, name), Dir: m.dir, Env: append(openShop, "DATA_DIR="+dir)}
		wantExit(t, p.Run(t, args...), "has another program's file")
	}
	for _, service := range services {
		wantRejection(service, "data")
		wantRejection(service, "other")
	}
	wantRejection("logs", "data/pay")
	wantRejection("dongne", "data/pay", "-shop")
	wantRejection("dongne", "other", "-demo")
	wantRejection("dongne", "alone", "-demo") // It would add play money to that ledger.
	chat := Process{Binary: program(t, "chat"), Dir: m.dir, Env: []string{"DATA_DIR=" + t.TempDir()}}
	ownedModule{t, chat.DataDir()}.write("journal", m.read("data/pay/journal"))
	wantExit(t, chat.Run(t), "another program's directory")

	if after := shell.MustRun(t, "-c", list); after != before {
		t.Errorf("the directory has changed from\n%s\nto\n%s", before, after)
	}
}

func wantExit(t *testing.T, got Result, message string) {
	t.Helper()
	if got.Code != 1 || !strings.Contains(got.Stderr, message) {
		t.Errorf("got %+v, want the exit code 1 and %s", got, message)
	}
}

func TestOwnersFilesAreIgnored(t *testing.T) {
	p := newGateway(t, "DATA_DIR=data")
	for _, file := range []string{"chat/log", "chat/old/2027.log", "shop/notes.json", "lost+found/x"} {
		ownedModule{t, p.Dir}.write("data/"+file, "text")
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
