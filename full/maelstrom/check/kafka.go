package check

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"slices"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/workload"
)

// A kafkaRun holds the logs that a kafka history reveals.
//
// Successful sends and polls report the offset of a message in its key's log. Offsets may have
// gaps, so the checks use a message's index instead, which is its position among the occupied
// offsets. Clients never send the same message twice.
type kafkaRun struct {
	*operations
	logs       map[string]*kafkaLog  // by key
	polls      []kafkaPoll           // the successful polls, in order of completion
	bySendDone map[int]*kafkaMessage // by the index of the send's completion
	lastOK     int                   // the completion of the last successful send or poll, or -1
	finalStart int                   // the first invocation of the final phase, or math.MaxInt
	anomalies  map[string][]anomaly  // by upstream's name for the type of error
}

// A kafkaLog is the log of one key.
type kafkaLog struct {
	key      string
	polled   bool
	messages []*kafkaMessage          // in order of first appearance in the history
	byValue  map[string]*kafkaMessage // by canonical value
	byOffset map[int64][]kafkaEntry   // a correct log has one message per offset
	offsets  []int64                  // the sorted keys of byOffset
}

// A kafkaEntry is a message at an offset. reportedBy is the index of the completion that reported
// the offset.
type kafkaEntry struct {
	*kafkaMessage
	offset     int64
	reportedBy int
}

// A kafkaMessage is a message that was sent or polled. The fields sendInvoked, sendDone,
// prematurePoll and firstPoll are indexes in the history, or -1 if there is no such operation.
type kafkaMessage struct {
	log           *kafkaLog
	value         json.RawMessage
	sendInvoked   int
	sendDone      int
	entries       []kafkaEntry // sorted by offset; a correct log has exactly one
	index         int          // the index in log.offsets of its last entry, or -1
	prematurePoll int          // the completion of a poll that returned it before it was sent
	firstPoll     int          // the completion of the first poll that returned it
}

// A kafkaPoll is a successful poll.
type kafkaPoll struct {
	done    int
	batches []kafkaBatch // sorted by key
}

// A kafkaBatch holds the messages that one poll returned for one key.
type kafkaBatch struct {
	log      *kafkaLog
	messages []kafkaEntry // in the order of the reply
}

// checkKafka applies the rules of jepsen/tests/kafka.clj. Offsets and messages must correspond one
// to one, and no message may be lost, skipped, repeated, or stored after its send was rejected.
// checkKafka adds three rules of our own:
//   - Every node returns every message in the end.
//   - No node returns a message that was never sent.
//   - Nodes retain committed offsets.
func checkKafka(ops *operations, j *judge) upstreamResult {
	k := newKafkaRun(ops, j.newRule("operations"))
	k.checkConflicts(j.newRule("offsets", "conflict"))
	k.checkDuplicates(j.newRule("messages", "duplicate"))
	k.checkPhantoms(j.newRule("messages", "phantom"))
	k.checkAbortedReads(j.newRule("messages", "refused"))
	k.checkLost(j.newRule("messages", "lost"))
	k.checkFinalPolls(j.newRule("nodes", "missing-final"))
	k.checkPollOrder(j.newRule("polls", "back"), j.newRule("polls", "skipped"))
	k.checkSendOrder(j.newRule("messages", "misordered"))
	checkCommits(ops, j)
	k.attachLogDrawings(j)
	k.requireFinal(j, "poll", "final poll")
	k.requireEvidence(j)
	k.noteCrashes(j)
	return k.upstream()
}

func newKafkaRun(ops *operations, malformed *rule) *kafkaRun {
	k := &kafkaRun{
		operations: ops,
		logs:       map[string]*kafkaLog{},
		bySendDone: map[int]*kafkaMessage{},
		lastOK:     -1,
		finalStart: math.MaxInt,
		anomalies:  map[string][]anomaly{},
	}
	for i, op := range ops.ClientOps() {
		var err error
		switch {
		case op.F == "send" && (op.Type == history.Invoke || op.Type == history.OK):
			err = k.addSend(i)
		case op.F == "poll" && op.Type == history.OK:
			err = k.addPoll(i)
		}
		if err != nil {
			malformed.record(ops.node(i), "%s is malformed: %v", k.describe(i), err)
		}
		if op.Final {
			k.finalStart = min(k.finalStart, i)
		}
	}
	// All offsets are now known, so compute each message's index.
	for _, log := range k.logs {
		log.offsets = slices.Sorted(maps.Keys(log.byOffset))
		for _, m := range log.messages {
			slices.SortFunc(m.entries, func(a, b kafkaEntry) int { return cmp.Compare(a.offset, b.offset) })
			if n := len(m.entries); n > 0 {
				m.index, _ = slices.BinarySearch(log.offsets, m.entries[n-1].offset)
			}
		}
	}
	return k
}

