package explain

import (
	"fmt"
	"strings"
	"testing"

	"dongne/maelstrom/check"
)

// storeCall returns script lines in which a node sends seq-kv a request for the key "sum", which gets
// its reply 2 ms later.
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

// In each case, n1's final read returns the given value, which is too low by the deficit. The
// script uses the notation of parseScript. A case without a cause expects no explanation, and a
// fact is a text that the explanation must contain.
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
		{"a stale read", addSeven + readLines(28, "n1", 4), 4, 3, CounterStaleRead, "got 4, but n0 had written 7"},
		{"a stale error", addSeven + storeCall(28, "n1", `"type":"read"`, `"type":"error","code":20`),
			0, 7, CounterStaleRead, "error 20"},
		{"a cas that changes nothing", addSeven + casLines(28, "n1", 4, 4), 4, 3, CounterStaleRead, "cas"},
		{"a stale read that was not returned", addSeven + readLines(28, "n1", 4), 2, 5, "", ""},
		{"a stale read and a sum that is too high", addSeven + readLines(28, "n1", 4), 10, -3, "", ""},
		{"an old copy", readLines(2, "n1", 0) + addSeven, 0, 7, CounterNotFetched, "n0 wrote 7"},

		{"a lost update", lostUpdate + readLines(28, "n1", 1), 1, 2, CounterOverwritten,
			"1 write like this lost 2"},
		{"a lost update and an add that was never written", "1 n1 add 4\n" + lostUpdate + readLines(28, "n1", 1),
			1, 6, "", ""},
		{"a lost update and a sum that is too high", lostUpdate + writeLines(18, "n0", 9) + readLines(28, "n1", 9),
			9, -6, "", ""},
		{"a lost update and a stale read of a higher value", lostUpdate + readLines(28, "n1", 2),
			2, 1, CounterOverwritten, "lost 2. The key ended at 1, but n1 returned an older value."},
		{"a lost update of an add that timed out", "1 n0 add 1\n1 n2 add? 4\n1 n2 add 2\n" +
			casLines(1, "n2", 0, 4) + casLines(5, "n2", 4, 6) + writeLines(14, "n0", 1) + readLines(28, "n1", 1),
			1, 2, CounterOverwritten, "lost 6. Adds with an unknown outcome"},
		{"every node applies the add", "1 n0 add 2\n" + casLines(2, "n0", 0, 2) + casLines(6, "n1", 2, 4) +
			casLines(10, "n2", 4, 6) + readLines(28, "n1", 6), 6, -4, CounterAppliedTwice, "4 too high"},

		{"an error that happens to equal the rejected adds",
			"1 n1 add 2\n3 n1 add! 1\n5 n1 add! 1\n", 4, -2, "", ""},
		{"no messages", "1 n0 add 5\n3 n1 add 1\n", 1, 5, CounterNotShared, "5 too low"},
		{"no messages and a sum that is too high", "1 n0 add 5\n", 9, -4, "", ""},
		{"an error that happens to equal the adds of a killed node", `1 n0 add 5
			5 n1 add 3
			7 kill n0
			8 start
			9 n0>n1 {"type":"sums","values":[0,3]}
			`, 3, 5, "", ""},
		{"a dropped add", droppedAdd, 4, 5, CounterDropped, "n0 sent an add of 5 to n1 at 0.004 s"},
		{"a dropped add and a larger error", droppedAdd, 3, 6, "", ""},
		{"an add that no fault dropped", "2 n0 add 5\n" + `4 n0>n1! {"type":"more","by":5}` + "\n", 0, 5, "", ""},
	} {
		run := parseScript(t, "g-counter", fmt.Sprintf("%s30 n1 read %d", c.script, c.value))
		wantCause(t, c.name, run, missingFromLastRead(run, "n1", fmt.Sprint(c.deficit)), c.want, c.fact)
	}
}

func TestCausesOfDecreasingCounter(t *testing.T) {
	for _, c := range []struct {
		name, between string
		want          ID
	}{
		{"a plain write of an old sum", writeLines(14, "n0", 1), CounterOverwritten},
		{"a cas", casLines(14, "n0", 2, 1), ""},
	} {
		run := parseScript(t, "g-counter",
			readLines(1, "n0", 0)+writeLines(5, "n2", 2)+readLines(9, "n1", 2)+"11 n1 read 2\n"+
				c.between+readLines(28, "n1", 1)+"30 n1 read 1")
		// A decrease counts only between the reads of one client.
		for i := range run.Ops {
			run.Ops[i].Process = 0
		}
		wantCause(t, c.name, run, missingFromLastRead(run, "n1", "0"), c.want, "went backwards")
	}
}

// A lost reply does not prove that a retry caused the repeated writes, so the explanation must not
// mention it.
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
		name, message string
		want          ID
		fact          string
	}{
		{"the request", `30 n1>n0! {"type":"get","msg_id":2}`, CounterPartialSum, `n1 sent "get" to n0`},
		{"the reply", `30 n0>n1! {"type":"get_ok","total":5,"in_reply_to":2}`, CounterPartialSum,
			`n0 sent "get_ok" to n1`},
		{"unrelated messages", `30 n1>n0! {"type":"ping"}`, "", ""},
	} {
		run := parseScript(t, "g-counter", firstRead+c.message+"\n30 n1 read 0\n40 stop-partition")
		for i := range run.ClientOps() {
			run.Ops[i].Process = 0
		}
		wantCause(t, c.name, run, missingFromLastRead(run, "n1", "0"), c.want, c.fact)
	}
}
