package node

import (
	"context"
	"errors"
	"io"
	"strconv"

	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/metrics"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/pay/ledger"
)

// shardLogStats returns the statistics of each shard's log.
func (n *Node) shardLogStats() store.Logs {
	logs := store.Logs{}
	for _, sh := range n.shards {
		logs[logName(sh.number)] = sh.log.Stats()
	}
	return logs
}

// allLogStats returns the statistics of the shard logs and the webhook log.
func (n *Node) allLogStats() store.Logs {
	logs := n.shardLogStats()
	logs["webhooks"] = n.hooks.Log()
	return logs
}

var errHistoryFailed = errors.New("the history files cannot be used; see the service's log")

// Ready returns an error if the node cannot serve reads. Reads always fail if the history files are
// unusable. With a shared store, they also fail if the log is unreachable.
func (n *Node) Ready(context.Context) error {
	for _, sh := range n.shards {
		if sh.dir.Err() != nil {
			return errHistoryFailed
		}
	}
	if !n.store.Shared() {
		return nil
	}
	return n.shardLogStats().Readable()
}

// WriteFailure returns the reason why writes are failing, or "" if they are not.
func (n *Node) WriteFailure() string { return n.allLogStats().Lost() }

// Metrics writes the metrics of the ledger, the webhooks and the logs in Prometheus text format.
func (n *Node) Metrics(w io.Writer) {
	perShard := func(m metrics.Metric, value func(s *ledger.State) any) {
		for _, sh := range n.shards {
			var sample any
			if err := sh.read(func(s *ledger.State) { sample = value(s) }); err == nil {
				m.Sample(sample, "shard", strconv.Itoa(sh.number))
			}
		}
	}
	perShard(metrics.Gauge(w, "pay_accounts", "Number of accounts, including system accounts."),
		func(s *ledger.State) any { return s.Counts().Accounts })
	perShard(metrics.Counter(w, "pay_records_total", "Ledger records. Each produces one event."),
		func(s *ledger.State) any { return s.Counts().Records })
	perShard(metrics.Counter(w, "pay_postings_total", "Entries posted to account statements."),
		func(s *ledger.State) any { return s.Counts().Postings })
	perShard(metrics.Counter(w, "pay_keys_total", "Stored idempotency keys. Keys never expire."),
		func(s *ledger.State) any { return s.Counts().Keys })
	perShard(metrics.Counter(w, "pay_slots_total", "Slots applied from the shard's log."),
		func(s *ledger.State) any { return s.Position().Slot })
	perShard(metrics.Gauge(w, "pay_settling", "Transfers between shards that are not yet decided."),
		func(s *ledger.State) any { return len(s.Settling(endOfTime)) })
	perShard(metrics.Gauge(w, "pay_unfinished",
		"Transfers from other shards that this shard has prepared but not finished."),
		func(s *ledger.State) any { return len(s.Unfinished(endOfTime)) })
	perShard(metrics.Gauge(w, "pay_due",
		"Holds and claimable transfers that are overdue for expiry, capped at 500."),
		func(s *ledger.State) any {
			due, _ := s.Due(s.LogTime(n.config.Now().UnixNano()), maxExpiriesPerSlot)
			return len(due)
		})
	metrics.Gauge(w, "pay_shards_disagree", "1 if one shard has lost its half of a transfer.").
		Sample(n.shardsDisagree.Load())
	var dirs []*checkpoint.Dir
	for _, sh := range n.shards {
		dirs = append(dirs, sh.dir)
	}
	checkpoint.Metrics(w, dirs...)
	n.hooks.Metrics(w)
	n.allLogStats().Metrics(w)
	n.store.Metrics(w)
}
