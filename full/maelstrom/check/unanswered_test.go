package check

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
)

// In every workload, a request that never gets a reply is a violation, unless a fault or a finding
// explains it.
func TestUnansweredRequestIsInvalid(t *testing.T) {
	const timeout, finalReads = "n1 add 1\nn2 info add net-timeout 2\n", "\nfinal\nn1 read 1\nn2 read 1"
	neverReplied := []string{"n2 never replied to the add request sent at 0.01 s, although no fault had occurred."}
	late := history.Finding{
		Node: "n2", Kind: history.LateReply, Text: "n2 answered client c7, which had given up waiting.",
	}
	for _, c := range []struct {
		name, text string
		findings   []history.Finding
		want       []string
	}{
		{name: "no reply", text: timeout + "wait 10000" + finalReads, want: neverReplied},
		{name: "the run ended too early to know", text: timeout + finalReads, want: nil},
		{
			name:     "a late reply",
			text:     timeout + "wait 10000" + finalReads,
			findings: []history.Finding{late},
			want:     nil,
		},
		{
			name:     "one late reply for two timeouts",
			text:     timeout + timeout + "wait 10000\nfinal\nn1 read 2\nn2 read 2",
			findings: []history.Finding{late},
			want:     []string{"n2 never replied to the add request sent at 0.03 s, although no fault had occurred."},
		},
		{
			name:     "another node was late",
			text:     timeout + "wait 10000" + finalReads,
			findings: []history.Finding{{Node: "n1", Kind: history.LateReply}},
			want:     neverReplied,
		},
		{
			name:     "a legal finding is no excuse",
			text:     timeout + "wait 10000" + finalReads,
			findings: []history.Finding{{Node: "n2", Kind: history.ForwardedRequest}},
			want:     neverReplied,
		},
		{
			name: "under a fault",
			text: partition + "\n" + timeout + heal + "\nwait 10000" + finalReads,
			want: nil,
		},
		{
			name: "under a fault without targets",
			text: emptyPartition + "\n" + timeout + heal + "\nwait 10000" + finalReads,
			want: []string{"n2 never replied to the add request sent at 0.02 s, although no fault had occurred."},
		},
		{
			name: "before a fault",
			text: timeout + partition + "\n" + heal + "\nwait 10000" + finalReads,
			want: neverReplied,
		},
		{
			name:     "a finding already explains it",
			text:     timeout + "wait 10000" + finalReads,
			findings: []history.Finding{{Node: "n2", Kind: history.Stuck, Text: "n2 stopped answering"}},
			want:     []string{"at 0 s, n2 stopped answering."},
		},
	} {
		run := parseScript("g-counter", c.text)
		run.Findings = c.findings
		if got := Check(run, Options{}).Reasons; !slices.Equal(got, c.want) {
			t.Errorf("%s: reasons %q, want %q", c.name, got, c.want)
		}
	}
}

// A kafka operation sends several requests. Both the reason and the note about few operations name
// the request that got no reply.
func TestUnansweredRequestTypeIsNamed(t *testing.T) {
	event := func(at time.Duration, src, dest, body string) history.Event {
		return history.Event{Time: at * time.Millisecond, Src: src, Dest: dest, Body: json.RawMessage(body)}
	}
	run := kafkaScript("n1 send 9 17 0\nn1 lose assign 9\nfinal\nn1/2 poll 9 0=17")
	// Make the assign time out after 5 s, and let the run continue long enough to rule out a stall.
	run.Ops[3].Time, run.Elapsed = 5010*time.Millisecond, 20*time.Second
	run.Journal.Events = []history.Event{
		event(0, "c1", "n1", `{"type":"send","key":"9","msg":17,"msg_id":1}`),
		event(1, "n1", "c1", `{"type":"send_ok","offset":0,"in_reply_to":1}`),
		event(10, "c1", "n1", `{"type":"list_committed_offsets","keys":["9"],"msg_id":2}`),
	}
	for plannedOps, wantNotes := range map[int]string{
		20: "[]", // 2 operations are a tenth of 20, which is enough
		21: `["clients made only 2 of the 21 operations that --rate and --time-limit call for, ` +
			`because a client waits for each reply before it sends its next request. ` +
			`For example, the list_committed_offsets request sent to n1 at 0.01 s timed out at 5.01 s."]`,
	} {
		r := wantVerdict(t, run, Options{PlannedOps: plannedOps}, False,
			"n1 never replied to the list_committed_offsets request sent at 0.01 s")
		if got := ednText(strictFields(r).Get("notes")); got != wantNotes {
			t.Errorf("%d operations wanted: notes %s, want %s", plannedOps, got, wantNotes)
		}
	}
}

// A fast request is never blamed for a run with few operations.
func TestFewOperationsWithoutWaiting(t *testing.T) {
	run := parseScript("g-counter", "n1 add 1\nn1 read 1\nfinal\nn1 read 1")
	wantNote(t, Check(run, Options{PlannedOps: 2000}), "call for, so the run proves little.")
	run.Findings = []history.Finding{{Time: time.Second, Node: "n1", Kind: history.Exited}}
	wantNote(t, Check(run, Options{PlannedOps: 2000}), "call for. n1 exited at 1 s.")
}
