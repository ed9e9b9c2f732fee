//go:build system

package pglog_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/pglog"
	"dongne/full/internal/sharedlog/pgwire"
	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"

	"github.com/google/go-cmp/cmp"
)

var must = testcheck.NoError

func connect(t *testing.T, url string) *pglog.Database {
	t.Helper()
	config, err := pgwire.ParseURL(url, nil)
	must(t, err)
	return pglog.Connect(config)
}

// open opens a log with connections of its own, as another process would.
func open(t *testing.T, url, name string) *pglog.Log {
	t.Helper()
	log, err := connect(t, url).Log(name)
	must(t, err)
	t.Cleanup(func() { log.Close() })
	return log
}

// fill creates the slots from first to last. The content of each slot is the label followed by the
// slot's number.
func fill(t *testing.T, log *pglog.Log, label string, first, last uint64) {
	t.Helper()
	for slot := first; slot <= last; slot++ {
		if got := enginetest.Create(t, log, slot, fmt.Append(nil, label, slot)); got != sharedlog.Created {
			t.Fatalf("Create(%d) = %v, want created", slot, got)
		}
	}
}

func wantSlot(t *testing.T, log *pglog.Log, slot uint64, want string) {
	t.Helper()
	if got, err := enginetest.Get(t, log, slot); string(got) != want {
		t.Errorf("Get(%d) = %q, %v; want %q", slot, got, err, want)
	}
}

// wantError checks that err contains text. If target is not nil, err must also wrap it.
func wantError(t *testing.T, err, target error, text string) {
	t.Helper()
	wrapsTarget := target == nil || errors.Is(err, target)
	if err == nil || !wrapsTarget || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %v with %q", err, target, text)
	}
}

// wantNotApplied checks that a create is NotApplied, and checks its error with wantError. It
// repeats the create while the outcome is Unknown.
func wantNotApplied(t *testing.T, log *pglog.Log, slot uint64, target error, text string) {
	t.Helper()
	outcome, err := sharedlog.Unknown, error(nil)
	testwait.Eventually(t, "a known outcome", func() bool {
		outcome, err = log.Create(t.Context(), slot, []byte("rejected"))
		return outcome != sharedlog.Unknown
	})
	if outcome != sharedlog.NotApplied {
		t.Errorf("Create(%d) = %v, want not_applied", slot, outcome)
	}
	wantError(t, err, target, text)
}

// insertSlots writes the slots from 1 to last with plain SQL, in the documented format. The
// argument data is an SQL expression for a slot's content, in which n is the slot's number.
func insertSlots(t *testing.T, server *postgres.Server, log string, last int, data string) {
	t.Helper()
	postgrestest.SQL(t, server, fmt.Sprintf(`INSERT INTO dongne_slots SELECT '%s', n, sha256(data), data
		FROM (SELECT n, convert_to(%s, 'UTF8') AS data FROM generate_series(1, %d) AS n) AS slots`,
		log, data, last))
}

// unusualDefaults are settings that the engine must not depend on.
var unusualDefaults = []string{"default_transaction_isolation=serializable", "synchronous_commit=off"}

func TestOnDebianPostgres(t *testing.T) {
	server := postgrestest.StartWith(t, postgres.Config{Settings: unusualDefaults})
	t.Run("Direct", func(t *testing.T) { testServer(t, server.URL()) })
	t.Run("PgBouncer", func(t *testing.T) {
		pooler := postgrestest.StartPooler(t, server)
		testServer(t, pooler.URL())
		wrongPassword := strings.Replace(pooler.URL(), server.Password, "wrong", 1)
		wantNotApplied(t, open(t, wrongPassword, "log"), 1, sharedlog.ErrRefused, "authentication failed")
	})
	t.Run("Prepared", func(t *testing.T) { testPrepared(t, server) })
	t.Run("Ranges", func(t *testing.T) { testRanges(t, server) })
	t.Run("Stored", func(t *testing.T) { testStored(t, server) })
	t.Run("Damage", func(t *testing.T) { testDamage(t, server) })
	t.Run("Rejections", func(t *testing.T) { testRejections(t, server) })
	t.Run("StalledWriter", func(t *testing.T) { testStalledWriter(t, server) })
	t.Run("Restart", func(t *testing.T) { testRestart(t, server) })
}

func TestOnCurrentPostgres(t *testing.T) {
	server := postgrestest.StartWith(t, postgres.Config{Bin: postgrestest.CurrentBin(t)})
	postgrestest.SQL(t, server, `CREATE DATABASE latin OWNER dongne TEMPLATE template0 ENCODING 'LATIN1'
		LOCALE_PROVIDER icu ICU_LOCALE 'sv'`)
	testServer(t, server.URL()+"?dbname=latin")
}

func testServer(t *testing.T, url string) {
	t.Run("FirstWrites", func(t *testing.T) { // all writers find the tables missing
		var wg sync.WaitGroup
		for range 6 {
			log := open(t, url, rand.Text())
			wg.Go(func() {
				// The SQLSTATE of a lock timeout, which can occur on a busy machine.
				const lockTimeout = "55P03"
				outcome, err := log.Create(t.Context(), 1, []byte("x"))
				if outcome == sharedlog.NotApplied && pgwire.CodeOf(err) != lockTimeout {
					t.Error(err)
				}
			})
		}
		wg.Wait()
	})
	enginetest.Run(t, func(*testing.T) func(*testing.T) live.Engine {
		name := rand.Text()
		return func(t *testing.T) live.Engine { return open(t, url, name) }
	})
	t.Run("Objects", func(t *testing.T) { testObjects(t, connect(t, url)) })
}

