// Package queue implements a durable queue as a deterministic state machine on a shared log.
// Messages are appended to partitions, where they get consecutive offsets starting at 0. Consumers
// can read from any offset any number of times, and commit their progress. The package is pure: it
// uses no clock, I/O or locks.
//
// Start with [Request] and [State]. [Machine] connects a State to a shared log.
//
// A State does not hold the messages. They remain in the log's slots, and the State records their
// locations as [Run] values. [Read] fetches them from the log, or from a [Memory] if the log cannot
// be read back.
//
// A partition is created by the first message that is sent to it, and its name can be any string.
// For a fixed number of partitions, in which messages with the same key stay together, use
// Config.Partitions and [PartitionOf].
package queue

import "hash/crc32"

// Limits of a State.
const (
	MaxPartitions   = 10_000
	MaxCommits      = 100_000                 // of all groups and partitions; then those go that are older than commitRetention
	commitRetention = int64(30 * 24 * 3600e9) // ns
	maxIDs          = 1 << 18                 // of requests, that are remembered
	idRetention     = int64(3600e9)           // ns that an ID is remembered
)

// Message is a message, with a key or without.
type Message struct {
	Key   []byte `json:"key,omitempty"`
	Value []byte `json:"value"`
}

// Send is messages for a partition: they get offsets without a gap.
type Send struct {
	Partition string    `json:"partition"`
	Time      int64     `json:"time,omitempty"` // Unix ns, as the sender says; not judged
	Messages  []Message `json:"messages"`
}

// Commit is how far a group of consumers has come in a partition. What the number counts is theirs to agree: over HTTP it is the
// offset of the next message to read, in Maelstrom's workload that of the last one read.
type Commit struct {
	Partition string `json:"partition"`
	Offset    int64  `json:"offset"`
}

// Config is what can be set. The zero value keeps everything for ever.
type Config struct {
	Partitions  int   `json:"partitions,omitempty"`   // for the senders to know: see PartitionOf
	RetainBytes int64 `json:"retain_bytes,omitempty"` // of the log, beyond which its oldest messages go
	RetainFor   int64 `json:"retain_for,omitempty"`   // ns, after which messages go
}

// Request is what is asked at once: all of it is done, or nothing.
type Request struct {
	ID          string   `json:"id,omitempty"`    // the same ID is done once; "": none
	Fingerprint uint64   `json:"print,omitempty"` // of what the ID names: the same ID with another one is refused
	Sends       []Send   `json:"sends,omitempty"`
	Group       string   `json:"group,omitempty"` // whose Commits are
	Commits     []Commit `json:"commits,omitempty"`
	AllowRewind bool     `json:"back,omitempty"` // Commits may go back; otherwise a late one changes nothing
	Config      *Config  `json:"config,omitempty"`
}

// Placed is where the messages of a Send stand: the first has Offset, the others follow.
type Placed struct {
	Partition string `json:"partition"`
	Offset    int64  `json:"offset"`
	Messages  int    `json:"messages"`
}

// Refused says why nothing was done; "": it was done.
type Refused string

// Refusals.
const (
	IDReused          Refused = "idempotency-key-reused"
	TooManyPartitions Refused = "too-many-partitions"
	TooManyCommits    Refused = "too-many-commits"
)

// Result is what came of a request.
type Result struct {
	Refused  Refused  `json:"refused,omitempty"`
	Replayed bool     `json:"replayed,omitempty"` // it was done before, under the same ID
	Placed   []Placed `json:"placed,omitempty"`   // by Send
}

// PartitionOf returns which of n partitions a key belongs to: its CRC-32 (IEEE) modulo n, which every language has at hand.
func PartitionOf(key []byte, n int) int { return int(crc32.ChecksumIEEE(key) % uint32(n)) }