func (k *kafkaRun) logFor(key string) *kafkaLog {
	log := k.logs[key]
	if log == nil {
		log = &kafkaLog{key: key, byValue: map[string]*kafkaMessage{}, byOffset: map[int64][]kafkaEntry{}}
		k.logs[key] = log
	}
	return log
}

// messageFor returns the message with the given value, and creates it if necessary.
func (l *kafkaLog) messageFor(value json.RawMessage) *kafkaMessage {
	canonical := edn.Canonical(value)
	m := l.byValue[canonical]
	if m == nil {
		m = &kafkaMessage{
			log:           l,
			value:         value,
			sendInvoked:   -1,
			sendDone:      -1,
			index:         -1,
			prematurePoll: -1,
			firstPoll:     -1,
		}
		l.byValue[canonical] = m
		l.messages = append(l.messages, m)
	}
	return m
}

// addEntry records that the operation that completed at index reportedBy found the message at the
// given offset.
func (m *kafkaMessage) addEntry(offset int64, reportedBy int) kafkaEntry {
	entry := kafkaEntry{m, offset, reportedBy}
	if slices.ContainsFunc(m.entries, func(known kafkaEntry) bool { return known.offset == offset }) {
		return entry
	}
	m.entries = append(m.entries, entry)
	m.log.byOffset[offset] = append(m.log.byOffset[offset], entry)
	return entry
}

// addSend records the invocation or the ok completion of a send at index i.
func (k *kafkaRun) addSend(i int) error {
	isCompletion := k.Ops[i].Type == history.OK
	key, stored, err := workload.ReadSend(k.Ops[i].Value, isCompletion)
	if err != nil {
		return err
	}
	m := k.logFor(key).messageFor(stored.Message)
	if isCompletion {
		m.addEntry(stored.Offset, i)
		k.lastOK = i
	} else {
		m.sendInvoked, m.sendDone = i, k.partner[i]
		k.bySendDone[m.sendDone] = m
	}
	return nil
}

// addPoll records the ok completion of a poll at index i.
func (k *kafkaRun) addPoll(i int) error {
	polled, err := workload.ReadPoll(k.Ops[i].Value)
	if err != nil {
		return err
	}
	poll := kafkaPoll{done: i}
	for _, key := range slices.Sorted(maps.Keys(polled)) {
		batch := kafkaBatch{log: k.logFor(key)}
		batch.log.polled = true
		for _, stored := range polled[key] {
			m := batch.log.messageFor(stored.Message)
			if m.sendInvoked < 0 && m.prematurePoll < 0 {
				m.prematurePoll = i
			}
			if m.firstPoll < 0 {
				m.firstPoll = i
			}
			batch.messages = append(batch.messages, m.addEntry(stored.Offset, i))
		}
		poll.batches = append(poll.batches, batch)
	}
	k.polls = append(k.polls, poll)
	k.lastOK = i
	return nil
}

// isAcked reports whether the message's send succeeded.
func (k *kafkaRun) isAcked(m *kafkaMessage) bool { return k.sendOutcome(m) == history.OK }

// sendOutcome returns the type of the send's completion, or history.Invoke if the message was never
// sent or the send never completed.
func (k *kafkaRun) sendOutcome(m *kafkaMessage) history.Type {
	if m.sendDone < 0 {
		return history.Invoke
	}
	return k.Ops[m.sendDone].Type
}

// sortedLogs returns the logs, sorted by key.
func (k *kafkaRun) sortedLogs() []*kafkaLog {
	return slices.SortedFunc(maps.Values(k.logs), func(a, b *kafkaLog) int {
		return cmp.Compare(a.key, b.key)
	})
}

// requireEvidence marks the run as untested if no message was acknowledged, or if none was polled.
func (k *kafkaRun) requireEvidence(j *judge) {
	acked, polled := k.countMessages()
	switch {
	case acked == 0:
		j.markUntested("no message was acknowledged")
	case polled == 0:
		j.markUntested("no poll returned a message")
	}
}

// noteCrashes adds a note if the workload crashed any of its clients on purpose. Each crash counts
// as an operation with an unknown outcome, which might otherwise look like a fault of the node.
func (k *kafkaRun) noteCrashes(j *judge) {
	crashes := 0
	for _, op := range k.ClientOps() {
		if op.F == "crash" && op.Type == history.Info {
			crashes++
		}
	}
	if crashes > 0 {
		j.note("the unknown outcomes include %s. This is expected: the kafka workload crashes its "+
			"own clients on purpose, so that new clients have to resume reading",
			units.Count(crashes, "client restart"))
	}
}

// countMessages returns how many messages were acknowledged, and how many were returned by a poll.
func (k *kafkaRun) countMessages() (acked, polled int) {
	k.forEachMessage(func(m *kafkaMessage) {
		if k.isAcked(m) {
			acked++
		}
		if m.firstPoll >= 0 {
			polled++
		}
	})
	return acked, polled
}
