package check

import (
	"maps"
	"math"
	"slices"
	"time"

	"dongne/full/maelstrom/history"
)

// A Lag is how far a poll was behind in one key. The lag starts when any operation first shows that
// the polling process has an unread message, and ends when the poll is invoked.
type Lag struct {
	At      time.Duration // the time of the poll's invocation
	Process int
	Key     string
	By      time.Duration
}

// A Wait is the period between the acknowledgment of a message and the first poll that returned it.
type Wait struct {
	Key      string
	From, To time.Duration // To is the end of the run if no poll returned the message
}

// KafkaTimes returns the lags of all polls in a kafka run, in order of completion, and the waits of
// all acknowledged messages.
func KafkaTimes(run *history.Run) (lags []Lag, waits []Wait) {
	k := newKafkaRun(newOperations(run, Options{}), &rule{})
	k.forEachLag(func(l Lag) { lags = append(lags, l) })
	k.forEachMessage(func(m *kafkaMessage) {
		if !k.isAcked(m) {
			return
		}
		w := Wait{Key: m.log.key, From: k.Ops[m.sendDone].Time, To: run.Elapsed}
		if m.firstPoll >= 0 {
			w.To = k.Ops[m.firstPoll].Time
		}
		if w.From < w.To {
			waits = append(waits, w)
		}
	})
	return lags, waits
}

// forEachLag calls visit for each successful poll and each key that is assigned to its process.
func (k *kafkaRun) forEachLag(visit func(Lag)) {
	knownAt := map[*kafkaLog][]time.Duration{}
	nextOffsets := map[int]map[string]int64{} // by process and key
	polls := k.polls
	for i, op := range k.ClientOps() {
		if op.F == "assign" && op.Type == history.OK {
			nextOffsets[op.Process] = offsetsAfterAssign(nextOffsets[op.Process], op.Value)
		}
		if len(polls) == 0 || polls[0].done != i {
			continue
		}
		offsets, invokedAt := nextOffsets[op.Process], k.Ops[k.partner[i]].Time
		for _, batch := range polls[0].batches {
			for _, m := range batch.messages {
				if offsets != nil {
					offsets[batch.log.key] = max(offsets[batch.log.key], m.offset+1)
				}
			}
		}
		polls = polls[1:]
		for _, key := range slices.Sorted(maps.Keys(offsets)) {
			log := k.logFor(key)
			if knownAt[log] == nil {
				knownAt[log] = k.firstKnownTimes(log)
			}
			n, _ := slices.BinarySearch(log.offsets, offsets[key])
			lag := max(0, invokedAt-knownAt[log][n])
			visit(Lag{At: invokedAt, Process: op.Process, Key: key, By: lag})
		}
	}
}

// firstKnownTimes returns, for each index in log.offsets, the earliest time at which an operation
// reported that offset or a later one. An extra last element is math.MaxInt64, for a process that
// has read the whole log.
func (k *kafkaRun) firstKnownTimes(log *kafkaLog) []time.Duration {
	times := make([]time.Duration, len(log.offsets)+1)
	times[len(log.offsets)] = math.MaxInt64
	for i, offset := range slices.Backward(log.offsets) {
		times[i] = min(times[i+1], k.Ops[log.byOffset[offset][0].reportedBy].Time)
	}
	return times
}
