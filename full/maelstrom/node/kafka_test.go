package node

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/sharedlog"
	"dongne/full/maelstrom/rawjson"
)

// Every node can serve every log from any offset, and returns the committed offsets.
func TestKafkaSharesLogsAndCommittedOffsets(t *testing.T) {
	got := newTestCluster(t, kafkaSpec(), 1).runScript(
		`n0 {"type":"send","key":"9","msg":17}`,
		`n1 {"type":"send","key":"9","msg":{"a": [1, "x"]}}`,
		`n2 {"type":"send","key":"10","msg":null}`,
		`n2 {"type":"poll","offsets":{"9":0,"10":0,"11":5}}`,
		`n1 {"type":"poll","offsets":{"9":1,"10":1}}`,
		`n0 {"type":"poll","offsets":{}}`,
		`n0 {"type":"list_committed_offsets","keys":["9"]}`,
		`n0 {"type":"commit_offsets","offsets":{"9":1}}`,
		`n1 {"type":"commit_offsets","offsets":{"9":0}}`,
		`n1 restart`,
		`n1 {"type":"list_committed_offsets","keys":["9","10"]}`,
		`n1 {"type":"poll","offsets":{"9":0}}`,
	)
	want := []string{
		"0", "1", "0", // the offsets of the sends
		`{"10":[[0,null]],"9":[[0,17],[1,{"a":[1,"x"]}]]}`, `{"9":[[1,{"a":[1,"x"]}]]}`, "{}", // the polls
		"{}",       // no offset is committed yet
		"ok", "ok", // the commits
		`{"9":1}`, // the lower commit had no effect
		`{"9":[[0,17],[1,{"a":[1,"x"]}]]}`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("replies mismatch (-want +got):\n%s", diff)
	}
}

func TestKafkaRejectsMalformedRequests(t *testing.T) {
	const malformed, unsupported = "error 12", "error 10"
	for request, want := range map[string]string{
		`{"type":"send","msg":1}`:                    malformed,
		`{"type":"send","key":"9"}`:                  malformed,
		`{"type":"send","key":9,"msg":1}`:            malformed,
		`{"type":"poll","key":""}`:                   malformed,
		`{"type":"poll","offsets":{"9":-1}}`:         malformed,
		`{"type":"commit_offsets","offsets":[1]}`:    malformed,
		`{"type":"list_committed_offsets","key":""}`: malformed,
		`{"type":"subscribe","key":""}`:              unsupported,
	} {
		if got := newTestCluster(t, kafkaSpec(), 1).runScript("n0 " + request); got[0] != want {
			t.Errorf("the reply to %s is %q, want %s", request, got, want)
		}
	}
}

// A poll returns at most maxKafkaPollBytes, and the next poll continues from there.
func TestKafkaPollIsBounded(t *testing.T) {
	const messages = 400
	m, long := NewKafka(), json.RawMessage(`"`+strings.Repeat("x", 1<<10)+`"`)
	for i := range int64(messages) {
		at := sharedlog.Position{Slot: uint64(i + 1), Time: i + 1}
		p := m.Prepare(at, []KafkaRequest{{ID: CallID{"c1", i}, Kind: "send", Key: "9", Message: long}})
		b := &sharedlog.Batch{Slot: at.Slot, Time: at.Time, Commands: []sharedlog.Command{{Data: p[0].Commands[0]}}}
		b.Encode()
		m.Apply(b)
	}
	seen, polls := int64(0), 0
	for ; seen < messages && polls < 10; polls++ {
		for _, message := range m.Poll(map[string]int64{"9": seen})["9"] {
			if rawjson.Unmarshal[int64](message[0]) != seen {
				t.Fatalf("Poll() returned the offset %s, want %d", message[0], seen)
			}
			seen++
		}
	}
	if polls != 2 {
		t.Errorf("got %d messages of 1 KiB in %d polls, want 2 polls", seen, polls)
	}
}
