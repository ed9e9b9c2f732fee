//go:build system

package store_test

import (
	"fmt"
	"testing"

	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testserver/postgres/postgrestest"
)

// TestStartSurvivesStatementTimeout starts a service repeatedly. In round n, the nth read of the
// table dongne_objects fails with a statement timeout. Every start must succeed anyway.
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
	// Replace the table with a view that decrements a counter on each read, and fails when the
	// counter reaches 0.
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
			return // the counter did not reach 0, so every read of a start has been tested
		}
	}
}
