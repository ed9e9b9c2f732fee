package check

import (
	"maps"
	"math"
	"slices"
	"time"

	"dongne/maelstrom/history"
)

// A Lag says by how much a poll lagged behind in a key: how long before it began there was known to be something behind the
// last message that its process had been shown.
type Lag struct {
	At      time.Duration // when the poll began
	Process int
	Key     string
	By      time.Duration
}

// A Wait is the time in which a message was acknowledged, and no poll had shown it.
type Wait struct {
	Key      string
	From, To time.Duration // To: the end of the run if none ever did
}

// KafkaTimes returns for how long messages waited in the logs of a run of kafka, and every poll's lags, in the order of the
// polls' ends.
func KafkaTimes(run *history.Run) (lags []Lag, waits []Wait) {
	k := newKafkaRun(newOperations(run, Options{}), &rule{})
	k.forEachLag(func(l Lag) { lags = append(lags, l) })
	k.forEachMessage(func(m *kafkaMessage) {
		if !k.isAcked(m) {
			return
		}
		w := Wait{m.log.key, k.Ops[m.sendDone].Time, run.Elapsed}
		if m.firstPoll >= 0 {
			w.To = k.Ops[m.firstPoll].Time
		}
		if w.From < w.To {
			waits = append(waits, w)
		}
	})
	return lags, waits
}

func (k *kafkaRun) forEachLag(visit func(Lag)) {
	knownAt := map[*kafkaLog][]time.Duration{}
	nextOffsets, polls := map[int]map[string]int64{}, k.polls // offsets, by process and key
	for i, op := range k.ClientOps() {
		if op.F == "assign" && op.Type == history.OK {
			nextOffsets[op.Process] = offsetsAfterAssign(nextOffsets[op.Process], op.Value)
		}
		if len(polls) == 0 || polls[0].done != i {
			continue
		}
		offsets, invokedAt := nextOffsets[op.Process], k.Ops[k.partner[i]].Time
		for _, s := range polls[0].batches {
			for _, m := range s.messages {
				if offsets != nil {
					offsets[s.log.key] = max(offsets[s.log.key], m.offset+1)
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
			visit(Lag{invokedAt, op.Process, key, max(0, invokedAt-knownAt[log][n])})
		}
	}
}

// firstKnownTimes returns from when on it was known that the log reaches up to each of its offsets, and at last one that is never.
func (k *kafkaRun) firstKnownTimes(log *kafkaLog) []time.Duration {
	times := make([]time.Duration, len(log.offsets)+1)
	times[len(log.offsets)] = math.MaxInt64
	for i, offset := range slices.Backward(log.offsets) {
		times[i] = min(times[i+1], k.Ops[log.byOffset[offset][0].reportedBy].Time)
	}
	return times
}
