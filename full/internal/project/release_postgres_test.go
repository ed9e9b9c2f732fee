//go:build system

package project

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
)

// buildGenerated builds a service as if the "new" command had written it into the checkout. The
// edits are pairs of an old text and its replacement. Each old text must occur in main.go or
// handlers.go.
func buildGenerated(t *testing.T, edits ...string) (binary string) {
	root, err := filepath.Abs("../..")
	testcheck.NoError(t, err)
	dir, files := t.TempDir(), renderTemplate("reviews", 18080)
	overlay := map[string]string{}
	for i := 0; i < len(edits); i += 2 {
		if !strings.Contains(files["main.go"]+files["handlers.go"], edits[i]) {
			t.Fatalf("the template does not contain %q", edits[i])
		}
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		testcheck.NoError(t, os.WriteFile(path, []byte(strings.NewReplacer(edits...).Replace(text)), 0o600))
		overlay[filepath.Join(root, "generated", name)] = path
	}
	config, _ := json.Marshal(map[string]any{"Replace": overlay})
	binary = filepath.Join(dir, "reviews")
	testcheck.NoError(t, os.WriteFile(binary+".json", config, 0o600))
	goTool := &servetest.Process{Binary: "go", Dir: root}
	goTool.MustRun(t, "build", "-overlay", binary+".json", "-o", binary, "./generated")
	return binary
}

// The second release of a generated service adds the field "stars". The test runs both releases
// side by side, rolls the second one back, and then upgrades both processes. Each expected list
// shows the items as {text stars}, newest first.
func TestGeneratedServiceSurvivesUpgradeAndRollback(t *testing.T) {
	servetest.DependOn(t, "./testdata/example")
	firstRelease := buildGenerated(t)
	secondRelease := buildGenerated(t,
		"`json:\"text\"`", "`json:\"text\"`\nStars int `json:\"stars\"`",
		"Text: in.Text}", "Text: in.Text, Stars: in.Stars}")
	storeVar := "STORE=" + postgrestest.Start(t).URL()
	primary := &servetest.Process{Env: []string{storeVar, "DEMO=true", "DATA_DIR=" + t.TempDir()}}
	canary := &servetest.Process{Env: []string{storeVar, "DEMO=true", "DATA_DIR=" + t.TempDir()}}
	start := func(p *servetest.Process, binary string) servetest.Client {
		p.Binary = binary
		p.Start(t)
		return p.Client(t).As("minji")
	}
	wantItems := func(c servetest.Client, want string) {
		t.Helper()
		type item struct {
			Text  string
			Stars int
		}
		items := servetest.Decode[struct{ Items []item }](c.Get("/items").Want(200)).Items
		if got := fmt.Sprint(items); got != want {
			t.Errorf("the items are %s, want %s", got, want)
		}
	}

	old := start(primary, firstRelease)
	old.With("Idempotency-Key", "k").Post("/items", `{"text":"a"}`).Want(201)
	candidate := start(canary, secondRelease)
	candidate.With("Idempotency-Key", "k").Post("/items", `{"text":"a"}`).Want(201) // a retry
	candidate.Post("/items", `{"text":"b","stars":4}`).Want(201)
	candidate.Post("/items", `{"text":"c","stars":5}`).Want(201)
	old.Post("/items", `{"text":"d"}`).Want(201)
	wantItems(old, "[{d 0} {c 0} {b 0} {a 0}]")
	wantItems(candidate, "[{d 0} {c 5} {b 4} {a 0}]")

	canary.End(t) // saves a snapshot with the new field
	old = start(canary, firstRelease)
	old.Put("/items/3", `{"text":"replaced"}`).Want(200)
	// The first release must not write a snapshot, which would lose the unknown field.
	canary.AwaitLine(t, "not compacted.*items.*stars")
	canary.End(t)
	primary.End(t)
	wantItems(start(primary, firstRelease), "[{d 0} {replaced 0} {b 0} {a 0}]")
	primary.End(t)

	for _, p := range []*servetest.Process{primary, canary} {
		wantItems(start(p, secondRelease), "[{d 0} {replaced 0} {b 4} {a 0}]")
	}
}
