package check

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"dongne/full/maelstrom/history"
)

// hasAmbiguousOffset reports whether the message lacks a unique offset, or shares its offset with
// another message.
func (m *kafkaMessage) hasAmbiguousOffset() bool {
	return len(m.entries) != 1 || len(m.log.byOffset[m.entries[0].offset]) > 1
}

// describe names the operation that completed at index i, for example "n1's poll at 3 s".
func (k *kafkaRun) describe(i int) string {
	return fmt.Sprintf("%s's %s at %s", k.node(i), k.Ops[i].F, k.at(i))
}

// describeEvidence describes the operation that reported a message's offset. The sentence uses
// messageText to refer to the message.
func (k *kafkaRun) describeEvidence(entry kafkaEntry, messageText string) string {
	if k.Ops[entry.reportedBy].F == "send" {
		return fmt.Sprintf("%s acknowledged %s at %s", k.node(entry.reportedBy), messageText, k.at(entry.reportedBy))
	}
	return fmt.Sprintf("%s returned %s in a poll at %s",
		k.node(entry.reportedBy), messageText, k.at(entry.reportedBy))
}

func (entry kafkaEntry) String() string {
	return fmt.Sprintf("message %s (offset %d of key %s)", truncate(entry.value), entry.offset, entry.log.key)
}

// checkConflicts finds offsets with several messages.
func (k *kafkaRun) checkConflicts(violations *rule) {
	for _, log := range k.sortedLogs() {
		for _, offset := range log.offsets {
			if entries := log.byOffset[offset]; len(entries) > 1 {
				a, b := truncate(entries[0].value), truncate(entries[1].value)
				violations.record("",
					"offset %d of key %s holds two different messages: %s and %s. %s, and %s",
					offset, log.key, a, b, k.describeEvidence(entries[0], a),
					k.describeEvidence(entries[1], b))
				k.addAnomaly("inconsistent-offsets", entries)
			}
		}
	}
}

// checkDuplicates finds messages at several offsets.
func (k *kafkaRun) checkDuplicates(violations *rule) {
	k.forEachMessage(func(m *kafkaMessage) {
		if len(m.entries) > 1 {
			a, b := m.entries[0], m.entries[1]
			violations.record("", "message %s is stored %d times in key %s: %s, and %s",
				truncate(m.value), len(m.entries), m.log.key,
				k.describeEvidence(a, fmt.Sprint("it with offset ", a.offset)),
				k.describeEvidence(b, fmt.Sprint("it with offset ", b.offset)))
			k.addAnomaly("duplicate", m.entries)
		}
	})
}

func (k *kafkaRun) forEachMessage(visit func(*kafkaMessage)) {
	for _, log := range k.sortedLogs() {
		for _, m := range log.messages {
			visit(m)
		}
	}
}

// checkPhantoms finds messages that a poll returned before any client had sent them. If the message
// was sent later, upstream reports a real-time dependency cycle (G1c-realtime). If it was never
// sent, upstream aborts its analysis.
func (k *kafkaRun) checkPhantoms(violations *rule) {
	k.forEachMessage(func(m *kafkaMessage) {
		if m.prematurePoll >= 0 {
			violations.record(k.node(m.prematurePoll), "%s returned %s, which no client had sent",
				k.describe(m.prematurePoll), m.entries[0])
			k.addAnomaly("G1c-realtime", m.entries, m.sendDone, m.prematurePoll)
		}
	})
}

// checkAbortedReads finds messages that a poll returned although their send had failed.
func (k *kafkaRun) checkAbortedReads(violations *rule) {
	k.forEachMessage(func(m *kafkaMessage) {
		if m.firstPoll >= 0 && k.sendOutcome(m) == history.Fail {
			violations.record(k.node(m.sendDone),
				"a rejected message was stored: %s returned %s, but its send %s",
				k.describe(m.firstPoll), m.entries[0], k.describeFailure(m.sendDone))
			k.addAnomaly("G1a", m.entries, m.sendDone, m.firstPoll)
		}
	})
}

