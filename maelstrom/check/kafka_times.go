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
	k.lags(func(l Lag) { lags = append(lags, l) })
	k.each(func(m *kafkaMessage) {
		if !k.acked(m) {
			return
		}
		w := Wait{m.log.key, k.Ops[m.done].Time, run.Elapsed}
		if m.seen >= 0 {
			w.To = k.Ops[m.seen].Time
		}
		if w.From < w.To {
			waits = append(waits, w)
		}
	})
	return lags, waits
}

func (k *kafkaRun) lags(tell func(Lag)) {
	since := map[*kafkaLog][]time.Duration{}
	next, polls := map[int]map[string]int64{}, k.polls // offsets, by process and key
	for i, op := range k.ClientOps() {
		if op.F == "assign" && op.Type == history.OK {
			next[op.Process] = assigned(next[op.Process], op.Value)
		}
		if len(polls) == 0 || polls[0].done != i {
			continue
		}
		at, began := next[op.Process], k.Ops[k.other[i]].Time
		for _, s := range polls[0].shown {
			for _, m := range s.messages {
				if at != nil {
					at[s.log.key] = max(at[s.log.key], m.offset+1)
				}
			}
		}
		polls = polls[1:]
		for _, key := range slices.Sorted(maps.Keys(at)) {
			log := k.log(key)
			if since[log] == nil {
				since[log] = k.since(log)
			}
			n, _ := slices.BinarySearch(log.offsets, at[key])
			tell(Lag{began, op.Process, key, max(0, began-since[log][n])})
		}
	}
}

// since returns from when on it was known that the log reaches up to each of its offsets, and at last one that is never.
func (k *kafkaRun) since(log *kafkaLog) []time.Duration {
	since := make([]time.Duration, len(log.offsets)+1)
	since[len(log.offsets)] = math.MaxInt64
	for i, offset := range slices.Backward(log.offsets) {
		since[i] = min(since[i+1], k.Ops[log.places[offset][0].by].Time)
	}
	return since
}
