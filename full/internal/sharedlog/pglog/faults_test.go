//go:build system

package pglog_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/pglog"
	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testwait"
)

func testRejections(t *testing.T, server *postgres.Server) {
	url, err := server.CreateDatabase(t.Context(), "guarded")
	must(t, err)
	admin := func(statements ...string) {
		t.Helper()
		_, err := server.SQL(t.Context(), "guarded", statements...)
		must(t, err)
	}
	wantRefused := func(url string, slot uint64, text string) {
		t.Helper()
		wantNotApplied(t, open(t, url, "log"), slot, sharedlog.ErrRefused, text)
	}
	wantRefused(strings.Replace(url, server.Password, "wrong", 1), 1, "password authentication failed")
	wantRefused(url+"x", 1, `database "guardedx" does not exist`)

	admin("CREATE ROLE guest LOGIN PASSWORD 'guest'")
	guest := url + "?user=guest&password=guest"
	_, err = enginetest.Get(t, open(t, guest, "log"), 1) // a read creates no tables
	wantError(t, err, sharedlog.ErrAbsent, "slot 1")
	wantRefused(guest, 1, "permission denied for schema public")
	fill(t, open(t, url, "log"), "", 1, 1)
	wantRefused(guest, 2, "permission denied for table")
	admin("GRANT SELECT, INSERT, UPDATE, DELETE ON dongne_slots, dongne_floors, dongne_objects TO guest")
	fill(t, open(t, guest, "log"), "", 2, 3)
	must(t, open(t, guest, "log").Trim(t.Context(), 2))

	admin("ALTER ROLE guest SET default_transaction_read_only = on")
	wantRefused(guest, 4, "the server is read-only")
	wantSlot(t, open(t, guest, "log"), 3, "3")
	wantNotApplied(t, open(t, guest+"&target_session_attrs=read-write", "log"), 4, nil, "is read-only")

	log := open(t, url, "log")
	fill(t, log, "", 4, 4)
	admin("DROP TABLE dongne_slots, dongne_floors, dongne_objects")
	_, err = log.Get(t.Context(), 5)
	wantError(t, err, sharedlog.ErrAhead, "slot 4 is missing")
	wantNotApplied(t, log, 5, sharedlog.ErrStopped, "slot 4 is missing")
}

// awaitRow waits until a query returns a row.
func awaitRow(t *testing.T, server *postgres.Server, query string) {
	t.Helper()
	testwait.Eventually(t, query, func() bool { return postgrestest.SQL(t, server, query) != "" })
}

// createInBackground starts one attempt to create a slot.
func createInBackground(ctx context.Context, log *pglog.Log, slot uint64, data string) chan sharedlog.Outcome {
	result := make(chan sharedlog.Outcome, 1)
	go func() {
		outcome, _ := log.Create(ctx, slot, []byte(data))
		result <- outcome
	}()
	return result
}

