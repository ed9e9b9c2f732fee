package main

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

const hello = `{"text":"hello"}`

// runSQL runs statements with psql, and returns their rows.
func runSQL(t testing.TB, url string, statements ...string) string {
	t.Helper()
	rows, err := testServer.SQLAt(t.Context(), url, statements...)
	testcheck.NoError(t, err)
	return strings.TrimSpace(rows)
}

func wantRows(t *testing.T, url, query, want string) {
	t.Helper()
	if got := runSQL(t, url, query); got != want {
		t.Errorf("%s returned %q, want %q", query, got, want)
	}
}

// fill gives items to user0, user1 and so on. Each item's idempotency key is its ID.
func fill(t testing.TB, url string, users, itemsPerUser int) {
	runSQL(t, url,
		fmt.Sprintf(`INSERT INTO items (owner, text) SELECT 'user' || n %% %d, repeat('x', 100)
			FROM generate_series(0, %d) n`, users, users*itemsPerUser-1),
		`INSERT INTO idempotency_keys SELECT owner, id, sha256('`+hello+`'), id FROM items`,
		`SELECT pg_stat_force_next_flush()`,
		`ANALYZE items, idempotency_keys`)
}

func TestUpdateKeepsTheCreationTime(t *testing.T) {
	minji := start(t, t.TempDir()).As("minji")
	created := servetest.Decode[item](minji.Post("/items", hello).Want(201))
	updated := servetest.Decode[item](minji.Put("/items/1", hello).Want(200))
	if !updated.CreatedAt.Equal(created.CreatedAt) || updated.UpdatedAt.Equal(created.UpdatedAt) {
		t.Errorf("updating %+v returned %+v, want only UpdatedAt to change", created, updated)
	}
	if updated.CreatedAt.Location() != time.UTC || updated.UpdatedAt.Location() != time.UTC {
		t.Errorf("the item is %+v, want its times in UTC", updated)
	}
}

func TestValuesThatPostgresCannotStore(t *testing.T) {
	minji := start(t, t.TempDir()).As("minji")
	minji.Post("/items", `{"text":"a\u0000"}`, "Idempotency-Key", "k").WantProblem(400, "text-invalid")
	minji.Post("/items", `{"text":"it's \\u0000 🥕"}`, "Idempotency-Key", "k").Want(201)
	minji.Put("/items/1", `{"text":"\u0000"}`).WantProblem(400, "text-invalid")
	minji.Get("/items/1").WantText(`it's \\u0000 🥕`)
	minji.Post("/items", "{\"text\":\"\xff\"}").Want(400)
	minji.Post("/items", hello, "Idempotency-Key", "\xff").Want(400)
	minji.As("\xff").Post("/items", hello).Want(400)
	for _, value := range []string{"%00", "%ff", "9223372036854775808"} {
		minji.Get("/items?cursor=" + value).Want(400)
		minji.Get("/items?limit=" + value).Want(400)
		minji.Get("/items/"+value).WantProblem(404, "item-unknown")
	}
}

func TestBugIsNotAnOutage(t *testing.T) {
	url := databaseFor(t, t.TempDir())
	_, client := startAt(t, url)
	runSQL(t, url, `ALTER TABLE items DROP COLUMN text`)
	client.Get("/items").WantProblem(500, "internal")
}

func TestLimitsPerUser(t *testing.T) {
	url := databaseFor(t, t.TempDir())
	_, client := startAt(t, url)
	fill(t, url, 2, maxItemsPerUser)
	user := client.As("user1") // owns the even IDs
	user.Post("/items", hello).WantProblem(409, "too-many-items")
	user.Post("/items", hello, "Idempotency-Key", "2").Want(201) // a retry creates nothing
	client.As("minji").Post("/items", hello).Want(201)

	user.Delete("/items/4").Want(204)
	user.Post("/items", hello, "Idempotency-Key", "new").Want(201) // displaces only the key 2
	user.Post("/items", hello, "Idempotency-Key", "2").WantProblem(409, "too-many-items")
	user.Post("/items", hello, "Idempotency-Key", "4").WantProblem(410, "item-deleted")
	client.As("user0").Post("/items", hello, "Idempotency-Key", "1").Want(201)
}

func TestKeysExpire(t *testing.T) {
	url := databaseFor(t, t.TempDir())
	db, client := startAt(t, url)
	fill(t, url, 25, 100)
	runSQL(t, url, `UPDATE idempotency_keys SET created_at = now() -
		CASE key WHEN '1' THEN interval '23 hours' ELSE interval '25 hours' END`)
	testcheck.NoError(t, db.expireKeys(t.Context()))
	wantRows(t, url, `SELECT key FROM idempotency_keys`, "1")
	client.As("user1").Post("/items", hello, "Idempotency-Key", "2").WantHeader("Location", "items/2501")
}

func TestOlderProgramOnNewerSchema(t *testing.T) {
	dir := t.TempDir()
	running := start(t, dir).As("minji")
	running.Post("/items", hello).Want(201)
	runSQL(t, databaseFor(t, dir), `ALTER TABLE items ADD COLUMN views integer NOT NULL DEFAULT 0`,
		`INSERT INTO goose_db_version (version_id, is_applied) VALUES (999, true)`)
	running.Post("/items", hello).Want(201)
	wantPage(t, start(t, dir).Get("/items"), 2, 1)
}

func TestRequestsScanNoOtherUsers(t *testing.T) {
	url := databaseFor(t, t.TempDir())
	db, client := startAt(t, url+"?pool_max_conns=1") // statistics are flushed per connection
	fill(t, url, 2000, 10)
	rowsRead := func() (rows int) {
		_, err := db.pool.Exec(t.Context(), `SELECT pg_stat_force_next_flush()`)
		testcheck.NoError(t, err)
		err = db.pool.QueryRow(t.Context(), `SELECT
			(SELECT sum(seq_tup_read) FROM pg_stat_user_tables) +
			(SELECT sum(idx_tup_read) FROM pg_stat_user_indexes)`).Scan(&rows)
		testcheck.NoError(t, err)
		return rows
	}
	// PostgreSQL may change a prepared statement's plan after five executions.
	for round := range 10 {
		before := rowsRead()
		user := client.As(fmt.Sprint("user", round)).With("Idempotency-Key", "k")
		path := "/items/" + strconv.Itoa(round+1)
		user.Post("/items", hello).Want(201)
		user.Post("/items", hello).Want(201)
		user.Get("/items?cursor=10000").Want(200)
		user.Get(path).Want(200)
		user.Put(path, hello).Want(200)
		user.Delete(path).Want(204)
		if got := rowsRead() - before; got < defaultPageSize || got > 100 {
			t.Errorf("round %d read %d rows, want %d to 100", round, got, defaultPageSize)
		}
	}
}
