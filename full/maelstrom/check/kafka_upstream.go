package check

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

// An anomaly is an error that Jepsen's checker also reports. It lists the entries involved, which
// belong to one key, and the indexes of the relevant completions.
type anomaly struct {
	entries []kafkaEntry
	ops     []int
}

func (k *kafkaRun) addAnomaly(kind string, entries []kafkaEntry, ops ...int) {
	k.anomalies[kind] = append(k.anomalies[kind], anomaly{entries, ops})
}

// upstream returns the result of Jepsen's checker. That checker also looks for dependency cycles.
// Each of our operations sends only one message, so the only possible cycle is a poll that returns
// a message before the message is sent. checkPhantoms has already recorded any such cycle.
func (k *kafkaRun) upstream() upstreamResult {
	if problem := k.upstreamException(); problem != "" {
		return upstreamResult{Unknown, edn.Of("error", problem)}
	}
	types, details := edn.Vector{}, edn.Map{}
	if k.hasEmptyGraph() {
		k.addAnomaly("empty-transaction-graph", nil)
	}
	for _, kind := range slices.Sorted(maps.Keys(k.anomalies)) {
		types = append(types, edn.Keyword(kind))
		details = details.With(kind, k.anomalyDetails(kind))
	}
	return upstreamResult{verdictOf(len(types) == 0), append(edn.Of(
		"worst-realtime-lag", k.worstLagEDN(),
		"bad-error-types", types,
		"error-types", types,
		"info-txn-causes", k.infoCauses(),
	), details...)}
}

// anomalyDetails returns the entry in upstream's results for one type of anomaly.
func (k *kafkaRun) anomalyDetails(kind string) any {
	switch kind {
	case "empty-transaction-graph":
		return true
	case "unseen":
		return k.unseenEDN()
	}
	maxExamples, errs := 8, edn.Vector{}
	if kind == "duplicate" || kind == "inconsistent-offsets" {
		maxExamples = 32
	}
	for _, found := range k.anomalies[kind][:min(len(k.anomalies[kind]), maxExamples)] {
		errs = append(errs, k.anomalyEDN(kind, found))
	}
	return edn.Of("count", len(k.anomalies[kind]), "errs", errs)
}

// anomalyEDN returns one anomaly with the fields that upstream uses for its type.
func (k *kafkaRun) anomalyEDN(kind string, found anomaly) edn.Map {
	first, last := found.entries[0], found.entries[len(found.entries)-1]
	ops := vector(found.ops, func(i int) any { return k.Ops[i].EDN() })
	value := func(p kafkaEntry) any { return edn.Raw(p.value) }
	switch kind {
	case "inconsistent-offsets":
		index, _ := slices.BinarySearch(first.log.offsets, first.offset)
		return edn.Of("key", first.log.key, "offset", first.offset, "index", index,
			"values", vector(found.entries, value))
	case "duplicate":
		return edn.Of("key", first.log.key, "value", value(first), "count", len(found.entries),
			"offsets", vector(found.entries, func(p kafkaEntry) any { return p.offset }))
	case "G1a", "G1c-realtime":
		return edn.Of("key", first.log.key, "value", value(first), "writer", ops[0], "reader", ops[1])
	case "lost-write":
		return edn.Of("key", first.log.key, "value", value(first), "index", first.firstIndex(),
			"max-read-index", last.firstIndex(), "writer", ops[0], "max-read", ops[1])
	}
	// Appending to nil keeps an empty list nil, so that results.json shows null.
	skipped := append(edn.Vector(nil), vector(first.entriesUntil(last), value)...)
	return edn.Of("key", first.log.key, "values", vector(found.entries, value), "delta", last.index-first.index,
		"skipped", skipped, "ops", ops)
}

// upstreamException returns the exception that would abort upstream's analysis, or "" if there is
// none.
func (k *kafkaRun) upstreamException() string {
	for _, log := range k.sortedLogs() {
		anyPolled := false
		for _, m := range log.messages {
			anyPolled = anyPolled || m.firstPoll >= 0
			if m.firstPoll >= 0 && m.sendDone < 0 {
				return fmt.Sprintf("no-writer-of-value: %s in key %s", truncate(m.value), log.key)
			}
		}
		if log.polled && !anyPolled {
			return fmt.Sprintf("index out of bounds: polls returned key %s, but never a message in it",
				log.key)
		}
	}
	return ""
}

// hasEmptyGraph reports whether upstream's dependency graph has no edges. That is the case if no
// send or poll was invoked after another had succeeded, and no poll returned a message.
func (k *kafkaRun) hasEmptyGraph() bool {
	firstOK := math.MaxInt // the index of the first ok completion
	hasOps := false
	for i, op := range k.ClientOps() {
		hasOps = true
		if op.F != "send" && op.F != "poll" || op.Type != history.OK && op.Type != history.Info {
			continue
		}
		if k.partner[i] > firstOK {
			return false
		}
		if op.Type == history.OK {
			firstOK = min(firstOK, i)
		}
	}
	return hasOps && !slices.ContainsFunc(k.polls, func(p kafkaPoll) bool {
		return slices.ContainsFunc(p.batches, func(s kafkaBatch) bool { return len(s.messages) > 0 })
	})
}

// infoCauses returns the distinct errors of the sends and polls with an unknown outcome.
func (k *kafkaRun) infoCauses() edn.Vector {
	causes, seen := edn.Vector{}, map[history.Error]bool{}
	for _, op := range k.Ops {
		if (op.F == "send" || op.F == "poll") && op.Type == history.Info && !seen[op.Error] {
			seen[op.Error] = true
			causes = append(causes, op.Error.EDN())
		}
	}
	return causes
}

const maxUnseenListed = 32 // messages per key in upstream's results

// unseenEDN lists the acknowledged messages that no poll returned, in upstream's format.
func (k *kafkaRun) unseenEDN() edn.Map {
	counts, messages := edn.Map{}, edn.Map{}
	for _, log := range k.sortedLogs() {
		count, listed := 0, edn.Vector{}
		for _, m := range log.messages {
			if m.firstPoll >= 0 || !k.isAcked(m) {
				continue
			}
			count++
			if count <= maxUnseenListed {
				listed = append(listed, edn.Raw(m.value))
			}
		}
		if count > 0 {
			counts = append(counts, edn.Pair{Key: log.key, Value: count})
			messages = append(messages, edn.Pair{Key: log.key, Value: listed})
		}
	}
	return edn.Of("time", int64(k.Ops[k.lastOK].Time), "unseen", counts, "messages", messages)
}

// worstLagEDN returns the largest lag of any poll, in upstream's format.
func (k *kafkaRun) worstLagEDN() edn.Map {
	worst := Lag{}
	k.forEachLag(func(l Lag) {
		if l.By > worst.By {
			worst = l
		}
	})
	fields := edn.Of("time", worst.At.Seconds())
	if worst.By > 0 {
		fields = fields.With("process", worst.Process).With("key", worst.Key)
	}
	return fields.With("lag", worst.By.Seconds())
}

// offsetsAfterAssign returns the next offset to read for each key in the value of an assign
// operation. Keys that were already assigned keep their offset, and new keys start at 0.
func offsetsAfterAssign(previous map[string]int64, value json.RawMessage) map[string]int64 {
	var keys []string
	json.Unmarshal(value, &keys) // the harness generated the value
	next := map[string]int64{}
	for _, key := range keys {
		next[key] = previous[key]
	}
	return next
}
