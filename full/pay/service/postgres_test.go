//go:build system

package service

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// TestPostgresDump runs pg_dump on a ledger with several shards under load, and restores the dump
// while the pay process is still running. The restore loses the later writes, so that process must
// stop writing. It must also refuse to restart with its old data directory. A process with a new
// data directory must find a valid ledger.
func TestPostgresDump(t *testing.T) {
	server := postgrestest.Start(t)
	env := func() []string {
		store := server.URL() + "?password=" + server.Password
		return []string{"DEMO=true", "DATA_DIR=" + t.TempDir(), "SHARDS=3", "STORE=" + store}
	}
	proc := startProcessWithEnv(t, env())
	var requestCount atomic.Int64
	var stopped atomic.Bool
	var group sync.WaitGroup
	stop := func() {
		stopped.Store(true)
		group.Wait()
	}
	defer stop()
	newest := make([]atomic.Pointer[exchange], 8) // each client's latest acknowledged request
	for i := range newest {
		group.Go(func() {
			generator := &requestGenerator{name: fmt.Sprint("t", i), rng: rand.New(rand.NewPCG(1, uint64(i)))}
			for !stopped.Load() {
				request := generator.next()
				if proc.send(request) {
					generator.recordResponse(request)
					newest[i].Store(request)
					requestCount.Add(1)
				}
			}
		})
	}
	awaitRequests := func() {
		goal := requestCount.Load() + 200
		testwait.Eventually(t, "more requests succeed", func() bool { return requestCount.Load() >= goal })
	}
	awaitRequests()
	var acknowledged []*exchange
	for i := range newest {
		if request := newest[i].Load(); request != nil {
			acknowledged = append(acknowledged, request)
		}
	}
	dump := filepath.Join(t.TempDir(), "dongne.dump")
	_, err := server.Run(t.Context(), "pg_dump", "--format=custom", "--table=dongne_*",
		"--file", dump, server.URL())
	testcheck.NoError(t, err)
	awaitRequests()
	stop()
	output := proc.Client(t).Get("/health/process").Body

	_, err = server.Run(t.Context(), "pg_restore", "--clean", "--if-exists", "--single-transaction",
		"--no-owner", "--dbname", server.URL(), dump)
	testcheck.NoError(t, err)
	testwait.Eventually(t, "the old process stops writing", func() bool {
		return strings.Contains(proc.Client(t).Get("/ready").Body, "stopped")
	})
	proc.Kill()
	output += proc.Stdout() + proc.Stderr()
	if strings.Contains(output, server.Password) {
		t.Errorf("the process revealed its password:\n%s", output)
	}

	restarted := servetest.Process{Binary: proc.Binary, Env: proc.Env}
	if result := restarted.Run(t); !strings.Contains(result.Stderr, "the store has lost writes") {
		t.Errorf("a restart after the restore = %+v, want an error about lost writes", result)
	}

	proc.Env = env()
	proc.verify()
	proc.start()
	for _, request := range acknowledged { // send compares the response with the earlier one
		testwait.Eventually(t, "a request is replayed", func() bool { return proc.send(request) })
	}
	proc.settledBalances()
	proc.Kill()
	proc.verify()

	wrong := servetest.Process{Binary: proc.Binary,
		Env: []string{"DEMO=true", "DATA_DIR=" + t.TempDir(), "STORE=" + server.URL() + "?password=wrong"}}
	result := wrong.Run(t)
	if !strings.Contains(result.Stderr, `password authentication failed for user "dongne"`) {
		t.Errorf("a start with a wrong password = %+v, want an authentication error", result)
	}
}
