package main

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// A kafka checks append-only logs, one for each key. The invariant is that each message has one
// offset, and that a consumer gets all messages in that order. A node may leave offsets unused, so a
// gap in a poll is wrong only if some reply, even a later one, puts a message there:
//
//	c0 -> n0  send 10002
//	c1 -> n1  poll from 0
//	n1 -> c1  poll_ok [0,10001] [2,10003]    offset 1 may be unused
//	n0 -> c0  send_ok offset 1               INVALID, because c1 has missed 10002 for good
type kafka struct {
	*harness
	logs          map[string]*kafkaLog // by key
	sends         int
	listedACommit bool // whether any reply has had a committed offset above 0
}

// A kafkaLog is what the clients know about one key.
type kafkaLog struct {
	key       string
	outcomes  map[int]outcome // by message
	entries   []logEntry      // from all replies
	gaps      []gap
	committed int         // the highest offset that a client has tried to commit
	nextSend  map[int]int // by client: the lowest offset that its next message may get
	nextPoll  map[int]int // by client: the offset of its next poll
}

// A logEntry is a message with the offset that a node has reported for it.
type logEntry struct {
	offset, message int
	node, replyType string
	exchange        pattern // for that reply and its request
}

func (e logEntry) String() string {
	return fmt.Sprintf("%s's %s has %d at the offset %d", e.node, e.replyType, e.message, e.offset)
}

// traceEntries adds the send of each entry's message, and the request that reported its offset.
func (f *failure) traceEntries(entries ...logEntry) *failure {
	for _, e := range entries {
		f.show(handling(e.node, e.exchange)...).traceSend(e.node, e.message)
	}
	return f
}

// A gap has the offsets that a poll passed over, from an offset up to the entry that it returned.
type gap struct {
	from int
	next logEntry
}

func newKafka(h *harness) workload { return &kafka{harness: h, logs: map[string]*kafkaLog{}} }

func (k *kafka) setup(string) {}

func (k *kafka) step(client int, node string) {
	k.send(client, node, k.pickLog())
	k.consume(client, node, k.pickLog(), k.pickLog())
}

func (k *kafka) pickLog() *kafkaLog {
	key := strconv.Itoa(pickKey(k.sends)) // Many nodes rely on the numbers of Maelstrom's keys.
	if k.logs[key] == nil {
		k.logs[key] = &kafkaLog{
			key:      key,
			outcomes: map[int]outcome{},
			nextSend: map[int]int{},
			nextPoll: map[int]int{},
		}
	}
	return k.logs[key]
}

func (k *kafka) send(client int, node string, log *kafkaLog) {
	message := firstValue + k.sends
	k.sends++
	log.outcomes[message] = open // Other clients can poll it before this one gets its reply.
	reply, result := k.call(client, node, object{"type": "send", "key": log.key, "msg": message})
	log.outcomes[message] = result
	var offset int
	if result == acknowledged && k.decode(node, reply, "offset", &offset) {
		k.addEntry(log, logEntry{offset, message, node, reply.kind(), k.exchange})
		if least := log.nextSend[client]; offset < least {
			f := invalid("A client's messages must get increasing offsets from 0 on, but %s gave %d the "+
				"offset %d of the key %q instead of at least %d.", node, message, offset, log.key, least)
			sends := messages(fmt.Sprint("c", client), node).with(`"key":` + encode(log.key))
			k.stop(f.traceSend(node, message).show(k.exchange, sends))
		}
		log.nextSend[client] = offset + 1
	}
	k.checkLog(log)
}

// consume polls logs, and commits the offsets that it gets. In a log that is new to the client, it
// starts at the committed offset.
func (k *kafka) consume(client int, node string, logs ...*kafkaLog) {
	positions := map[string]int{}
	for _, log := range logs {
		if _, exists := log.nextPoll[client]; !exists {
			log.nextPoll[client] = k.listCommit(k.call, client, node, log)
		}
		positions[log.key] = log.nextPoll[client]
	}
	polled := k.poll(k.call, client, node, positions)
	for key, offset := range polled {
		log := k.logs[key]
		log.nextPoll[client] = offset + 1
		log.committed = max(log.committed, offset)
	}
	if len(polled) > 0 {
		k.call(client, node, object{"type": "commit_offsets", "offsets": polled})
		k.operations-- // In Maelstrom, a poll and its commit are one operation.
	}
}

// poll checks a node's messages from the given offsets on. It returns the last offset of each key
// that has any.
func (k *kafka) poll(send sender, client int, node string, from map[string]int) map[string]int {
	reply, result := send(client, node, object{"type": "poll", "offsets": from})
	var pairs map[string][][2]int
	if result != acknowledged || !k.decode(node, reply, "msgs", &pairs) {
		return nil
	}
	polled := map[string]int{}
	for key, next := range from {
		log := k.logs[key]
		for _, pair := range pairs[key] {
			e := logEntry{pair[0], pair[1], node, reply.kind(), k.exchange}
			if e.offset < next {
				f := invalid("A poll must return each offset once and in order, but %s returned "+
					"%.100s for the key %q from the offset %d.", node, encode(pairs[key]), key, from[key])
				k.stop(f.show(k.exchange))
			}
			if e.offset > next {
				log.gaps = append(log.gaps, gap{next, e})
			}
			k.addEntry(log, e)
			polled[key] = e.offset
			next = e.offset + 1
		}
		k.checkLog(log)
	}
	return polled
}

