package node_test

import (
	"fmt"
	"sync/atomic"
	"testing"

	"dongne/pay/ledger"
)

// BenchmarkTransfer measures durable transfers from concurrent callers, without HTTP. In the "hot"
// cases, a single account pays all transfers.
func BenchmarkTransfer(b *testing.B) {
	for _, hot := range []bool{false, true} {
		for _, callers := range []int{1, 16, 64} {
			b.Run(fmt.Sprintf("hot=%v/callers=%d", hot, callers), func(b *testing.B) {
				benchTransfer(b, hot, callers)
			})
		}
	}
}

func benchTransfer(b *testing.B, hot bool, callers int) {
	const accounts = 1000
	c := openNode(b, config(b.TempDir(), 1))
	c.openAccount("cash", ledger.Settings{Asset: true})
	for i := range accounts {
		c.openAccount(fmt.Sprint("a", i), ledger.Settings{Overdraft: true})
	}
	var count atomic.Int64
	b.SetParallelism(callers / 2) // assumes two CPU cores
	if callers == 1 {
		b.SetParallelism(1)
	}
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			i := count.Add(1)
			req := moveRequest("cash", fmt.Sprint("a", i%accounts), 1)
			if !hot {
				req = moveRequest(fmt.Sprint("a", (i*7)%accounts), fmt.Sprint("a", (i*7+1)%accounts), 1)
			}
			req = withKey(req, "move", i)
			if response, err := c.Do(b.Context(), req, 0); err != nil || response.Rejection != 0 {
				b.Errorf("Do = %+v, %v, want success", response, err)
				return
			}
		}
	})
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "transfers/s")
	c.stop()
}
