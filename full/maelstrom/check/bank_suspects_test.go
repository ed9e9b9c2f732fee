package check

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/maelstrom/history"
)

func TestBankSuspects(t *testing.T) {
	const transfer = "n1 transfer 1 0 3 5\n"
	const captured = "n1 hold 1 0 3 5\nn1 capture 2 1\n"
	// The values list each suspect's ID and mistake.
	for script, want := range map[string]string{
		transfer + "n1 read 0-10 3+10":                "1{2 2}",
		transfer + "n1 read":                          "1{0 0}",
		transfer + "n1 read 0-5":                      "1{1 0}",
		transfer + "n1 read 3+5":                      "1{0 1}",
		"n1 refuse transfer 1 0 3 5\nn1 read 0-5 3+5": "1{1 1}",
		"n1 away transfer 1 0 3 5\nn1 read 0-5 3+5":   "1{1 1}",
		"n1 lose transfer 1 0 3 5\nn1 read 0-10 3+10": "1{2 2}",
		"n1 hold 1 0 3 5\nn1 read":                    "1{0 0}",
		// One request with an unknown outcome took effect, and one did not.
		transfer + "n1 lose transfer 2 3 4 7\nn1 lose transfer 3 0 2 1\nn1 read 3-7 4+7": "1{0 0}",
		// Two requests fit.
		transfer + "n1 transfer 2 3 0 5\nn1 read 0-5 3+5": "2{0 0}1{2 2}",
		// A capture that is lost with its hold has the same effect as a refund.
		captured + "n1 read":                       "2{0 0}",
		captured + "n1 refuse refund 3 1\nn1 read": "3{1 1}2{0 0}",
		// None fits: two are lost, an unknown one is reversed, or it was sent after the read.
		transfer + "n1 transfer 2 1 2 4\nn1 read":   "",
		"n1 lose transfer 1 0 3 5\nn1 read 0+5 3-5": "",
		"n1 read 0-5 3+5\n" + transfer:              "",
	} {
		got := ""
		for _, s := range Check(bankScript(script), Options{}).WrongRead.Suspects {
			got += fmt.Sprint(strings.Fields(s.Request)[1], s.Mistake)
		}
		if got != want {
			t.Errorf("suspects of %q = %q, want %q", script, got, want)
		}
	}
}

func TestBankTimeline(t *testing.T) {
	run := bankScript(`n1 lose transfer 1 0 3 2
		n1 transfer 2 0 3 1
		n2 read 0-3 3+3
		n2 transfer 1 0 3 2
		n2 transfer 3 4 5 1
		n2 read 0-5 3+5 4-1 5+1
		n2 read`)
	pause := parseScript("bank", "wait 15\n"+`nemesis pause ["paused",["n2"]]`)
	run.Ops = append(run.Ops, pause.Ops...)
	const want = `-2 transfer 1 (amount 2, from 0 to 3)
  sent to n1 at 0 s, timed out at 0.001 s; sent again to n2 at 0.03 s, ` +
		`in flight during a pause fault, acknowledged at 0.031 s

this node's last good read: balance 7, 0 held
  sent to n2 at 0.02 s, returned at 0.021 s

WRONG read: balance 5, 0 held
  sent to n2 at 0.05 s, returned at 0.051 s

`
	if diff := cmp.Diff(want, string(Check(run, Options{}).Attachments[0].Content)); diff != "" {
		t.Errorf("timeline mismatch (-want +got):\n%s", diff)
	}
}

func TestBankTimelineCoversASlowRead(t *testing.T) {
	run := bankScript("n1 transfer 1 0 3 2\nn1 read 0-2 3+2\nn2 read 0-9 3+9")
	// Another client's good read goes to the same node, and the wrong read starts before everything.
	run.Ops[2].Node, run.Ops[3].Node = "n2", "n2"
	i := len(run.Ops) - 2
	invocation := run.Ops[i]
	invocation.Time = 0
	run.Ops = slices.Insert(slices.Delete(run.Ops, i, i+1), 0, invocation)
	if got := string(Check(run, Options{}).Attachments[0].Content); !strings.Contains(got, "transfer 1") {
		t.Errorf("the timeline is %q, want the transfer that happened during the wrong read", got)
	}
}

func TestUnsupportedRequestIsNoSuspect(t *testing.T) {
	run := bankScript("n1 transfer 1 0 3 2\nn1 read 0-2 3+2")
	run.Ops[1].Type = history.Fail
	run.Ops[1].Error = history.Error{Name: "not-supported"}
	if got := Check(run, Options{}).WrongRead.Suspects; len(got) > 0 {
		t.Errorf("the suspects are %v, want none", got)
	}
}

func TestWrongReadSaysWhetherOtherNodesAreRight(t *testing.T) {
	for next, want := range map[string]bool{"n2 read": true, "n2 read 0-5 3+5": false, "n1 read": false} {
		got := Check(bankScript("n1 read 0-5 3+5\n"+next), Options{}).WrongRead.Text
		if strings.Contains(got, "another node adds up") != want {
			t.Errorf("before %q, the text is %q, want the remark to be %v", next, got, want)
		}
	}
}
