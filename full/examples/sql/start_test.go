package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"log"
	"slices"
	"sync"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres"
	_ "dongne/full/internal/testutil/testenv"
)

var (
	testServer    *postgres.Server // a temporary server, on which each test has its own database
	testDatabases sync.Map         // the URL for each argument of databaseFor
)

func TestMain(m *testing.M) {
	var err error
	testServer, err = postgres.Start(context.Background(), postgres.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer testServer.Close()
	m.Run()
}

// databaseFor returns the URL of the database that takes the place of a data directory. The first
// call for a directory creates the database.
func databaseFor(t testing.TB, dir string) string {
	t.Helper()
	if url, ok := testDatabases.Load(dir); ok {
		return url.(string)
	}
	hash := sha256.Sum256([]byte(dir))
	url, err := testServer.CreateDatabase(t.Context(), fmt.Sprintf("test_%x", hash[:8]))
	if err != nil {
		t.Fatal(err)
	}
	testDatabases.Store(dir, url)
	return url
}

// start runs the service on the database for dir, and returns a client without a user. The service
// stops when the test ends, and the test fails if a response did not match spec.yaml. Settings are
// pairs of a variable and its value.
func start(t *testing.T, dir string, settings ...string) servetest.Client {
	t.Helper()
	_, client := startAt(t, databaseFor(t, dir), settings...)
	return client
}

// startAt is like start for the database at url, which it also returns.
func startAt(t *testing.T, url string, settings ...string) (*database, servetest.Client) {
	t.Helper()
	env := map[string]string{"DATABASE_URL": url}
	for pair := range slices.Chunk(settings, 2) {
		env[pair[0]] = pair[1]
	}
	getenv := servetest.Env(vars, func(variable string) string { return env[variable] })
	a, err := open(t.Context(), getenv, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.db.pool.Close)
	handler, err := serve.New(t.Context(), getenv, io.Discard, a.service())
	if err != nil {
		t.Fatal(err)
	}
	return a.db, servetest.Serve(t, servetest.Contract(t, name, openapi, handler))
}
