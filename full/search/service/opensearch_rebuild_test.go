//go:build system

package service

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/cli"
	"dongne/full/search/elastic"
)

func (index *testIndex) name() string { return strings.TrimPrefix(index.path, "/") }

// createReleased creates the index from the files in testdata, which release 0.2.0 produced. The
// index has two copies of listing c, because of concurrent writes. The copy in the region r2 is the
// newer one.
func (index *testIndex) createReleased() {
	read := func(name string) string {
		data, err := os.ReadFile("../testdata/opensearch-69627d4/" + name)
		testcheck.NoError(index.t, err)
		return string(data)
	}
	index.cluster.Put(index.path, read("index.json")).Want(200)
	index.cluster.Post(index.path+"/_bulk", read("listings.jsonl"),
		"Content-Type", "application/x-ndjson").WantText(`"errors":false`)
	index.cluster.Put(index.path+"-regions/_doc/table", read("table.json")).Want(201)
}

func (index *testIndex) wantOpenError(text string) {
	index.t.Helper()
	_, err := elastic.Open(index.t.Context(), index.config)
	if err == nil || !strings.Contains(err.Error(), text) {
		index.t.Fatalf("Open returned %v, want an error with %q", err, text)
	}
}

// rebuildInto runs the command "search rebuild" and returns its output.
func (index *testIndex) rebuildInto(target *testIndex) (string, error) {
	var out strings.Builder
	getenv := func(string) string { return index.config.Address }
	err := cli.Rebuild(index.t.Context(), getenv, target.name(), &out)
	return out.String(), err
}

func testRebuild(t *testing.T, addr string) {
	old, rebuilt := newIndex(t, addr), newIndex(t, addr)
	old.createReleased()
	defer old.cluster.Delete(old.path + "-regions")
	old.wantOpenError("search rebuild " + old.name() + "-2")

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	_, err := elastic.Rebuild(ctx, old.config, rebuilt.name(), func(int64) { interrupt() })
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("the interrupted rebuild returned %v, want context.Canceled", err)
	}
	rebuilt.wantOpenError("did not finish")

	out, err := old.rebuildInto(rebuilt)
	if err != nil || !strings.Contains(out, "copied: 3\noutdated duplicates skipped: 1\n") {
		t.Fatalf("rebuild printed %q and returned %v, want 3 listings copied and 1 duplicate skipped",
			out, err)
	}
	// The old index still has all four documents, and is blocked for writes.
	old.cluster.Get(old.path + "/_count").WantText(`"count":4`)
	old.cluster.Delete(old.path + "/_doc/a?routing=1").Want(403)

	s := rebuilt.start()
	s.check([]searchCase{
		{q: "", want: "a b c"},
		{q: "아이폰", want: "b"},
		{q: "망원동 의자", want: "c", places: []string{"망원동"}},
	}...)
	s.Get("/documents/a").WantText(`"title":"접이식 자전거"`, `"body":"거의 새것"`, `"price":90000`,
		`"category":"bike"`, `"lon":127.03`, `"color":"red"`, `"created_at":"2026-01-31T`)

	// Repeating the rebuild does not discard writes that the new index has received since. A
	// rebuild also never overwrites an unrelated index.
	s.load(titled("d", "책상"))
	s.Put("/synonyms", `{"groups":[["책상","공부상"]]}`).Want(204)
	_, err = old.rebuildInto(rebuilt)
	testcheck.NoError(t, err)
	if _, err := rebuilt.rebuildInto(old); err == nil {
		t.Error("the rebuild into an existing index succeeded")
	}

	// An index of the current mapping can be rebuilt, too.
	third := newIndex(t, addr)
	_, err = rebuilt.rebuildInto(third)
	testcheck.NoError(t, err)
	third.start().check([]searchCase{
		{q: "공부상", want: "d"},
		{q: "망원동 의자", want: "c", places: []string{"망원동"}},
	}...)
}

// testWordsFromGo127 stores the words that release 0.6.0 computed when it was built with Go 1.27.
// The next start must replace them.
func testWordsFromGo127(index *testIndex) {
	index.start().load(
		titled("name", "王\U0002EBF0明"), titled("capital", "\ua7cbamma"), titled("small", "\u0264amma"))
	for id, word := range map[string]string{"name": "王\U0002EBF0明", "capital": "\u0264amma"} {
		update := `{"doc":{"search":{"title":"` + word + `","words":["` + word + `"]}}}`
		index.cluster.Post(index.path+"/_update/"+id, update).Want(200)
	}
	index.start().check([]searchCase{
		{q: "王\U0002EBF0明", want: "name"},
		{q: `"amma"`, want: "capital"},
		{q: "\"\u0264amma\"", want: "small"},
	}...)
	index.start()
	for id, version := range map[string]string{"name": "3", "capital": "3", "small": "1"} {
		index.cluster.Get(index.path + "/_doc/" + id).WantText(`"_version":` + version + ",")
	}
}
