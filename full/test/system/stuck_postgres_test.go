//go:build system

package system

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testwait"
)

// TestReadsWithoutSynchronousStandby runs two pay processes, and makes PostgreSQL wait for a
// standby that does not exist. That blocks a write in every shard. Reads must keep working.
func TestReadsWithoutSynchronousStandby(t *testing.T) {
	const accounts = 24
	database := postgrestest.Start(t)
	setStandbys := func(names string) {
		postgrestest.SQL(t, database, "ALTER SYSTEM SET synchronous_standby_names = '"+names+"'",
			"SELECT pg_reload_conf()")
		testwait.Eventually(t, "the setting is loaded", func() bool {
			return postgrestest.SQL(t, database, "SHOW synchronous_standby_names") == names
		})
		postgrestest.SQL(t, database, "CHECKPOINT") // the checkpointer activates the setting
	}
	var pays []*servetest.Process
	for range 2 {
		p := newProcess(t, servetest.Program(t, "dongne/full/pay"), "STORE="+database.URL(), "SHARDS=6")
		p.Start(t)
		p.Client(t).AwaitReady()
		pays = append(pays, p)
	}
	admin := func(i int) servetest.Client { return pays[i%len(pays)].Client(t).As("admin") }
	openAccount := func(i int) *servetest.Reply {
		id := fmt.Sprint("account", i)
		return admin(i).Post("/accounts", `{"id":"`+id+`","currency":"KRW"}`, "Idempotency-Key", id)
	}
	admin(0).Post("/accounts", bankAccount, "Idempotency-Key", "bank").Want(201)

	// "*" requires any one standby, and "" requires none.
	setStandbys("*")
	var writes sync.WaitGroup
	for i := range accounts {
		writes.Go(func() {
			if reply := openAccount(i); reply.Status != 503 {
				t.Errorf("a write without the standby returned %d, want 503", reply.Status)
			}
		})
	}
	writes.Wait()
	for i, p := range pays {
		admin(i).Get("/accounts/bank").Want(200)
		for k := range accounts {
			admin(i).Get(fmt.Sprint("/accounts/account", k)).Want(404)
		}
		admin(i).Get("/ready").Want(200)
		testwait.Eventually(t, "the log names the standby", func() bool {
			return strings.Contains(p.Stdout(), "waiting for a synchronous standby")
		})
	}

	setStandbys("")
	for i := range accounts {
		testwait.Eventually(t, "the write succeeds", func() bool { return openAccount(i).Status == 201 })
	}
}
