//go:build linux

package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"dongne/test/checks/internal/product"
)

// With -D, the gateway keeps the script's process ID, so it gets the signal to stop.
const slowDiskScript = `#!/bin/sh
exec %q -D -f --seccomp-bpf -qq -o /dev/null -e trace=fsync -e inject=fsync:delay_enter=5000 %q "$@"
`

// BenchmarkPurchases measures purchases of different listings, with one and with 16 connections, on a
// disk whose syncs take 5 ms longer. It needs strace.
func BenchmarkPurchases(b *testing.B) {
	programs, slowed := product.ProgramDir(b), b.TempDir()
	script := fmt.Sprintf(slowDiskScript, must(exec.LookPath("strace")), filepath.Join(programs, "dongne"))
	must(0, os.WriteFile(filepath.Join(slowed, "dongne"), []byte(script), 0o700))
	s := startSystem(b, slowed, signUpUsers(b, programs), "-shop")

	rounds, perConnection := scaled(5, 1), scaled(40, 2)
	orders := stockShop(b.Context(), s, rounds*(1+16)*perConnection)
	next := 0
	rates := map[int][]float64{}
	for range rounds {
		for _, connections := range []int{1, 16} {
			began := time.Now()
			var buyers sync.WaitGroup
			for range connections {
				first := next
				next += perConnection
				buyers.Go(func() {
					conn := dial(b.Context(), s.addr)
					for n := first; n < first+perConnection; n++ {
						token := s.token(conn, 1+n%neighborCount())
						conn.send(204, "POST /shop/purchases", token+isJSON, orders[n])
					}
				})
			}
			buyers.Wait()
			rate := float64(connections*perConnection) / time.Since(began).Seconds()
			rates[connections] = append(rates[connections], rate)
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(rates[1]), "purchases/s-1")
	b.ReportMetric(median(rates[16]), "purchases/s-16")
}
