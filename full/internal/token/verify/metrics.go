package verify

import (
	"io"
	"math"
	"sync/atomic"
	"time"

	"dongne/full/internal/metrics"
)

// outcome classifies the result of Verify, for metrics.
type outcome uint8

const (
	outcomeCached outcome = iota
	outcomeVerified
	outcomeRefused
	outcomeRevoked
	outcomeUnavailable
	outcomeCount
)

var outcomeNames = [outcomeCount]string{"cached", "verified", "refused", "revoked", "unavailable"}

// counter is split into shards on separate cache lines, to avoid contention between CPUs.
type counter [8]struct {
	n atomic.Uint64
	_ [56]byte // a cache line is 64 bytes
}

// add increments the shard that hash selects.
func (c *counter) add(hash uint64) { c[hash%uint64(len(c))].n.Add(1) }

func (c *counter) load() (sum uint64) {
	for i := range c {
		sum += c[i].n.Load()
	}
	return sum
}

// Metrics writes the verifier's metrics in the Prometheus text format.
func (v *Verifier) Metrics(w io.Writer) {
	keys, keysAge, revocationsAge := 0, math.Inf(1), math.Inf(1)
	if snapshot := v.keys.current.Load(); snapshot != nil {
		keys, keysAge = len(snapshot.keys), time.Since(snapshot.fetched).Seconds()
	}
	if v.lastAlive.Load() != 0 {
		revocationsAge = v.Age().Seconds()
	}
	total := metrics.Counter(w, "token_verifications_total", "Token verifications, by outcome.")
	for i, name := range outcomeNames {
		total.Sample(v.outcomes[i].load(), "outcome", name)
	}
	fetches := metrics.Counter(w, "token_key_fetches_total", "Fetches of the key set, by outcome.")
	fetches.Sample(v.keys.successes.Load(), "outcome", "ok")
	fetches.Sample(v.keys.failures.Load(), "outcome", "failed")
	metrics.Gauge(w, "token_cache_entries", "Verified tokens in the cache.").Sample(v.cache.size())
	metrics.Gauge(w, "token_keys", "Keys in the key set.").Sample(keys)
	metrics.Gauge(w, "token_keys_age_seconds", "Time since the key set was fetched.").Sample(keysAge)
	metrics.Gauge(w, "token_revocations", "Revocations held in memory.").Sample(v.revoked.Load().count.Load())
	metrics.Gauge(w, "token_revocations_age_seconds", "Time since the revocation list was last up to date.").
		Sample(revocationsAge)
	metrics.Counter(w, "token_revocations_asks_total", "Attempts to connect to the revocation feed.").
		Sample(v.connects.Load())
	metrics.Gauge(w, "token_watches", "Streams whose tokens are watched for revocation.").
		Sample(v.watches.size())
}
