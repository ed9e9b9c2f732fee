package node

import (
	"context"
	"io"

	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/metrics"
)

// Ready returns an error until the node can serve reads. After that, the node stays ready and
// serves the data that it has, even if its log fails.
func (n *Node) Ready(context.Context) error { return n.log.ready() }

// WriteFailure returns the reason why writes are failing, or "" if they are not.
func (n *Node) WriteFailure() string { return n.log.stats().Lost() }

// ShardCount returns the number of shared logs, or 0 if the node uses gossip.
func (n *Node) ShardCount() int { return n.log.shardCount() }

// Metrics writes this node's metrics in the Prometheus text format.
func (n *Node) Metrics(w io.Writer) {
	streams := n.hub.Stats()
	n.mu.RLock()
	entries, catchingUp, corrupt := n.journal.len(), n.catchingUp, n.corruptEntries
	n.mu.RUnlock()
	metrics.Gauge(w, "chat_log_entries", "Entries in the log.").Sample(entries)
	metrics.Gauge(w, "chat_streams", "Open event streams.").Sample(streams.Streams)
	metrics.Gauge(w, "chat_streams_ahead", "Clients that are waiting for this node to catch up.").
		Sample(catchingUp)
	metrics.Counter(w, "chat_stream_deliveries_total", "Events delivered to streams.").
		Sample(streams.Deliveries)
	metrics.Counter(w, "chat_stream_writes_total", "Write calls on streams.").Sample(streams.Writes)
	metrics.Counter(w, "chat_stream_bytes_total", "Bytes written to streams.").Sample(streams.Bytes)
	metrics.Counter(w, "chat_streams_cut_total", "Streams closed because the client was too slow.").
		Sample(streams.Slow)
	metrics.Counter(w, "chat_peer_messages_dropped_total",
		"Messages dropped because the queue for a peer was full.").Sample(n.peers.Dropped())
	metrics.Counter(w, "chat_peer_messages_failed_total", "Messages to peers that failed.").
		Sample(n.peers.Failed())
	metrics.Counter(w, "chat_peer_facts_broken_total", "Log entries that could not be decoded.").
		Sample(corrupt)
	checkpoint.Metrics(w, n.checkpoint)
	n.log.stats().Metrics(w)
	n.log.writeMetrics(w)
}
