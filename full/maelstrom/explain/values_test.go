package explain

import (
	"fmt"
	"strings"
	"testing"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
)

// prelude sends the values 5 and 6 to all nodes. From these messages, the scanner learns which
// field holds values.
const prelude = `1 n1 broadcast 5
2 n1>n0 {"type":"gossip","value":5}
2 n1>n2 {"type":"gossip","value":5}
3 n1 broadcast 6
4 n1>n0 {"type":"gossip","value":6}
4 n1>n2 {"type":"gossip","value":6}
`

// dropped is a script in which a partition drops the message that sends the value 2 to n0.
const dropped = `9 start-partition n0 n1
	10 n1 broadcast 2
	12 n1>n0! {"type":"gossip","value":2}
	15 stop-partition
	`

// received is a script in which n0 receives the value 2.
const received = `10 n1 broadcast 2
	12 n1>n0 {"type":"gossip","value":2}
	`

// Each case runs its script, which uses the notation of parseScript. n0's last read then lacks the
// value 2. want is the expected cause, or "" if no cause must be reported. fact is a string that
// the cause's text must contain.
func TestCausesOfMissingValue(t *testing.T) {
	for _, c := range []struct {
		name, script string
		want         ID
		fact         string
	}{
		{
			name:   "dropped by a partition",
			script: dropped,
			want:   ValueDropped,
			fact:   "n1 sent it to n0 at 0.012 s",
		},
		{
			name:   "dropped, and the sender was killed",
			script: dropped + "16 kill n1\n17 start",
			want:   "",
		},
		{
			name:   "dropped, and the retry is in flight",
			script: dropped + `499 n1>n0! {"type":"gossip","value":2}`,
			want:   "",
		},
		{
			name:   "dropped, and resent only during the read",
			script: dropped + `500 n1>n0 {"type":"gossip","value":2}`,
			want:   ValueDropped,
			fact:   "The next attempt, at 0.5 s, was too late",
		},
		{
			name: "sent while the node was down",
			script: `10 n1 broadcast 2
			11 kill n0
			12 n1>n0! {"type":"gossip","value":2}
			15 start`,
			want: ValueDropped,
			fact: "n0 was down",
		},
		{
			name: "a pause drops nothing",
			script: `10 n1 broadcast 2
			11 pause n0
			12 n1>n0! {"type":"gossip","value":2}
			13 resume`,
			want: "",
		},
		{
			name:   "a partition between other nodes",
			script: strings.Replace(dropped, "n0 n1", "n1 n2", 1),
			want:   "",
		},
		{
			name:   "killed after receiving",
			script: received + "15 kill n0\n16 start",
			want:   ValueForgotten,
			fact:   "killed at 0.015 s",
		},
		{
			name:   "killed after acknowledging",
			script: "10 n0 broadcast 2\n15 kill n0\n16 start",
			want:   ValueForgotten,
			fact:   "at 0.011 s",
		},
		{
			name: "killed, and received again",
			script: received + `15 kill n0
			16 start
			17 n1>n0 {"type":"gossip","value":2}`,
			want: "",
		},
		{
			name:   "killed, but returned afterwards",
			script: received + "15 kill n0\n16 start\n20 n0 read [2]",
			want:   ValueDiscarded,
			fact:   "at 0.021 s",
		},
		{
			name:   "never sent",
			script: "10 n1 broadcast 2",
			want:   ValueNotSent,
			fact:   "n1 acknowledged it at 0.011 s",
		},
		{
			name:   "killed before sending",
			script: "10 n1 broadcast 2\n15 kill n1\n16 start",
			want:   "",
		},
		{
			name:   "sent only to another node",
			script: "10 n1 broadcast 2\n" + `12 n1>n2 {"type":"gossip","value":2}`,
			want:   ValueNotForwarded,
			fact:   "n1 sent it to n2 at 0.012 s",
		},
		{
			name:   "lost on the way to another node",
			script: "10 n1 broadcast 2\n" + `12 n1>n2! {"type":"gossip","value":2}`,
			want:   "",
		},
		{name: "received", script: received, want: ValueNotReturned, fact: "from n1 at 0.013 s"},
		{
			name:   "received just before the read",
			script: "10 n1 broadcast 2\n" + `490 n1>n0 {"type":"gossip","value":2}`,
			want:   "",
		},
		{
			name:   "acknowledged",
			script: "10 n0 broadcast 2",
			want:   ValueNotReturned,
			fact:   "at 0.011 s",
		},
	} {
		run := parseScript(t, "broadcast", prelude+strings.TrimSpace(c.script)+"\n500 n0 read []")
		wantCause(t, c.name, run, missingFromLastRead(run, "n0", "2"), c.want, c.fact)
	}
}

// An exit is the only cause, even if a fault also dropped a message.
func TestExitIsTheOnlyCause(t *testing.T) {
	run := parseScript(t, "broadcast", prelude+dropped+"500 n0 read []")
	run.Findings = []history.Finding{{Node: "n2", Kind: history.Exited, Time: 3e8, Exit: "exit status 1"}}
	wantCause(t, "exit", run, missingFromLastRead(run, "n0", "2"), NodeExited, "n2", "0.3 s", "exit status 1")
	if advice := Causes(run, check.Results{})[0].Advice; !strings.Contains(advice, "node-logs/n2.log") {
		t.Errorf("the advice %q does not name the node's log", advice)
	}
}

