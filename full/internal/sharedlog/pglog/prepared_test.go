//go:build system

package pglog_test

import (
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog/pgwire"
	"dongne/full/internal/testserver/postgres"
)

// testPrepared follows a prepared statement from a failed first use to its loss in the middle of a
// transaction.
func testPrepared(t *testing.T, server *postgres.Server) {
	config, err := pgwire.ParseURL(server.URL(), nil)
	must(t, err)
	pool := pgwire.NewPool(config)
	defer pool.CloseIdle()
	run := func(statements ...pgwire.Statement) pgwire.Rows {
		t.Helper()
		results, err := pool.Run(t.Context(), statements...)
		must(t, err)
		return results[len(results)-1]
	}
	read := pgwire.Prepared("SELECT n FROM counters WHERE id = $1", int64(1))
	_, err = pool.Run(t.Context(), read)
	wantError(t, err, nil, `"counters" does not exist`)
	run(pgwire.SQL("CREATE TABLE counters (id bigint PRIMARY KEY, n bigint)"),
		pgwire.SQL("INSERT INTO counters VALUES (1, 0)"), pgwire.SQL("ANALYZE counters"))
	for range 10 {
		run(read)
	}
	name := run(pgwire.SQL(
		"SELECT name FROM pg_prepared_statements WHERE statement = $1 AND custom_plans = 0",
		read.SQL)).First().Bytes(0)
	if name == nil {
		t.Fatal("the server has not reused a plan")
	}
	plan := fmt.Sprintf("%s", run(pgwire.SQL("EXPLAIN EXECUTE "+string(name)+"(1)")))
	if !strings.Contains(plan, "Index") {
		t.Errorf("the plan for a small table is %s, want one that stays fast as the table grows", plan)
	}

	run(pgwire.SQL("DEALLOCATE " + string(name)))
	row := run(pgwire.Prepared("UPDATE counters SET n = n + 1 WHERE id = 1"), read,
		pgwire.SQL("SELECT n, current_setting('synchronous_commit') FROM counters WHERE id = 1")).First()
	if row.Int(0) != 1 || string(row.Bytes(1)) != "on" {
		t.Errorf("the update ran %d times with synchronous_commit %s, want once and on",
			row.Int(0), row.Bytes(1))
	}
}
