package quota

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"
)

// BenchmarkTake measures parallel calls of Take, each with a different key. It uses either one
// policy or three (by address, by subject and by route). The policy by route has a single key for
// all requests. With a million active keys, nearly every check is a CPU cache miss.
func BenchmarkTake(b *testing.B) {
	for _, keys := range []int{10_000, 1_000_000} {
		for _, policies := range []int{1, 3} {
			b.Run(fmt.Sprintf("keys=%d/policies=%d", keys, policies), func(b *testing.B) {
				benchTake(b, keys, policies)
			})
		}
	}
}

func benchTake(b *testing.B, keys, policies int) {
	l := newLimiter(min(2, policies)*keys+1,
		Policy{Name: "address", Requests: 100, Window: time.Minute},
		Policy{Name: "subject", Requests: 100, Window: time.Minute},
		Policy{Name: "route", Requests: 100_000, Window: time.Second})
	for k := range keys {
		for p := range min(2, policies) {
			l.TakeOne(epoch, p, l.AddressKey(ipv6(k)))
		}
	}
	var worker atomic.Int64
	b.ReportAllocs()
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		k := int(worker.Add(1)) << 16
		checks, results := make([]Check, policies), make([]Result, policies)
		for i := 0; pb.Next(); i++ {
			// A large odd step scatters the keys.
			k = (k + 0x9e3779b1) % keys
			key := l.AddressKey(ipv6(k))
			for p := range checks {
				checks[p] = Check{Policy: p, Key: key}
			}
			if policies > 2 {
				checks[2].Key = 1
			}
			l.Take(epoch.Add(time.Duration(i)*time.Microsecond), checks, results)
		}
	})
}