// addEntry records an entry, unless it repeats or contradicts an earlier one.
func (k *kafka) addEntry(log *kafkaLog, e logEntry) {
	i := slices.IndexFunc(log.entries, func(old logEntry) bool {
		return old.offset == e.offset || old.message == e.message
	})
	if i < 0 {
		log.entries = append(log.entries, e)
		return
	}
	switch old := log.entries[i]; {
	case old.message != e.message:
		f := invalid("An offset must have one message, but for the key %q, %v, and %v.", log.key, old, e)
		k.traceOverwrite(f, erasing(old.message, e.message))
		k.stop(f.traceEntries(old, e))
	case old.offset != e.offset:
		f := invalid("A message must have one offset, but for the key %q, %v, and %v.", log.key, old, e)
		k.stop(f.traceEntries(old, e))
	}
}

// checkLog checks the rules that a later reply can show an earlier poll to have broken.
func (k *kafka) checkLog(log *kafkaLog) {
	for _, e := range log.entries {
		switch log.outcomes[e.message] {
		case "":
			f := invalid("A message must come from a client, but for the key %q, %v, and no client "+
				"had sent it there.", log.key, e)
			k.stop(f.traceEntries(e))
		case rejected:
			f := invalid("A definite error means that a request had no effect, but %s returned %d, "+
				"which was rejected.", e.node, e.message)
			k.stop(f.traceEntries(e))
		}
		for _, g := range log.gaps {
			if g.from <= e.offset && e.offset < g.next.offset {
				f := invalid("A poll must skip no message, but %s returned the offset %d of the key %q "+
					"when %d was next, and %v.", g.next.node, g.next.offset, log.key, g.from, e)
				k.stop(f.traceEntries(e, g.next).blame(g.next.exchange))
			}
		}
	}
}

// listCommit checks and returns a log's committed offset, or 0 if the node reports none. Maelstrom
// sets no deadline for a commit to appear, and lets a node report the next offset instead.
func (k *kafka) listCommit(send sender, client int, node string, log *kafkaLog) int {
	request := object{"type": "list_committed_offsets", "keys": []string{log.key}}
	reply, result := send(client, node, request)
	var offsets map[string]int
	if result != acknowledged || !k.decode(node, reply, "offsets", &offsets) {
		return 0
	}
	offset := max(offsets[log.key], 0)
	if offset > log.committed+1 {
		f := invalid("A committed offset must come from a client, but %s returned %d for the key %q, "+
			"and no client has committed more than %d.", node, offset, log.key, log.committed)
		k.stop(f.show(k.exchange))
	}
	k.listedACommit = k.listedACommit || offset > 0
	return offset
}

func (k *kafka) finish() {
	logs := slices.SortedFunc(maps.Values(k.logs), func(a, b *kafkaLog) int {
		return b.committed - a.committed
	})
	for _, node := range k.nodes {
		// A node may forward the poll, and Maelstrom's Go library reads no line of over 64 KiB.
		for some := range slices.Chunk(logs, 100) {
			k.awaitMessages(node, some)
		}
	}
	if len(logs) > 0 && logs[0].committed > 0 && !k.listedACommit {
		k.awaitCommit(k.nodes[0], logs[0])
	}
}

// awaitMessages polls logs from their start, until the node has returned every known entry.
func (k *kafka) awaitMessages(node string, logs []*kafkaLog) {
	positions := map[string]int{}
	k.eventually(func() (f *failure, progressed bool) {
		behind := map[string]int{}
		var key string // of the last log that is behind
		var missing logEntry
		for _, log := range logs {
			next := positions[log.key]
			i := slices.IndexFunc(log.entries, func(e logEntry) bool { return e.offset >= next })
			if i >= 0 {
				behind[log.key] = next
				key, missing = log.key, log.entries[i]
			}
		}
		if len(behind) == 0 {
			return nil, false
		}
		polled := k.poll(k.retry, 0, node, behind)
		for key, offset := range polled {
			positions[key] = offset + 1
		}
		f = invalid("Polls on every node must return every message, but %s returns none for the "+
			"key %q from the offset %d, although %v.", node, key, behind[key], missing)
		k.traceOverwrite(f, erasing(missing.message))
		f.traceEntries(missing).traceDelivery(node, missing.message)
		return f.show(handling(node, k.exchange)...), len(polled) > 0
	})
}

// awaitCommit repeats a commit, and waits until the same node reports an offset for that key.
func (k *kafka) awaitCommit(node string, log *kafkaLog) {
	k.retry(0, node, object{"type": "commit_offsets", "offsets": object{log.key: log.committed}})
	k.eventually(func() (f *failure, progressed bool) {
		if k.listCommit(k.retry, 0, node, log) > 0 {
			return nil, false
		}
		f = invalid("A node must keep committed offsets, but %s acknowledged %d for the key %q, and no "+
			"node has ever listed one above 0.", node, log.committed, log.key)
		requests := messages(anyClient, node)
		return f.show(requests.with("commit_offsets"), requests, messages(node, anyClient)), false
	})
}
