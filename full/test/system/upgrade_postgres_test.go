//go:build system

package system

import (
	"fmt"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testwait"
)

// upgradePayOnPostgres starts two old pay processes. It upgrades them one at a time under load, and
// then rolls both back.
func upgradePayOnPostgres(t *testing.T, oldBinary string) {
	const clients, transfersEach = 8, 10
	newBinary := servetest.Program(t, "dongne/full/pay")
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
