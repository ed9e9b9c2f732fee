//go:build system && toolchains

package system

import (
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testrelease"
	"dongne/full/internal/testutil/testwait"
)

// awkward has a letter, a capital and an emoji that are newer than Unicode 15, and characters that
// JSON encoders may escape.
const awkward = "order\U0002EBF0alpha \ua7cbamma \U0001FAE9 <\u2028\ufffd>"

// releaseGo is an older Go that can build the last release, so it is at least the version in that
// release's go.mod. The go command downloads it.
const releaseGo = "go1.27.0"

// TestDataAcrossGoVersions upgrades from the last release as built with an older Go. It also
// rolls back, unless a stored format has changed since.
func TestDataAcrossGoVersions(t *testing.T) {
	var packages []string
	for _, dir := range serviceDirs() {
		packages = append(packages, "./"+dir)
	}
	source := checkOutRelease(t, testrelease.Last(t, ".").Commit, ".")
	release := buildWith(t, source, packages, "GOTOOLCHAIN="+releaseGo)
	current := buildWith(t, ".", packages)
	t.Run("upgrade", func(t *testing.T) { checkDataAcrossBuilds(t, release, current) })
	for _, dir := range serviceDirs() {
		if hasUnreleasedFormat(t, dir) {
			t.Logf("no rollback, because the release refuses the new format of %s", dir)
			return
		}
	}
	t.Run("rollback", func(t *testing.T) { checkDataAcrossBuilds(t, current, release) })
}

type builtGateway struct{ binary, source string }

// launch starts the gateway in its own source, where it finds the examples.
func (b builtGateway) launch(t *testing.T, dataDir string) *gateway {
	g := &gateway{Process: newProcess(t, b.binary, dataDir), t: t, tempDir: t.TempDir()}
	g.Dir = b.source
	g.Launch(t)
	return g
}

// buildWith builds the gateway and other packages.
func buildWith(t *testing.T, source string, packages []string, env ...string) builtGateway {
	dir := t.TempDir()
	goTool := servetest.Process{Binary: "go", Dir: source, Env: env}
	build := []string{"build", "-trimpath", "-tags=cheaphash", "-o"}
	goTool.MustRun(t, slices.Concat(build, []string{dir + "/"}, packages)...)
	binary := filepath.Join(dir, "dongne") // Its default name depends on the release.
	goTool.MustRun(t, append(build, binary, ".")...)
	return builtGateway{binary, source}
}

func checkDataAcrossBuilds(t *testing.T, writer, reader builtGateway) {
	dataDir := "DATA_DIR=" + t.TempDir()
	g := writer.launch(t, dataDir)
	c := g.awaitUp()
	c.AwaitReady()
	admin := g.logIn(c, "admin")
	sendWritesWithKeys(admin)
	admin.Post("/logs/ingest", map[string]string{"probe": awkward}).Want(200)
	admin.Post("/logs/admin/compact", nil).Want(200)
	admin.Put("/search/documents/probe", map[string]string{"title": awkward, "region": "r"}).Want(200)
	transfers := "/pay/transfers?limit=1&reference=" + url.QueryEscape(awkward)
	cursor := servetest.Decode[struct{ Next string }](admin.Get(transfers).Want(200)).Next
	listings := admin.Get("/market/listings?limit=5").Want(200).Body
	g.stop()

	g = reader.launch(t, dataDir)
	c = g.awaitUp()
	c.AwaitReady()
	admin = g.logIn(c, "admin")
	for _, reply := range sendWritesWithKeys(admin) {
		reply.WantHeader("Idempotency-Replayed", "true")
	}
	admin.Get(transfers + "&cursor=" + url.QueryEscape(cursor)).Want(200).WantText(`"amount":"1"`)
	admin.Get("/market/listings?limit=5").WantBody(listings)
	for _, word := range []string{"alpha", "order\U0002EBF0alpha", "\ua7cbamma"} {
		admin.Get("/logs/search?q=probe:" + url.QueryEscape(word)).WantText(`"probe":"order`)
		testwait.Eventually(t, "search finds "+word, func() bool {
			return strings.Contains(admin.Get("/search/search?q="+url.QueryEscape(word)).Body, `"id":"probe"`)
		})
	}
	admin.Post("/logs/admin/deletions", map[string]string{"q": "probe:alpha"}).WantText(`"lines":1`)
	admin.Get("/logs/search?q=probe:*").WantText(`"nothing":`)
	g.stop()
}

// sendWritesWithKeys sends requests that have an Idempotency-Key, and returns the replies.
func sendWritesWithKeys(admin servetest.Client) (replies []*servetest.Reply) {
	post := func(key, path string, body any) *servetest.Reply {
		reply := admin.Post(path, body, "Idempotency-Key", key)
		if reply.Status >= 300 {
			admin.T.Fatalf("POST %s = %d %s, want success", path, reply.Status, reply.Body)
		}
		replies = append(replies, reply)
		return reply
	}
	post("queue", "/logs/queue/jobs?key="+url.QueryEscape(awkward), map[string]string{"job": awkward})
	room := post("room", "/chat/rooms", map[string]string{"kind": "group", "name": "probe"})
	roomID := servetest.Decode[struct{ ID string }](room).ID
	post("message", "/chat/rooms/"+roomID+"/messages", map[string]string{"text": awkward})
	post("bank", "/pay/accounts", bankAccount)
	post("till", "/pay/accounts", `{"id":"till","currency":"KRW"}`)
	for _, amount := range []string{"1", "2"} {
		post(amount, "/pay/transfers", map[string]any{
			"from": "bank", "to": "till", "reference": awkward,
			"amount": map[string]string{"amount": amount, "currency": "KRW"},
		})
	}
	return replies
}