// checkLost finds acknowledged messages that no poll returned. Such a message is lost if a poll
// returned a later message of its log, or if any final poll succeeded.
func (k *kafkaRun) checkLost(violations *rule) {
	hasFinalPoll := slices.ContainsFunc(k.polls, func(p kafkaPoll) bool { return k.Ops[p.done].Final })
	for _, log := range k.sortedLogs() {
		var lastPolled *kafkaMessage // the polled message with the highest offset
		for _, m := range log.messages {
			if m.firstPoll >= 0 && (lastPolled == nil || m.firstIndex() > lastPolled.firstIndex()) {
				lastPolled = m
			}
		}
		for _, m := range log.messages {
			if m.firstPoll >= 0 || !k.isAcked(m) {
				continue
			}
			evidence := ""
			skipped := lastPolled != nil && m.index <= lastPolled.firstIndex()
			if skipped {
				evidence = fmt.Sprintf(", although %s returned the later offset %d",
					k.describe(lastPolled.firstPoll), lastPolled.entries[0].offset)
				k.addAnomaly("lost-write", []kafkaEntry{m.entries[0], lastPolled.entries[0]},
					m.sendDone, lastPolled.firstPoll)
			}
			if skipped || hasFinalPoll {
				violations.record(k.node(m.sendDone), "a message was lost: %s acknowledged %s at %s, "+
					"but no poll ever returned it%s",
					k.node(m.sendDone), m.entries[0], k.at(m.sendDone), evidence)
			}
			k.addAnomaly("unseen", m.entries)
		}
	}
	if _, polled := k.countMessages(); polled == 0 && len(k.polls) > 1 {
		violations.summarize("all %d polls were empty, although messages had been acknowledged", len(k.polls))
	}
}

// firstIndex returns the index in log.offsets of the message's lowest offset.
func (m *kafkaMessage) firstIndex() int {
	index, _ := slices.BinarySearch(m.log.offsets, m.entries[0].offset)
	return index
}

// checkFinalPolls finds messages that other polls returned but that a node's final polls lack.
// Upstream does not detect this, because it combines the polls of all nodes.
func (k *kafkaRun) checkFinalPolls(violations *rule) {
	polledByNode := map[string]map[*kafkaMessage]bool{}
	for _, poll := range k.polls {
		if !k.Ops[poll.done].Final {
			continue
		}
		node := k.node(poll.done)
		if polledByNode[node] == nil {
			polledByNode[node] = map[*kafkaMessage]bool{}
		}
		for _, batch := range poll.batches {
			for _, m := range batch.messages {
				polledByNode[node][m.kafkaMessage] = true
			}
		}
	}
	for _, node := range k.Nodes {
		if polledByNode[node] == nil {
			continue
		}
		var missing []string
		k.forEachMessage(func(m *kafkaMessage) {
			// A final poll must return a message if a poll returned it before the final phase. The
			// same holds if the message was acknowledged before the final phase and some poll
			// returned it at any time.
			required := m.firstPoll >= 0 &&
				(m.firstPoll < k.finalStart || k.isAcked(m) && m.sendDone < k.finalStart)
			if required && !polledByNode[node][m] {
				missing = append(missing, m.entries[0].String())
			}
		})
		if len(missing) > 0 {
			violations.record(node,
				"%s's final polls are incomplete: they are missing %s, which other polls returned",
				node, joinAnd(missing))
		}
	}
}

// positions records, for each process and log, the last entry that the process has sent or received
// since the log was assigned to it.
type positions map[int]map[*kafkaLog]kafkaEntry

// advance sets the position of a process to entry, and returns its previous position in that log,
// if any.
func (pos positions) advance(process int, entry kafkaEntry) (previous kafkaEntry, ok bool) {
	if pos[process] == nil {
		pos[process] = map[*kafkaLog]kafkaEntry{}
	}
	previous, ok = pos[process][entry.log]
	pos[process][entry.log] = entry
	return previous, ok
}

// assign handles an assign operation, which lists the keys that a process reads from now on. It
// forgets the process's positions in all other logs.
func (pos positions) assign(op *history.Op) {
	var keys []string
	json.Unmarshal(op.Value, &keys) // the harness generated the value
	maps.DeleteFunc(pos[op.Process], func(log *kafkaLog, _ kafkaEntry) bool {
		return !slices.Contains(keys, log.key)
	})
}

