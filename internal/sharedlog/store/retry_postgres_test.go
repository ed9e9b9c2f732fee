//go:build system

package store_test

import (
	"fmt"
	"testing"

	"dongne/internal/sharedlog/store"
	"dongne/internal/testserver/postgres/postgrestest"
)

// TestStartSurvivesStatementTimeout starts a service repeatedly. In the first round, the first read
// of dongne_objects times out, in the second round the second read, and so on.
func TestStartSurvivesStatementTimeout(t *testing.T) {
	server := postgrestest.Start(t)
	startService := func(t *testing.T) {
		s := open(t, server.URL(), t.TempDir())
		must(t, s.Await(t.Context(), discard))
		_, err := s.Setting(t.Context(), "color", "blue")
		must(t, err)
		startProcess(t, s, "webhooks", newClock(), store.Trim)
	}
	t.Run("first", startService)
	postgrestest.SQL(t, server, "SET ROLE dongne",
		"CREATE SEQUENCE countdown MINVALUE -1000 INCREMENT -1 MAXVALUE 1000",
		`CREATE FUNCTION time_out() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
			IF nextval('countdown') = 0 THEN RAISE query_canceled; END IF;
			RETURN true;
		END $$`,
		"ALTER TABLE dongne_objects RENAME TO objects",
		"CREATE VIEW dongne_objects AS SELECT * FROM objects WHERE (SELECT time_out())")
	for read := 1; ; read++ {
		postgrestest.SQL(t, server, fmt.Sprintf("SELECT setval('countdown', %d)", read))
		t.Run(fmt.Sprint(read), startService)
		if postgrestest.SQL(t, server, "SELECT last_value > 0 FROM countdown") == "t" {
			return // the start made fewer reads than that, so all have been tested
		}
	}
}
