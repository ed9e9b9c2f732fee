package project

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"dongne/full/internal/gateway"
)

var fakeStarter = fstest.MapFS{
	gateway.StandaloneExample + "/.github/workflows/ci.yml": {Data: []byte("# minimal\n")},

	"starters/minigateway/main.go": {},
	"starters/minichat/main.go":    {Data: []byte(`package main; const defaultPort = "8082"`)},
	"starters/minichat/README.md": {Data: []byte(`# minichat

Read [the code](main.go).

## Check it under partitions

Start go run ../../maelstrom test.

## The full service

[Chat](../../docs/chat.md) has more. See [its design](../../DESIGN.md).
`)},
}

func TestStandaloneNeedsNoCheckout(t *testing.T) {
	for _, dir := range []string{"new", "."} {
		t.Chdir(t.TempDir())
		args := []string{"-standalone", dir, "-module", "example.com/hello/v2"}
		if err := runNew(args, fakeStarter, io.Discard); err != nil {
			t.Fatal(err)
		}
		const wantGoMod = "module example.com/hello/v2\n\ngo 1.26.0\n"
		if got := readFile(t, dir+"/go.mod"); got != wantGoMod {
			t.Errorf("go.mod = %q, want %q", got, wantGoMod)
		}
		if got := readFile(t, dir+"/.github/workflows/ci.yml"); got != "# hello\n" {
			t.Errorf("ci.yml = %q, want the example's name replaced with hello", got)
		}
		wantText(t, readFile(t, dir+"/README.md"), latestRelease()+".\n", "go run . new -update ../hello\n")
		wantText(t, readFile(t, dir+"/LICENSE.dongne"), "Permission is hereby granted")
		wantError(t, "a second run", runNew(args, fakeStarter, io.Discard), "is not empty")
	}
}

func TestStandaloneFromStarter(t *testing.T) {
	t.Chdir(t.TempDir())
	var summary strings.Builder
	args := strings.Fields("-standalone . -module example.com/talk -from chat")
	if err := runNew(args, fakeStarter, &summary); err != nil {
		t.Fatal(err)
	}
	wantText(t, summary.String(), "http://127.0.0.1:8082\n", "Commit .dongne-base")
	wantText(t, readFile(t, "Dockerfile"), "EXPOSE 8082\n", "VOLUME /data\n", "behind a proxy")
	wantText(t, readFile(t, ".gitignore"), "/data/\n")
	wantText(t, readFile(t, "README.md"), "127.0.0.1:8082:8082 -v talk-data:/data",
		"-e USER_HEADER=X-Auth-Request-User talk", "# talk\n\nRead [the code](main.go).\n",
		"Start maelstrom test.\n\n## The full service\n\nChat has more.\n\n## Deploy\n")
}

func TestStandaloneRejectsBadInputAndWritesNothing(t *testing.T) {
	chdirToCheckout(t, nil)
	dir := filepath.Join(t.TempDir(), "new")
	err := writeStandalone(fakeStarter, "hello", "hello", "", io.Discard)
	wantError(t, "a subdirectory", err, "inside this checkout")
	err = writeStandalone(fakeStarter, dir, "https://example.com/a", "", io.Discard)
	wantError(t, "a URL", err, "invalid module path")
	err = writeStandalone(fstest.MapFS{}, dir, "hello", "", io.Discard)
	wantError(t, "no files", err, "built without the standalone example")
	err = writeStandalone(fakeStarter, dir, "hello", "chat/..", io.Discard)
	wantError(t, "an unknown starter", err, "available: chat")
	err = writeStandalone(fakeStarter, dir, "hello", "gateway", io.Discard)
	wantError(t, "only the gateway", err, "available: chat, or all")
	err = writeStandalone(fakeStarter, dir, "example.com/chat", "all", io.Discard)
	wantError(t, "a system with a service's name", err, "use another name")
	err = runNew([]string{"talk", "-from", "chat"}, fakeStarter, io.Discard)
	wantError(t, "-from without -standalone", err, "want either")
	if _, err := os.Stat(dir); err == nil {
		t.Errorf("%s exists after the errors, want nothing written", dir)
	}
}
