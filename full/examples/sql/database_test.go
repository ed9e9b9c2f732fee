package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

func TestDefaultSSLMode(t *testing.T) {
	prefer := []string{"unverified", "plain"}
	for _, test := range []struct {
		url, pgSSLMode string
		want           []string // the attempts to connect; a host name means verified TLS
	}{
		{"postgres://db.example/items", "", []string{"db.example"}},
		{"postgres://192.0.2.1/items?sslsni=0", "", []string{"192.0.2.1"}},
		{"postgres://db.example/items?sslmode=", "", []string{"db.example"}},
		{"postgres://db.example/items?ssl=true", "", []string{"db.example"}},
		{"postgres:///items?host=db.example", "", []string{"db.example"}},
		{"host=db.example dbname=items", "", []string{"db.example"}},
		{"host=localhost,a.example,/run,b.example", "",
			[]string{"unverified", "plain", "a.example", "plain", "b.example"}},
		{"postgres://localhost/items", "", prefer},
		{"postgres://[::1]/items", "", prefer},
		{"postgres:///items?host=/run/postgresql", "", []string{"plain"}},
		{"postgres://db.example/items?sslmode=prefer", "", prefer},
		{"postgres://db.example/items?port=1&sslmode=disable", "", []string{"plain"}},
		{"host=db.example sslmode = require", "", []string{"unverified"}},
		{"postgres://db.example/items", "prefer", prefer},
	} {
		t.Setenv("PGSSLMODE", test.pgSSLMode)
		config, err := parseDatabaseURL(test.url)
		testcheck.NoError(t, err)
		attempts := []*pgconn.FallbackConfig{{TLSConfig: config.ConnConfig.TLSConfig}}
		var got []string
		for _, attempt := range append(attempts, config.ConnConfig.Fallbacks...) {
			switch {
			case attempt.TLSConfig == nil:
				got = append(got, "plain")
			case attempt.TLSConfig.InsecureSkipVerify:
				got = append(got, "unverified")
			default:
				got = append(got, attempt.TLSConfig.ServerName)
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("parseDatabaseURL(%q) with PGSSLMODE=%s tries %q, want %q",
				test.url, test.pgSSLMode, got, test.want)
		}
	}
}

func TestMarks(t *testing.T) {
	type step struct{ settings, wantError string }
	const (
		demo     = "DEMO=true"
		auth     = "AUTH_URL=http://auth.example"
		provider = "AUTH_URL=https://id.example AUDIENCE=items"
	)
	for name, steps := range map[string][]step{
		"demo": {
			{"", "AUTH_URL"}, // a start that lacks a setting marks nothing
			{demo, ""}, {auth, "add -demo"}, {demo, ""},
		},
		"production": {
			{auth, ""}, {demo, "remove -demo"}, {provider, "FORMER_ISSUER=auth"},
			{provider + " FORMER_ISSUER=auth", ""}, {provider, ""},
			{auth, "FORMER_ISSUER=https://id.example"},
		},
	} {
		url := databaseFor(t, t.TempDir())
		for _, step := range steps {
			env := map[string]string{"DATABASE_URL": url}
			for setting := range strings.FieldsSeq(step.settings) {
				variable, value, _ := strings.Cut(setting, "=")
				env[variable] = value
			}
			getenv := serve.Env(vars, func(variable string) string { return env[variable] })
			a, err := open(serve.WithMarks(t.Context(), getenv), getenv, io.Discard)
			if err == nil {
				a.db.pool.Close()
			}
			if (err == nil) != (step.wantError == "") || !strings.Contains(fmt.Sprint(err), step.wantError) {
				t.Errorf("%s: open with %q = %v, want the error %q", name, step.settings, err, step.wantError)
			}
		}
	}
}

func TestSettingKeepsTheFirstValue(t *testing.T) {
	db, _ := startAt(t, databaseFor(t, t.TempDir()))
	for _, value := range []string{"first", "second"} {
		if got, err := db.Setting(t.Context(), "a", value); got != "first" || err != nil {
			t.Errorf("Setting(a, %s) = %q, %v; want first", value, got, err)
		}
	}
}

func TestMigrationNeitherBlocksNorIsSkipped(t *testing.T) {
	db, _ := startAt(t, databaseFor(t, t.TempDir()))
	backup, err := db.pool.BeginTx(t.Context(), pgx.TxOptions{BeginQuery: "BEGIN; TABLE items"})
	testcheck.NoError(t, err)
	defer backup.Rollback(t.Context())

	addColumn := &fstest.MapFile{Data: []byte("-- +goose Up\nALTER TABLE items ADD stars integer;")}
	for name, want := range map[string]string{
		"003_stars.sql": "lock timeout",
		"003-stars.sql": "must be named",
	} {
		files := fstest.MapFS{"migrations/001_items.sql": {}, "migrations/" + name: addColumn}
		err := migrate(t.Context(), db.pool.Config().ConnConfig, files)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("migrate(%s) = %v, want an error with %q", name, err, want)
		}
	}
}

func TestWritesResumeAfterReadOnly(t *testing.T) {
	url := databaseFor(t, t.TempDir())
	_, client := startAt(t, url)
	alter := `ALTER DATABASE ` + path.Base(url) + ` SET default_transaction_read_only = `
	runSQL(t, testServer.URL(), alter+"on")
	client.Get("/items").Want(200)
	client.As("minji").Post("/items", hello).WantProblem(503, "store-unavailable")
	runSQL(t, testServer.URL(), alter+"off")
	client.As("minji").Post("/items", hello).Want(201)
}

func TestTimeouts(t *testing.T) {
	url := databaseFor(t, t.TempDir())
	db, client := startAt(t, url+"?lock_timeout=1")
	locker, err := db.pool.BeginTx(t.Context(), pgx.TxOptions{BeginQuery: "BEGIN; LOCK items"})
	testcheck.NoError(t, err)
	defer locker.Rollback(t.Context())
	client.Get("/items").WantProblem(503, "store-unavailable")

	// PostgreSQL has transaction_timeout only since version 17.
	err = db.transact(t.Context(), func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `DO $$ BEGIN RAISE SQLSTATE '25P04'; END $$`)
		return err
	})
	if !strings.Contains(fmt.Sprint(err), "store-unavailable") {
		t.Errorf("a transaction_timeout returned %v, want store-unavailable", err)
	}
	if got := db.pool.Config().PingTimeout; got <= 0 || got >= databaseTimeout {
		t.Errorf("PingTimeout = %v, want a limit that leaves time for another connection", got)
	}
}

// TestImport runs the README's commands. This service has the template's API, so it also exports.
func TestImport(t *testing.T) {
	from, to := databaseFor(t, t.TempDir()), databaseFor(t, t.TempDir())
	old := &servetest.Process{
		Binary: servetest.Program(t, "."), Args: []string{"-demo"}, Env: []string{"DATABASE_URL=" + from},
	}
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
		files[fmt.Sprintf("migrations/%03d_stars.sql", i+3)] = &fstest.MapFile{Data: block[1]}
	}
	testcheck.NoError(t, migrate(t.Context(), db.pool.Config().ConnConfig, files))
	const valid = "SELECT count(*) FROM pg_index WHERE indisvalid AND indexrelid = 'items_stars'::regclass"
	wantRows(t, url, valid, "1")
}
