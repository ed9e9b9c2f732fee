//go:build system

package store_test

import (
	"context"
	"crypto/rand"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog/pgwire"
	"dongne/full/internal/testserver/postgres"
)

// sharedPostgres is started by the first test that needs it. Each cluster is a database in it.
var sharedPostgres *postgres.Server

func TestMain(m *testing.M) {
	m.Run()
	if sharedPostgres != nil {
		sharedPostgres.Close()
	}
}

var postgresEngine = engine{
	name: "postgres",
	deleteSlots: func(t *testing.T, where, path string, first, last uint64) {
		config, err := pgwire.ParseURL(where, nil)
		must(t, err)
		pool := pgwire.NewPool(config)
		defer pool.CloseIdle()
		const sql = "DELETE FROM dongne_slots WHERE log = $1 AND slot BETWEEN $2 AND $3"
		_, err = pool.Run(t.Context(), pgwire.SQL(sql, path, int64(first), int64(last)))
		must(t, err)
	},
	start: func(t *testing.T) storeURLFunc {
		_, err := postgres.Find()
		if err != nil {
			t.Skip(err)
		}
		if sharedPostgres == nil {
			sharedPostgres, err = postgres.Start(context.Background(), postgres.Config{})
			must(t, err)
		}
		url, err := sharedPostgres.CreateDatabase(t.Context(), "d"+strings.ToLower(rand.Text()))
		must(t, err)
		return func(prefix string) string { return url + strings.Replace(prefix, "/", "?prefix=", 1) }
	},
}