// checkPollOrder finds places where a client's polls go backward or skip messages, within one poll
// or between two consecutive polls.
func (k *kafkaRun) checkPollOrder(nonmonotonic, skipped *rule) {
	lastRead, polls := positions{}, k.polls
	for i, op := range k.ClientOps() {
		if op.F == "assign" && op.Type == history.OK {
			lastRead.assign(op)
		}
		if len(polls) == 0 || polls[0].done != i {
			continue
		}
		for _, batch := range polls[0].batches {
			for n, entry := range batch.messages {
				previous, ok := lastRead.advance(op.Process, entry)
				switch {
				case ok && entry.index <= previous.index:
					k.recordBadStep("nonmonotonic-poll", previous, entry, n > 0, nonmonotonic,
						"repeated or reordered messages")
				case ok && entry.index > previous.index+1:
					k.recordBadStep("poll-skip", previous, entry, n > 0, skipped,
						"skipped message "+truncate(previous.entriesUntil(entry)[0].value))
				}
			}
		}
		polls = polls[1:]
	}
}

// entriesUntil returns the entries of the log that lie strictly between entry and next.
func (entry kafkaEntry) entriesUntil(next kafkaEntry) (entries []kafkaEntry) {
	if next.index > entry.index {
		for _, offset := range entry.log.offsets[entry.index+1 : next.index] {
			entries = append(entries, entry.log.byOffset[offset][0])
		}
	}
	return entries
}

// recordBadStep records that a client received the entry current directly after the entry previous,
// although they are not consecutive in the log. If either offset is ambiguous, another of our rules
// reports the violation, so recordBadStep only records the anomaly for upstream's results.
func (k *kafkaRun) recordBadStep(
	kind string, previous, current kafkaEntry, samePoll bool, violations *rule, problem string,
) {
	when := fmt.Sprintf("in the polls at %s and %s", k.at(previous.reportedBy), k.at(current.reportedBy))
	ops := []int{previous.reportedBy, current.reportedBy}
	if samePoll {
		kind = "int-" + kind // Jepsen's prefix for an anomaly within one operation
		when = "in the poll at " + k.at(current.reportedBy)
		ops = ops[1:]
	}
	if !previous.hasAmbiguousOffset() && !current.hasAmbiguousOffset() {
		violations.record(k.node(current.reportedBy), "%s %s in key %s: %s, "+
			"the same client (process %d) received offset %d and then offset %d",
			k.node(current.reportedBy), problem, previous.log.key, when,
			k.Ops[current.reportedBy].Process, previous.offset, current.offset)
	}
	k.addAnomaly(kind, []kafkaEntry{previous, current}, ops...)
}

// checkSendOrder finds messages of one client whose offsets are not in the order in which it sent
// them.
func (k *kafkaRun) checkSendOrder(violations *rule) {
	lastSent := positions{}
	for i, op := range k.ClientOps() {
		if op.F == "assign" && op.Type == history.OK {
			lastSent.assign(op) // upstream does this too, although assignments do not affect sends
		}
		m := k.bySendDone[i]
		if m == nil || m.index < 0 || op.Type != history.OK && op.Type != history.Info {
			continue
		}
		current := m.entries[len(m.entries)-1]
		current.reportedBy = i
		previous, ok := lastSent.advance(op.Process, current)
		if !ok || previous.index < current.index {
			continue
		}
		if !previous.hasAmbiguousOffset() && !current.hasAmbiguousOffset() {
			violations.record("", "key %s stores a client's messages out of order: process %d sent %s at %s "+
				"and then %s at %s, but they got offsets %d and %d",
				previous.log.key, op.Process, truncate(previous.value), k.at(previous.reportedBy),
				truncate(current.value), k.at(i), previous.offset, current.offset)
		}
		k.addAnomaly("nonmonotonic-send", []kafkaEntry{previous, current}, previous.reportedBy, i)
	}
}