// The messages prove nothing if some of them are not in the journal or were never processed.
func TestIncompleteJournalGivesNoCause(t *testing.T) {
	for _, kind := range []history.Kind{history.BadLine, history.BadAddress, history.Stuck} {
		run := parseScript(t, "broadcast", prelude+"10 n1 broadcast 2\n500 n0 read []")
		run.Findings = []history.Finding{{Node: "n1", Kind: kind}}
		wantCause(t, string(kind), run, missingFromLastRead(run, "n0", "2"), "")
	}
	run := parseScript(t, "broadcast", prelude+dropped+"500 n0 read []")
	run.Journal.Truncated = true
	wantCause(t, "truncated", run, missingFromLastRead(run, "n0", "2"), "")
}

// A count in a message is not a value, even if it equals one.
func TestCountIsNotMistakenForValue(t *testing.T) {
	run := parseScript(t, "broadcast", `1 n1 broadcast 2
		1 n1 broadcast 3
		1 n1 broadcast 4
		5 n1>n2 {"type":"sync","value":3,"count":4}
		5 n1>n2 {"type":"sync","value":4,"count":3}
		10 n2>n0 {"type":"sync","value":3,"count":2}
		11 n2>n0 {"type":"sync","value":4,"count":2}
		500 n0 read`)
	wantCause(t, "count", run, missingFromLastRead(run, "n0", "2"), ValueNotSent)
}

// Values are found in any message format, and other numbers are not mistaken for them. In each
// case, n1 first sends the values 3 and 4 to n2, using the format string body. It then sends n0 the
// message last, which a partition drops. The cause is ValueDropped if last contains the missing
// value 2, ValueNotSent if it does not, and "" if that is unclear.
func TestValuesAreFoundInAnyBodyFormat(t *testing.T) {
	for _, c := range []struct {
		name, body, last string
		want             ID
	}{
		{
			name: "a list",
			body: `{"type":"sync","have":[%d]}`,
			last: `{"type":"sync","have":[2]}`,
			want: ValueDropped,
		},
		{
			name: "field names",
			body: `{"type":"sync","have":{"%d":true}}`,
			last: `{"type":"sync","have":{"2":true}}`,
			want: ValueDropped,
		},
		{
			name: "JSON in a string",
			body: `{"type":"sync","text":"{\"all\":[%d]}"}`,
			last: `{"type":"sync","text":"{\"all\":[2]}"}`,
			want: ValueDropped,
		},
		{
			name: "a number as text",
			body: `{"type":"sync","text":"%d"}`,
			last: `{"type":"sync","text":"2"}`,
			want: ValueDropped,
		},
		{
			name: "pairs",
			body: `{"type":"sync","log":[[99,%d]]}`,
			last: `{"type":"sync","log":[[99,2]]}`,
			want: ValueDropped,
		},
		{
			name: "nested lists",
			body: `{"type":"sync","log":[[%d],[4]]}`,
			last: `{"type":"sync","log":[[2]]}`,
			want: ValueDropped,
		},
		{
			name: "the message ID",
			body: `{"type":"sync","value":%d}`,
			last: `{"type":"sync","value":3,"msg_id":2}`,
			want: ValueNotSent,
		},
		{
			name: "another number",
			body: `{"type":"sync","value":%d,"turn":77}`,
			last: `{"type":"sync","value":3,"turn":2}`,
			want: ValueNotSent,
		},
		{
			name: "an unknown encoding",
			body: `{"type":"sync","value":"v%d"}`,
			last: `{"type":"sync","value":"v2"}`,
			want: "",
		},
		{
			name: "perhaps a value",
			body: `{"type":"sync","value":%d}`,
			last: `{"type":"other","turn":2}`,
			want: "",
		},
	} {
		text := "1 n1 broadcast 3\n2 n1 broadcast 4\n5 n1 broadcast 2"
		for i := range 4 {
			text += fmt.Sprintf("\n%d n1>n2 "+c.body, 6+i%2, 3+i%2)
		}
		text += "\n9 start-partition n0 n1\n10 n1>n0! " + c.last + "\n20 n0 read"
		run := parseScript(t, "broadcast", text)
		wantCause(t, c.name, run, missingFromLastRead(run, "n0", "2"), c.want)
	}
}

// A node that sent nothing did not send the value, whatever the other nodes' messages look like.
func TestSilentNodeDidNotSendValue(t *testing.T) {
	run := parseScript(t, "broadcast", `1 n1 broadcast 3
		2 n1>n0 {"type":"sync","value":"v3"}
		5 n2 broadcast 2
		20 n0 read`)
	wantCause(t, "silent", run, missingFromLastRead(run, "n0", "2"), ValueNotSent, "n2 acknowledged")
}

