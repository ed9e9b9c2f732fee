package explain

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/check"
)

// storeCall returns two lines for parseScript. In the first, a node sends seq-kv a request for the
// key "sum" at the time ms. In the second, seq-kv replies 2 ms later.
func storeCall(ms int, node, request, reply string) string {
	return fmt.Sprintf("%d %s>seq-kv {%s,\"key\":\"sum\",\"msg_id\":%[1]d}\n", ms, node, request) +
		fmt.Sprintf("%d seq-kv>%s {%s,\"in_reply_to\":%d}\n", ms+2, node, reply, ms)
}

func readLines(ms int, node string, value int) string {
	return storeCall(ms, node, `"type":"read"`, fmt.Sprintf(`"type":"read_ok","value":%d`, value))
}

func writeLines(ms int, node string, value int) string {
	return storeCall(ms, node, fmt.Sprintf(`"type":"write","value":%d`, value), `"type":"write_ok"`)
}

func casLines(ms int, node string, from, to int) string {
	return storeCall(ms, node, fmt.Sprintf(`"type":"cas","from":%d,"to":%d`, from, to), `"type":"cas_ok"`)
}

// Each case runs its script, which uses the notation of parseScript. n1's final read then returns
// value, and the correct sum is value plus deficit. want is the expected cause, or "" if no cause
// must be reported. fact is a string that the cause's text must contain.
func TestCausesOfWrongSum(t *testing.T) {
	addSeven := "1 n0 add 7\n" + writeLines(10, "n0", 7)
	// n0 adds 1 and n2 adds 2, both to 0. n0 writes last.
	lostUpdate := "1 n0 add 1\n1 n2 add 2\n" + readLines(2, "n0", 0) + readLines(6, "n2", 0) +
		writeLines(10, "n2", 2) + writeLines(14, "n0", 1)
	const droppedAdd = `1 start-partition n0 n1
		2 n0 add 5
		4 n0>n1! {"type":"more","by":5}
		10 stop-partition
		12 n0 add 4
		14 n0>n1 {"type":"more","by":4}
		`
	for _, c := range []struct {
		name, script   string
		value, deficit int
		want           ID
		fact           string
	}{
		{
			name:    "a stale read",
			script:  addSeven + readLines(28, "n1", 4),
			value:   4,
			deficit: 3,
			want:    CounterStaleRead,
			fact:    "got 4, but n0 had written 7",
		},
		{
			name:    "a stale error",
			script:  addSeven + storeCall(28, "n1", `"type":"read"`, `"type":"error","code":20`),
			value:   0,
			deficit: 7,
			want:    CounterStaleRead,
			fact:    "error 20",
		},
		{
			name:    "a cas that changes nothing",
			script:  addSeven + casLines(28, "n1", 4, 4),
			value:   4,
			deficit: 3,
			want:    CounterStaleRead,
			fact:    "cas",
		},
		{
			name:    "a stale read that was not returned",
			script:  addSeven + readLines(28, "n1", 4),
			value:   2,
			deficit: 5,
			want:    "",
		},
		{
			name:    "a stale read and a sum that is too high",
			script:  addSeven + readLines(28, "n1", 4),
			value:   10,
			deficit: -3,
			want:    "",
		},
		{
			name:    "an old copy",
			script:  readLines(2, "n1", 0) + addSeven,
			value:   0,
			deficit: 7,
			want:    CounterNotFetched,
			fact:    "n0 wrote 7",
		},

		{
			name:    "a lost update",
			script:  lostUpdate + readLines(28, "n1", 1),
			value:   1,
			deficit: 2,
			want:    CounterOverwritten,
			fact:    "1 write like this lost 2",
		},
		{
			name:    "a lost update and an add that was never written",
			script:  "1 n1 add 4\n" + lostUpdate + readLines(28, "n1", 1),
			value:   1,
			deficit: 6,
			want:    "",
		},
		{
			name:    "a lost update and a sum that is too high",
			script:  lostUpdate + writeLines(18, "n0", 9) + readLines(28, "n1", 9),
			value:   9,
			deficit: -6,
			want:    "",
		},
		{
			name:    "a lost update and a stale read of a higher value",
			script:  lostUpdate + readLines(28, "n1", 2),
			value:   2,
			deficit: 1,
			want:    CounterOverwritten,
			fact:    "lost 2. The key ended at 1, but n1 returned an older value.",
		},
		{
			name: "a lost update of an add that timed out",
			script: "1 n0 add 1\n1 n2 add? 4\n1 n2 add 2\n" +
				casLines(1, "n2", 0, 4) + casLines(5, "n2", 4, 6) + writeLines(14, "n0", 1) + readLines(28, "n1", 1),
			value:   1,
			deficit: 2,
			want:    CounterOverwritten,
			fact:    "lost 6. Adds with an unknown outcome",
		},
		{
			name: "every node applies the add",
			script: "1 n0 add 2\n" + casLines(2, "n0", 0, 2) + casLines(6, "n1", 2, 4) +
				casLines(10, "n2", 4, 6) + readLines(28, "n1", 6),
			value:   6,
			deficit: -4,
			want:    CounterAppliedTwice,
			fact:    "4 too high",
		},

		{
			name:    "an error that happens to equal the rejected adds",
			script:  "1 n1 add 2\n3 n1 add! 1\n5 n1 add! 1\n",
			value:   4,
			deficit: -2,
			want:    "",
		},
		{
			name:    "no messages",
			script:  "1 n0 add 5\n3 n1 add 1\n",
			value:   1,
			deficit: 5,
			want:    CounterNotShared,
			fact:    "5 too low",
		},
		{
			name:    "no messages and a sum that is too high",
			script:  "1 n0 add 5\n",
			value:   9,
			deficit: -4,
			want:    "",
		},
		{
			name: "an error that happens to equal the adds of a killed node",
			script: `1 n0 add 5
			5 n1 add 3
			7 kill n0
			8 start
			9 n0>n1 {"type":"sums","values":[0,3]}
			`,
			value:   3,
			deficit: 5,
			want:    "",
		},
		{
			name:    "a dropped add",
			script:  droppedAdd,
			value:   4,
			deficit: 5,
			want:    CounterDropped,
			fact:    "n0 sent an add of 5 to n1 at 0.004 s",
		},
		{
			name:    "a dropped add and a larger error",
			script:  droppedAdd,
			value:   3,
			deficit: 6,
			want:    "",
		},
		{
			name:    "an add that no fault dropped",
			script:  "2 n0 add 5\n" + `4 n0>n1! {"type":"more","by":5}` + "\n",
			value:   0,
			deficit: 5,
			want:    "",
		},
	} {
		run := parseScript(t, "g-counter", fmt.Sprintf("%s30 n1 read %d", c.script, c.value))
		wantCause(t, c.name, run, missingFromLastRead(run, "n1", fmt.Sprint(c.deficit)), c.want, c.fact)
	}
}