// testStalledWriter uses a trigger to stall an insert after the insert has checked the floor. In
// the meantime, another writer creates the same slot and then trims it. The trigger waits until
// that trim has deleted slot 1. The stalled create must not be reported as Created.
func testStalledWriter(t *testing.T, server *postgres.Server) {
	postgrestest.SQL(t, server, `CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			WHILE EXISTS (SELECT FROM dongne_slots WHERE log = NEW.log AND slot = 1) LOOP
				PERFORM pg_sleep(0.01);
			END LOOP;
			RETURN NEW;
		END $$`,
		`CREATE TRIGGER stall BEFORE INSERT ON dongne_slots FOR EACH ROW
			WHEN (NEW.data = 'stalled') EXECUTE FUNCTION stall()`)
	defer postgrestest.SQL(t, server, "DROP FUNCTION stall CASCADE")
	fast, slow := open(t, server.URL(), "stall"), open(t, server.URL(), "stall")
	fill(t, fast, "", 1, 1)
	result := createInBackground(t.Context(), slow, 2, "stalled")
	awaitRow(t, server, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
	fill(t, fast, "", 2, 3)
	must(t, fast.Trim(t.Context(), 3))
	if outcome := <-result; outcome != sharedlog.Taken && outcome != sharedlog.Unknown {
		t.Errorf("the stalled create is %v, want taken", outcome)
	}
	_, err := enginetest.Get(t, slow, 2)
	wantError(t, err, sharedlog.ErrTrimmed, "starts at slot 3")
}

// testRestart crashes a server whose default is synchronous_commit=off. The last slots would be
// lost if the engine did not override that setting.
func testRestart(t *testing.T, server *postgres.Server) {
	writer, reader := open(t, server.URL(), "restart"), open(t, server.URL(), "restart")
	wantNotApplied(t, reader, 2, nil, "previous slot does not exist") // leaves an idle connection
	fill(t, writer, "", 1, 20)
	wantSlot(t, writer, 1, "1") // also caches slot 2
	must(t, server.Kill())
	if outcome, err := writer.Create(t.Context(), 2, []byte("late")); outcome != sharedlog.Taken {
		t.Errorf("creating a cached slot: %v, %v; want taken without a request", outcome, err)
	}
	wantNotApplied(t, writer, 21, nil, "cannot connect")
	must(t, server.Restart(t.Context()))
	wantSlot(t, reader, 20, "20")
	fill(t, writer, "", 21, 21)
}

// A replica is stopped, misses slots 3 and 4, and is then promoted. The Log stale has written those
// slots, so it must stop. The Log current has never seen them, so it can continue.
func TestReplication(t *testing.T) {
	primary := postgrestest.Start(t)
	replica := postgrestest.StartReplica(t, primary)
	url := primary.URLAt(replica.Addr() + "," + primary.Addr())
	current, stale := open(t, url, "log"), open(t, url, "log")
	fill(t, current, "old", 1, 2)
	must(t, replica.CatchUp(t.Context(), primary))

	_, err := enginetest.Get(t, open(t, replica.URL(), "log"), 1)
	wantError(t, err, nil, "read-only standby")
	if errors.Is(err, sharedlog.ErrRefused) {
		t.Error("Get() on a standby = ErrRefused, want a temporary error, because it may be promoted")
	}

	must(t, replica.Stop())
	t.Run("Synchronous", func(t *testing.T) { testSynchronous(t, primary) })
	fill(t, stale, "old", 3, 4)
	must(t, primary.Kill())
	must(t, replica.Restart(t.Context()))
	wantNotApplied(t, stale, 5, nil, "read-only standby")
	must(t, replica.Promote(t.Context()))

	wantStopped := func() {
		t.Helper()
		_, err := stale.Get(t.Context(), 5)
		wantError(t, err, sharedlog.ErrStopped, "slot 4 is missing or has changed")
		wantNotApplied(t, stale, 5, sharedlog.ErrAhead, "failed over")
		wantError(t, stale.Trim(t.Context(), 4), sharedlog.ErrStopped, "failed over")
	}
	wantStopped()
	for slot := uint64(3); slot <= 5; slot++ { // a process that never saw the lost slots continues
		fill(t, current, "new", slot, slot)
		wantStopped()
	}
	wantSlot(t, open(t, url, "log"), 1, "old1")
}

// testSynchronous checks that Create never returns Created while the synchronous standby is down.
func testSynchronous(t *testing.T, primary *postgres.Server) {
	setStandbys := func(names string) {
		postgrestest.SQL(t, primary, "ALTER SYSTEM SET synchronous_standby_names = '"+names+"'",
			"SELECT pg_reload_conf()")
	}
	const waiting = " FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
	log := open(t, primary.URL(), "synchronous")
	setStandbys("*")
	// The setting takes effect once the checkpointer process has read it. That process rereads its
	// settings before a checkpoint, so force one.
	awaitRow(t, primary, "SELECT 1 WHERE current_setting('synchronous_standby_names') = '*'")
	postgrestest.SQL(t, primary, "CHECKPOINT")
	for attempt := range 2 { // the second attempt finds its own slot, and must wait again
		result := createInBackground(t.Context(), log, 1, "x")
		awaitRow(t, primary, "SELECT pg_cancel_backend(pid)"+waiting)
		if outcome := <-result; outcome != sharedlog.Unknown {
			t.Fatalf("attempt %d is %v, want unknown", attempt, outcome)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	result := createInBackground(ctx, log, 1, "x")
	awaitRow(t, primary, "SELECT pid"+waiting)
	cancel()
	if outcome := <-result; outcome != sharedlog.Unknown {
		t.Fatalf("a canceled create is %v, want unknown", outcome)
	}
	setStandbys("")
	testwait.Eventually(t, "the slot is created", func() bool {
		return <-createInBackground(t.Context(), log, 1, "x") == sharedlog.Created
	})
}