func testObjects(t *testing.T, db *pglog.Database) {
	ctx := t.Context()
	objects, others := db.Objects(rand.Text()), db.Objects(rand.Text())
	// These names sort differently by bytes than in the order of a locale.
	names := []string{"B", "a-2", "a/1", "a1", "b", "é", "한", "\xff"}
	for i := range 1100 {
		names = append(names, fmt.Sprintf("part/%05d", i))
	}
	for _, name := range names {
		must(t, objects.Put(ctx, name, []byte(name)))
	}
	must(t, others.Put(ctx, "part/00001", nil))
	slices.Sort(names)
	wantNames := func(from, to string, want []string) {
		t.Helper()
		got, err := objects.Names(ctx, from, to)
		must(t, err)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("Names(%q, %q) (-want +got):\n%s", from, to, diff)
		}
	}
	wantNames("", "\xff\xff", names)
	must(t, objects.Delete(ctx, "b", "é"))
	wantNames("a", "\xff", []string{"a-2", "a/1", "a1", "é", "한"})
	_, err := objects.Get(ctx, "b")
	wantError(t, err, sharedlog.ErrAbsent, "object b")
	_, err = others.Get(ctx, "part/00001")
	must(t, err)

	large := bytes.Repeat([]byte{0, 0xff}, 2<<20)
	must(t, objects.Put(ctx, "B", large))
	if got, err := objects.Get(ctx, "B"); !bytes.Equal(got, large) {
		t.Errorf("Get() of the replaced object = %d bytes, %v; want the new data", len(got), err)
	}
	wantError(t, objects.Put(ctx, "B", append(large, 0)), sharedlog.ErrTooLarge, "4194305 bytes")
}

// testRanges reads and trims more slots, and more bytes, than fit in one request.
func testRanges(t *testing.T, server *postgres.Server) {
	for _, test := range []struct {
		name   string
		last   int // the number of slots
		repeat int // how often each slot's content repeats the slot's number
	}{
		{name: "many", last: 20_000, repeat: 1},
		{name: "large", last: 45, repeat: 500_000},
	} {
		insertSlots(t, server, test.name, test.last, fmt.Sprintf("repeat(n::text, %d)", test.repeat))
		log := open(t, server.URL(), test.name)
		for slot := 1; slot <= test.last; slot++ {
			got, err := enginetest.Get(t, log, uint64(slot))
			if string(got) != strings.Repeat(fmt.Sprint(slot), test.repeat) {
				t.Fatalf("%s: Get(%d) = %d bytes, %v; want the inserted data", test.name, slot, len(got), err)
			}
		}
		must(t, log.Trim(t.Context(), uint64(test.last-1)))
		remaining := postgrestest.SQL(t, server, "SELECT count(*) FROM dongne_slots WHERE log = '"+test.name+"'")
		if remaining != "2" {
			t.Errorf("%s: %s slots are left, want 2", test.name, remaining)
		}
	}
	startsAt50 := open(t, server.URL(), "late")
	must(t, startsAt50.Trim(t.Context(), 50))
	wantNotApplied(t, startsAt50, 51, nil, "previous slot does not exist")
	fill(t, startsAt50, "", 50, 51)
	must(t, startsAt50.Trim(t.Context(), 52)) // also deletes slot 51, the last slot that this Log has seen
	fill(t, startsAt50, "", 52, 52)
}

// testStored continues a log in the tables that the first version of this package wrote.
func testStored(t *testing.T, server *postgres.Server) {
	url, err := server.CreateDatabase(t.Context(), "stored")
	must(t, err)
	dump, err := os.ReadFile("testdata/tables.sql")
	must(t, err)
	_, err = server.SQLAt(t.Context(), url, string(dump))
	must(t, err)
	log := open(t, url, "pay/log")
	_, err = enginetest.Get(t, log, 2)
	wantError(t, err, sharedlog.ErrTrimmed, "starts at slot 3")
	wantSlot(t, log, 4, "slot4")
	fill(t, log, "slot", 5, 5)
	if got, err := connect(t, url).Objects("pay/log/snapshots").Get(t.Context(), "head/3"); string(got) != "state" {
		t.Errorf("Get(head/3) = %q, %v; want state", got, err)
	}
}

func testDamage(t *testing.T, server *postgres.Server) {
	insertSlots(t, server, "damaged", 5, "n::text")
	postgrestest.SQL(t, server, "UPDATE dongne_slots SET data = 'x' WHERE log = 'damaged' AND slot = 2",
		"DELETE FROM dongne_slots WHERE log = 'damaged' AND slot = 4")
	log := open(t, server.URL(), "damaged")
	_, err := log.Get(t.Context(), 2)
	wantError(t, err, sharedlog.ErrDamaged, "does not match its hash")
	_, err = log.Get(t.Context(), 4)
	wantError(t, err, sharedlog.ErrDamaged, "later slots exist")
}