func TestCausesOfDecreasingCounter(t *testing.T) {
	for _, c := range []struct {
		name, add, between string
		want               ID
	}{
		{"a plain write of an old sum", "1 n0 add 1\n", writeLines(14, "n0", 1), CounterOverwritten},
		{"a plain write that matches no add", "", writeLines(14, "n0", 1), ""},
		{"a cas", "", casLines(14, "n0", 2, 1), ""},
	} {
		run := parseScript(t, "g-counter", c.add+
			readLines(1, "n0", 0)+writeLines(5, "n2", 2)+readLines(9, "n1", 2)+"11 n1 read 2\n"+
			c.between+readLines(28, "n1", 1)+"30 n1 read 1")
		if c.add != "" {
			run.Ops[1].Time = 20 * time.Millisecond // the add completes after its write
		}
		// A decrease counts only between the reads of one client.
		for i := range run.Ops {
			run.Ops[i].Process = 0
		}
		wantCause(t, c.name, run, missingFromLastRead(run, "n1", "0"), c.want, "went backwards")
	}
}

// A lost reply does not prove that a retry caused the repeated writes, so the explanation must not
// mention the lost reply.
func TestRepeatedWritesDoNotBlameLostReply(t *testing.T) {
	run := parseScript(t, "g-counter", "1 n0 add 2\n1 start-loss n0\n"+
		strings.Replace(casLines(2, "n0", 0, 2), "seq-kv>n0", "seq-kv>n0!", 1)+
		"5 stop-loss\n"+casLines(10, "n2", 2, 4)+readLines(28, "n1", 4)+"30 n1 read 4")
	causes := Causes(run, check.Results{Missing: []check.Missing{missingFromLastRead(run, "n1", "-2")}})
	if len(causes) != 1 || strings.Contains(causes[0].Text, "dropped") {
		t.Errorf("causes = %+v, want one that does not blame the dropped reply", causes)
	}
}

func TestDroppedMessageCausesPartialSum(t *testing.T) {
	const firstRead = `1 n0 add 5
		10 n1>n0 {"type":"get","msg_id":1}
		10 n0>n1 {"type":"get_ok","total":5,"in_reply_to":1}
		10 n1 read 5
		20 start-partition n0 n1
		30 n0>n1! {"type":"get","msg_id":7}
		`
	for _, c := range []struct {
		// message is a script line that a partition drops during the second read.
		name, message string
		want          ID
		fact          string
	}{
		{
			name:    "the request",
			message: `30 n1>n0! {"type":"get","msg_id":2}`,
			want:    CounterPartialSum,
			fact:    `n1 sent "get" to n0`,
		},
		{
			name:    "the reply",
			message: `30 n0>n1! {"type":"get_ok","total":5,"in_reply_to":2}`,
			want:    CounterPartialSum,
			fact:    `n0 sent "get_ok" to n1`,
		},
		{name: "unrelated messages", message: `30 n1>n0! {"type":"ping"}`, want: ""},
	} {
		run := parseScript(t, "g-counter", firstRead+c.message+"\n30 n1 read 0\n40 stop-partition")
		for i := range run.ClientOps() {
			run.Ops[i].Process = 0
		}
		wantCause(t, c.name, run, missingFromLastRead(run, "n1", "0"), c.want, c.fact)
	}
}
