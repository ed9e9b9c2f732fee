// Package queue implements a durable queue as a deterministic state machine on a shared log.
// Messages are appended to partitions, where they get consecutive offsets starting at 0. Consumers
// can read from any offset any number of times, and commit their progress. The package is pure: it
// uses no clock, I/O or locks.
//
// Start with [Request] and [State]. [Machine] connects a State to a shared log.
//
// A State does not hold the messages. They remain in the log's slots, and the State records their
// locations as [Run] values. [Read] fetches the messages from the log, or from a [Memory] if the
// log does not support random reads.
//
// A partition is created by the first message that is sent to it, and its name can be any string.
// To use a fixed number of partitions and keep messages with the same key in the same partition,
// set Config.Partitions and call [PartitionOf].
package queue

import "hash/crc32"

// Limits of a State.
const (
	MaxPartitions = 10_000
	// MaxCommits limits the number of committed offsets across all groups and partitions. When the
	// limit is reached, the commits that are older than commitRetention are dropped.
	MaxCommits      = 100_000
	commitRetention = int64(30 * 24 * 3600e9) // 30 days, in nanoseconds
	maxIDs          = 1 << 18                 // how many request IDs are stored
	idRetention     = int64(3600e9)           // how long an ID is stored: 1 hour, in nanoseconds
)

// Message is a value with an optional key.
type Message struct {
	Key   []byte `json:"key,omitempty"`
	Value []byte `json:"value"`
}

// Send appends messages to a partition. They get consecutive offsets.
type Send struct {
	Partition string    `json:"partition"`
	Time      int64     `json:"time,omitempty"` // Unix ns, supplied by the sender and not validated
	Messages  []Message `json:"messages"`
}

// Commit records a consumer group's progress in a partition. The consumers define the meaning of
// Offset. In the HTTP API, it is the offset of the next message to read. In Maelstrom's workload,
// it is the offset of the last message that was read.
type Commit struct {
	Partition string `json:"partition"`
	Offset    int64  `json:"offset"`
}

// Config holds a queue's settings. The zero value retains all messages forever.
type Config struct {
	Partitions int `json:"partitions,omitempty"` // the partition count that senders pass to PartitionOf
	// RetainBytes is the size of the log above which the oldest messages are dropped.
	RetainBytes int64 `json:"retain_bytes,omitempty"`
	RetainFor   int64 `json:"retain_for,omitempty"` // age in ns at which messages are dropped
}

// Request is a set of operations that are applied atomically.
type Request struct {
	ID string `json:"id,omitempty"` // optional idempotency key
	// Fingerprint is a hash of the request's content. A request that reuses an ID with a different
	// fingerprint is rejected.
	Fingerprint uint64   `json:"print,omitempty"`
	Sends       []Send   `json:"sends,omitempty"`
	Group       string   `json:"group,omitempty"` // the consumer group of Commits
	Commits     []Commit `json:"commits,omitempty"`
	// AllowRewind lets Commits decrease a committed offset. If it is false, a commit with a lower
	// offset is ignored.
	AllowRewind bool    `json:"back,omitempty"`
	Config      *Config `json:"config,omitempty"`
}

// Placement is the location of a Send's messages, which have consecutive offsets starting at Offset.
type Placement struct {
	Partition string `json:"partition"`
	Offset    int64  `json:"offset"`
	Messages  int    `json:"messages"`
}

// RejectionReason is the reason why a request was rejected, or "" if it was applied.
type RejectionReason string

// The reasons for rejecting a request.
const (
	IDReused          RejectionReason = "idempotency-key-reused"
	TooManyPartitions RejectionReason = "too-many-partitions"
	TooManyCommits    RejectionReason = "too-many-commits"
)

// Result is the outcome of a request.
type Result struct {
	Refused  RejectionReason `json:"refused,omitempty"`
	Replayed bool            `json:"replayed,omitempty"` // a request with this ID was applied earlier
	Placed   []Placement     `json:"placed,omitempty"`   // one per Send
}

// PartitionOf returns a key's partition, from 0 to n-1. It is the key's CRC-32 (IEEE) modulo n,
// which clients can compute in any language.
func PartitionOf(key []byte, n int) int { return int(crc32.ChecksumIEEE(key) % uint32(n)) }
