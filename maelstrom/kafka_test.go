package main

import (
	"context"
	"slices"
	"testing"
)

// A fakeKafka has one set of logs for all nodes, and at most one flaw or permitted habit.
type fakeKafka struct {
	trait     string
	logs      map[string][][2]int
	committed map[string]int
}

func (k *fakeKafka) handle(h *harness, m message) object {
	offsets := field[map[string]int](m, "offsets")
	switch m.Body.kind() {
	case "send":
		return k.send(h, m)
	case "poll":
		found := map[string][][2]int{}
		for key, from := range offsets {
			found[key] = k.poll(h, m.Dest, key, from)
		}
		return object{"msgs": found}
	case "commit_offsets":
		for key, offset := range offsets {
			k.committed[key] = max(k.committed[key], offset)
		}
		return nil
	}
	key := field[[]string](m, "keys")[0]
	offset := k.committed[key]
	switch {
	case k.trait == "lists the next offset":
		offset++
	case k.trait == "lists too much":
		offset += 2
	case k.trait == "drops commits", k.trait == "lists commits late" && h.now < 2.5:
		offset = -1
	case k.trait == "lists no commit on n0" && m.Dest == "n0":
		offset = 0
	case k.trait == "cannot list a new key" && offset == 0:
		return errorReply(codeKeyMissing, "no such key")
	}
	return object{"offsets": object{key: offset}}
}

func (k *fakeKafka) send(h *harness, m message) object {
	key := field[string](m, "key")
	offset := len(k.logs[key])
	switch k.trait {
	case "leaves offsets unused":
		offset = 1000 + 7*offset
	case "reuses offsets":
		offset /= 2
	case "counts down":
		offset = 1000 - offset
	case "has negative offsets":
		offset -= 1000
	}
	k.logs[key] = append(k.logs[key], [2]int{offset, field[int](m, "msg")})
	switch k.trait {
	case "stores twice":
		k.logs[key] = append(k.logs[key], [2]int{offset + 1, field[int](m, "msg")})
	case "stores but rejects":
		h.sleep(0.05)
		return errorReply(codeAbort, "no")
	case "stores and crashes":
		if offset%2 == 1 {
			return errorReply(13, "crash")
		}
	case "acknowledges late":
		h.sleep(pick(0, 0.05))
	case "omits the offset":
		return nil
	}
	return object{"offset": offset}
}

func (k *fakeKafka) poll(h *harness, node, key string, from int) [][2]int {
	if k.trait == "repeats" {
		from--
	}
	found := slices.DeleteFunc(slices.Clone(k.logs[key]), func(e [2]int) bool {
		return e[0] < from || (k.trait == "skips" && e[0] == 2)
	})
	switch {
	case len(found) == 0, k.trait == "counts down", k.trait == "lags" && h.now < 2.5:
		return nil
	case k.trait == "returns one message":
		return found[:1]
	case k.trait == "reverses":
		slices.Reverse(found)
	case k.trait == "invents":
		found = append(found, [2]int{999, 7})
	case k.trait == "holds back on n4" && node == "n4":
		return found[:len(found)-1]
	}
	return found
}

func TestKafka(t *testing.T) {
	const request = ` send {"key":`
	for trait, want := range map[string][]string{
		"correct":               {valid, " commit_offsets_ok ", " list_committed_offsets_ok "},
		"leaves offsets unused": {valid},
		"returns one message":   {valid},
		"lags":                  {valid},
		"acknowledges late":     {valid},
		"stores and crashes":    {valid},
		"lists the next offset": {valid},
		"lists commits late":    {valid},
		"lists no commit on n0": {valid},
		"cannot list a new key": {valid},

		"omits the offset":     {`must have the field "offset"`, request},
		"reuses offsets":       {"INVALID: A"},
		"stores twice":         {"A message must have one offset", request, ` poll_ok {`},
		"stores but rejects":   {"which was rejected", request},
		"counts down":          {"must get increasing offsets", request},
		"invents":              {"A message must come from a client"},
		"repeats":              {"each offset once and in order", ` poll {`},
		"reverses":             {"INVALID: A poll must"},
		"skips":                {"A poll must skip no message", "at the offset 2.", ` send_ok {`, ` poll {`},
		"holds back on n4":     {"must return every message, but n4", request, ` poll {`},
		"has negative offsets": {"the offset -", "instead of at least 0"},
		"lists too much":       {"A committed offset must come from a client", ` list_committed_offsets {`},
		"drops commits":        {"A node must keep committed offsets", ` commit_offsets {`},
	} {
		t.Run(trait, func(t *testing.T) {
			k := &fakeKafka{trait, map[string][][2]int{}, map[string]int{}}
			wantVerdict(t, "-w kafka", k.handle, want...)
		})
	}
}

// The message 1 has the offset 0, and the message 2 is acknowledged after the polls.
func TestKafkaLaterReplyContradictsAPoll(t *testing.T) {
	for _, c := range []struct {
		poll   string
		offset int
		want   string
	}{
		{`[[0,1],[5,3]]`, 6, ""},
		{`[[0,1],[5,2]]`, 5, ""},
		{`[[0,1],[5,3]]`, 1, "offset 5 of the key \"0\" when 1 was next"},
		{`[[0,1],[5,3]]`, 4, "A poll must skip no message"},
		{`[[1,3]]`, 0, "A poll must skip no message"},
		{`[[0,1],[5,3]]`, 5, "An offset must have one message"},
		{`[[0,1],[5,2]]`, 6, "A message must have one offset"},
		{`[[0,1],[0,1]]`, 6, "each offset once"},
	} {
		h, w := newTestHarness(t, "-w kafka")
		k := w.(*kafka)
		log := &kafkaLog{key: "0", outcomes: map[int]outcome{1: acknowledged, 2: open, 3: open}}
		k.logs["0"] = log
		k.poll(replying("msgs", `{"0":`+c.poll+`}`), 0, "n0", map[string]int{"0": 0})
		if err := context.Cause(h.ctx); err == nil {
			k.addEntry(log, logEntry{offset: c.offset, message: 2})
			k.checkLog(log)
		}
		wantFailure(t, h, c, c.want)
	}
}

// No send follows a final poll, so the poll itself must check the log.
func TestKafkaLastPollIsChecked(t *testing.T) {
	h, w := newTestHarness(t, "-w kafka")
	k := w.(*kafka)
	k.logs["0"] = &kafkaLog{key: "0"}
	k.poll(replying("msgs", `{"0":[[0,7]]}`), 0, "n0", map[string]int{"0": 0})
	wantFailure(t, h, "a poll with the message 7", "A message must come from a client")
}
