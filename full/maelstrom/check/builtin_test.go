package check

import (
	"encoding/base64"
	"fmt"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/maelstrom/history"
)

func TestCausalOrderRule(t *testing.T) {
	// In these runs, 1 is a cause of 2 if n2 has read 1 before it broadcasts 2.
	broadcasts := func(readOfN2, readOfN3 string) *history.Run {
		return parseScript("broadcast", fmt.Sprintf(`
			n1 broadcast 1
			n2 read %s
			n2 broadcast 2
			n3 read %s
			final
			n1 read [1,2]
			n2 read [1,2]
			n3 read [1,2]`, readOfN2, readOfN3))
	}
	causal := Options{Causal: true}
	wantVerdict(t, broadcasts("[1]", "[2]"), causal, False, "n3 returned 2 without 1")
	wantVerdict(t, broadcasts("[1]", "[2]"), Options{}, True, "")
	wantVerdict(t, broadcasts("[1]", "[2,1]"), causal, True, "")
	wantVerdict(t, broadcasts("[]", "[2]"), causal, True, "") // 1 is not a cause of 2
}

func TestLoggedOnceRule(t *testing.T) {
	const unchained = 9 // the ID of a writer that omits the hash of the previous slot
	// A write is an attempt to write the same command to the next slot. It has the ID of the
	// writer, and the type of the store's reply.
	type write struct {
		writer byte
		reply  string
	}
	runWith := func(writes ...write) *history.Run {
		run := parseScript("g-counter", "n1 add 1\nfinal\nn1 read 1")
		var previous sharedlog.Hash
		for i, w := range writes {
			batch := sharedlog.Batch{Slot: uint64(i + 1), Writer: sharedlog.Writer{w.writer},
				Commands: []sharedlog.Command{{Data: []byte("add")}}}
			if w.writer != unchained {
				batch.Prev = previous
			}
			if w.reply == "cas_ok" {
				previous = sharedlog.Sum(batch.Encode())
			}
			value := base64.StdEncoding.EncodeToString(batch.Encode())
			request := fmt.Appendf(nil, `{"type":"cas","msg_id":%d,"to":%q}`, i, value)
			reply := fmt.Appendf(nil, `{"type":%q,"in_reply_to":%d}`, w.reply, i)
			run.Journal.Events = append(run.Journal.Events,
				history.Event{Src: "n1", Dest: "seq-kv", Body: request},
				history.Event{Src: "seq-kv", Dest: "n1", Body: reply})
		}
		return run
	}
	options := Options{LoggedOnce: true}
	wantVerdict(t, runWith(write{1, "cas_ok"}, write{1, "cas_ok"}), options, False, "n1 wrote add to slots 1 and 2")
	wantVerdict(t, runWith(write{1, "cas_ok"}, write{2, "cas_ok"}), options, True, "")
	wantVerdict(t, runWith(write{1, "error"}, write{1, "cas_ok"}), options, True, "")
	wantVerdict(t, runWith(write{1, "cas_ok"}, write{unchained, "cas_ok"}), options, False, "slot 2 lacks the hash")
	wantVerdict(t, runWith(), options, Unknown, "command was written")
}
