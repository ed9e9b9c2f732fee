package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testcheck"
)

func TestMigrationNeitherBlocksNorIsSkipped(t *testing.T) {
	db, _ := startAt(t, databaseFor(t, t.TempDir()))
	backup, err := db.pool.BeginTx(t.Context(), pgx.TxOptions{BeginQuery: "BEGIN; TABLE items"})
	testcheck.NoError(t, err)
	defer backup.Rollback(t.Context())

	addColumn := &fstest.MapFile{Data: []byte("-- +goose Up\nALTER TABLE items ADD stars integer;")}
	for name, want := range map[string]string{
		"002_stars.sql": "lock timeout",
		"002-stars.sql": "must be named",
	} {
		files := fstest.MapFS{"migrations/001_items.sql": {}, "migrations/" + name: addColumn}
		err := migrate(t.Context(), db.pool.Config().ConnConfig, files)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("migrate(%s) = %v, want an error with %q", name, err, want)
		}
	}
}

// TestImport runs the README's commands. This service has the template's API, so it also exports.
func TestImport(t *testing.T) {
	from, to := databaseFor(t, t.TempDir()), databaseFor(t, t.TempDir())
	old := &servetest.Process{Binary: servetest.Program(t, "."), Env: []string{"DATABASE_URL=" + from}}
	old.Start(t)
	source := old.Client(t)
	_, target := startAt(t, to)
	fill(t, from, 3, 50)
	last := source.As("minji").Post("/items", `{"text":"a\tb\n\\N 책"}`).Want(201)

	readme, err := os.ReadFile("README.md")
	testcheck.NoError(t, err)
	pattern := regexp.MustCompile("(?s)\\$ (cursor=.*?)```.*\\$ (PGCLIENT.*?)```")
	commands := pattern.FindStringSubmatch(string(readme))
	shell := &servetest.Process{Binary: "bash", Dir: t.TempDir(), Env: []string{"DATABASE_URL=" + to}}
	for _, path := range []string{"", "/missing"} { // A failed export must keep the earlier one.
		shell.Run(t, "-c", "URL="+source.URL+path+"\n"+commands[1])
	}
	renamedField := strings.Replace(commands[1], ".by", ".author", 1)
	shell.Run(t, "-c", "URL="+source.URL+"\n"+renamedField)
	shell.MustRun(t, "-c", commands[2])

	wantRows(t, to, "SELECT count(*) FROM items", "151")
	target.Get("/items/151").WantText(last.Body)
	target.As("minji").Post("/items", hello).WantText(`"id":"1000000001"`)
}

func TestDocumentedMigrations(t *testing.T) {
	url := databaseFor(t, t.TempDir())
	db, _ := startAt(t, url)
	readme, err := os.ReadFile("README.md")
	testcheck.NoError(t, err)
	files := fstest.MapFS{"migrations/001_items.sql": {}}
	for i, block := range regexp.MustCompile("(?s)```sql\n(.*?)```").FindAllSubmatch(readme, -1) {
		files[fmt.Sprintf("migrations/%03d_stars.sql", i+2)] = &fstest.MapFile{Data: block[1]}
	}
	testcheck.NoError(t, migrate(t.Context(), db.pool.Config().ConnConfig, files))
	const valid = "SELECT count(*) FROM pg_index WHERE indisvalid AND indexrelid = 'items_stars'::regclass"
	wantRows(t, url, valid, "1")
}
