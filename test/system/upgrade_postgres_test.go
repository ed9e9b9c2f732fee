//go:build system

package system

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/testserver/postgres/postgrestest"
	"dongne/internal/testutil/testrelease"
	"dongne/internal/testutil/testwait"
)

// TestRollingUpgradeOnPostgres starts two pay processes of each release that supports PostgreSQL.
// It upgrades them one at a time, and then rolls both back. Processes of 0.3.0 compete for each
// write instead of taking turns.
func TestRollingUpgradeOnPostgres(t *testing.T) {
	for _, release := range testrelease.Since(t, ".", "0.3.0") {
		t.Run(release.Number, func(t *testing.T) { upgradePayOnPostgres(t, release.Commit) })
	}
}

func upgradePayOnPostgres(t *testing.T, commit string) {
	const clients, transfersEach = 8, 10
	oldBinary := filepath.Join(buildRelease(t, checkOutRelease(t, commit, "pay"), "./pay"), "pay")
	newBinary := servetest.Program(t, "dongne/pay")
	database := postgrestest.Start(t)
	var pays []*servetest.Process
	for range 2 {
		p := newProcess(t, oldBinary, "STORE="+database.URL())
		p.Start(t)
		pays = append(pays, p)
	}
	admin := func(i int) servetest.Client { return pays[i%len(pays)].Client(t).As("admin") }
	admin(0).Post("/accounts", bankAccount, "Idempotency-Key", "bank").Want(201)
	admin(1).Post("/accounts", `{"id":"ana","currency":"KRW"}`, "Idempotency-Key", "ana").Want(201)

	const transfer = `{"from":"bank","to":"ana","amount":{"amount":"1","currency":"KRW"}}`
	for step, binary := range []string{newBinary, newBinary, oldBinary, oldBinary} {
		p := pays[step%len(pays)]
		p.End(t)
		p.Binary = binary
		p.Start(t)
		var writers sync.WaitGroup
		for client := range clients {
			writers.Go(func() {
				for i := range transfersEach {
					key := fmt.Sprint(step, "-", client, "-", i)
					testwait.Eventually(t, "transfer "+key+" succeeds", func() bool {
						return admin(client).Post("/transfers", transfer, "Idempotency-Key", key).Status == 201
					})
				}
			})
		}
		writers.Wait()
		want := fmt.Sprintf(`"posted":{"amount":"%d"`, (step+1)*clients*transfersEach)
		for i := range pays {
			admin(i).Get("/accounts/ana").Want(200).WantText(want)
		}
	}
}