func TestCausesOfValueInStore(t *testing.T) {
	// In the script stored, n2 sees that the key does not exist, and then n1 writes the value 2 to
	// it. In the script read, n0 reads a version without the value.
	const stored = `1 n2>seq-kv {"type":"read","key":"set","msg_id":1}
		3 seq-kv>n2 {"type":"error","code":20,"in_reply_to":1}
		5 n1 add 2
		6 n1>seq-kv {"type":"write","key":"set","value":[2],"msg_id":1}
		8 seq-kv>n1 {"type":"write_ok","in_reply_to":1}
		`
	const read = `30 n0>seq-kv {"type":"read","key":"set","msg_id":1}
		32 seq-kv>n0 {"type":"read_ok","value":[],"in_reply_to":1}
		`
	for _, c := range []struct {
		name, script string
		want         ID
	}{
		{
			name: "overwritten",
			script: `12 n2>seq-kv {"type":"write","key":"set","value":[],"msg_id":2}
			14 seq-kv>n2 {"type":"write_ok","in_reply_to":2}
			` + read,
			want: ValueOverwritten,
		},
		{
			name: "removed by a cas",
			script: `12 n2>seq-kv {"type":"cas","key":"set","from":[2],"to":[],"msg_id":2}
			14 seq-kv>n2 {"type":"cas_ok","in_reply_to":2}
			` + read,
			want: "",
		},
		{
			name: "removed by a cas, and never read",
			script: `12 n2>seq-kv {"type":"cas","key":"set","from":[2],"to":[],"msg_id":2}
			14 seq-kv>n2 {"type":"cas_ok","in_reply_to":2}
			`,
			want: "",
		},
		{name: "never read", script: "", want: ValueNotFetched},
		{name: "a stale read", script: read, want: ValueStaleRead},
	} {
		run := parseScript(t, "g-set", stored+c.script+"32 n0 read []")
		wantCause(t, c.name, run, missingFromLastRead(run, "n0", "2"), c.want, "0.008 s")
	}
}

// A counter in a store passes through the same numbers as the clients' values, but must not be
// mistaken for those values.
func TestStoredCounterIsNotMistakenForValue(t *testing.T) {
	run := parseScript(t, "broadcast", "1 n1 broadcast 0\n"+casLines(2, "n1", 0, 1)+
		"10 n1 broadcast 1\n"+casLines(12, "n1", 1, 2)+"500 n0 read []")
	wantCause(t, "sequence number", run, missingFromLastRead(run, "n0", "1"), "")
}

func TestWrongType(t *testing.T) {
	for _, c := range []struct {
		read string
		want ID
		fact string
	}{
		{`["5","2"]`, ValueWrongType, `n0 returned "2" (a string) instead of 2`},
		{`[5.0,2.0]`, ValueWrongType, "n0 returned 2.0 (a floating-point number) instead of 2"},
		{`[{"value":2}]`, "", ""},
		{`[[5,2]]`, "", ""},
	} {
		run := parseScript(t, "broadcast", prelude+received+"500 n0 read "+c.read)
		wantCause(t, c.read, run, missingFromLastRead(run, "n0", "2"), c.want, c.fact)
	}
}

// Only the ends of a range appear in a message, so a value can be sent without being visible.
func TestRangeEncodingGivesNoCause(t *testing.T) {
	run := parseScript(t, "broadcast", `1 n1 broadcast 1
		1 n1 broadcast 2
		1 n1 broadcast 3
		4 start-partition n0 n1
		5 n1>n0! {"type":"gossip","range":[1,3]}
		5 n1>n2 {"type":"gossip","range":[1,3]}
		9 stop-partition
		400 n2 read [1,2,3]
		500 n0 read []`)
	wantCause(t, "range", run, missingFromLastRead(run, "n0", "2"), "")
}

// A cause is reported once, and counts each value once for each node that lacks it.
func TestMoreCountsEachNodeAndValueOnce(t *testing.T) {
	run := parseScript(t, "broadcast", prelude+"10 n1 broadcast 2\n20 n0 read\n20 n2 read")
	n0, n2 := missingFromLastRead(run, "n0", "2"), missingFromLastRead(run, "n2", "2")
	for want, missing := range map[string][]check.Missing{
		"": {n0, n0},
		"This happened at least twice, on n0 and n2.": {n2, n0, n0},
	} {
		causes := Causes(run, check.Results{Strict: check.False, Missing: missing})
		if len(causes) != 1 || causes[0].More != want {
			t.Errorf("causes = %+v, want one with More %q", causes, want)
		}
	}
}

// Receiving a value does not prove that a node stored it.
func TestKillIsBlamedOnlyIfTheNodeHadTheValue(t *testing.T) {
	for script, want := range map[string]string{
		received:                      "Run again without kill",
		received + "14 n0 read [2]\n": advicePersist,
		"10 n0 broadcast 2\n":         advicePersist,
	} {
		run := parseScript(t, "broadcast", prelude+script+"20 kill n0\n21 start\n500 n0 read []")
		got := Causes(run, check.Results{Missing: []check.Missing{missingFromLastRead(run, "n0", "2")}})
		if len(got) != 1 || !strings.Contains(got[0].Advice, want) {
			t.Errorf("Causes(%q) = %+v, want the advice %q", script, got, want)
		}
	}
}
