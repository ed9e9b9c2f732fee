package check

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"

	"github.com/google/go-cmp/cmp"
)

// These are lines for parseScript. The value of a partition maps each node to the nodes that it is
// cut off from, so emptyPartition cuts no link.
const (
	partition      = `nemesis start-partition ["isolated",{"n1":["n2"],"n2":["n1"]}]`
	emptyPartition = `nemesis start-partition ["isolated",{"n1":[]}]`
	heal           = `nemesis stop-partition "network-healed"`
)

// killed returns a line for parseScript in which the nemesis kills a node.
func killed(node string) string { return fmt.Sprintf(`nemesis kill ["killed",[%q]]`, node) }

// Each case has a history that violates a rule, and a valid history that differs as little as
// possible. See parseScript for the notation.
func TestGeneralEchoAndIDRules(t *testing.T) {
	for _, c := range []struct {
		name, workload string
		options        Options
		bad, reason    string
		want           Verdict
		good           string
	}{
		{
			name:     "no successful read",
			workload: "broadcast",
			bad:      "n1 broadcast 1\nn1 fail read net-timeout",
			reason:   "no read succeeded in 1 attempt",
			want:     False,
			good:     "n1 broadcast 1\nn1 fail read net-timeout\nfinal\nn1 read [1]",
		},
		{
			name:     "no successful read under faults",
			workload: "broadcast",
			options:  Options{FaultsRequested: true},
			bad:      partition + "\nn1 broadcast 1\nn1 fail read net-timeout",
			reason:   "no read succeeded in 1 attempt",
			want:     Unknown,
			good:     partition + "\nn1 broadcast 1\nn1 fail read net-timeout\nfinal\nn1 read [1]",
		},
		{
			name:     "a limit rejects every add",
			workload: "g-counter",
			bad:      "n1 info add precondition-failed 2\nfinal\nn1 read 0",
			reason:   "no add was acknowledged",
			want:     Unknown,
			good:     "n1 info add precondition-failed 2\nn1 add 1\nfinal\nn1 read 1",
		},
		{
			name:     "adds also fail for another reason",
			workload: "g-counter",
			bad:      "n1 info add precondition-failed 2\nn1 info add crash 1\nfinal\nn1 read 0",
			reason:   "no add succeeded in 2 attempts",
			want:     False,
			good:     "n1 add 2\nn1 info add crash 1\nfinal\nn1 read 2",
		},
		{
			name:     "loss is a fault",
			workload: "unique-ids",
			options:  Options{FaultsRequested: true},
			bad:      "nemesis start-loss [\"started\",[]]\nn1 generate 1\nn1 generate 2",
			reason:   "--nemesis was set",
			want:     Unknown,
			good:     "nemesis start-loss [\"started\",\"loss\"]\nn1 generate 1\nn1 generate 2",
		},
		{
			name:     "availability",
			workload: "echo",
			options:  Options{Availability: 0.75},
			bad:      "n1 echo 1\nn1 fail echo crash\nn1 echo 2",
			reason:   "only 2 of 3",
			want:     False,
		},
		{
			name:     "total availability",
			workload: "unique-ids",
			options:  Options{Availability: 1},
			bad:      "n1 generate 1\nn1 generate 2\nn1 fail generate crash",
			reason:   "only 2 of 3 operations succeeded, but --availability requires 100%",
			want:     False,
			good:     "n1 generate 1\nn1 generate 2",
		},
		{
			name:     "partial availability",
			workload: "unique-ids",
			options:  Options{Availability: 0.7},
			bad:      "n1 generate 1\nn1 generate 2\nn1 fail generate crash",
			reason:   "only 2 of 3",
			want:     False,
			good:     "n1 generate 1\nn1 generate 2\nn1 generate 3\nn1 fail generate crash",
		},
		{
			name:     "no operation",
			workload: "echo",
			bad:      "wait 1",
			reason:   "clients made no requests",
			want:     Unknown,
			good:     `n1 echo "a"`,
		},
		{
			name:     "unknown workload",
			workload: "chess",
			bad:      "n1 move 1",
			reason:   `workload "chess" has no checker`,
			want:     Unknown,
		},
		{
			name:     "no fault",
			workload: "unique-ids",
			options:  Options{FaultsRequested: true},
			bad:      "n1 generate 1\nn1 generate 2",
			reason:   "--nemesis was set",
			want:     Unknown,
			good:     partition + "\nn1 generate 1\nn1 generate 2\n" + heal,
		},
		{
			name:     "empty fault",
			workload: "unique-ids",
			options:  Options{FaultsRequested: true},
			bad:      emptyPartition + "\nn1 generate 1\nn1 generate 2",
			reason:   "--nemesis was set",
			want:     Unknown,
			good:     "nemesis kill [\"killed\",[\"n1\"]]\nn1 generate 1\nn1 generate 2",
		},
		{
			name:     "a pause of no node",
			workload: "unique-ids",
			options:  Options{FaultsRequested: true},
			bad:      "nemesis pause [\"paused\",[]]\nn1 generate 1\nn1 generate 2",
			reason:   "--nemesis was set",
			want:     Unknown,
			good:     "nemesis pause [\"paused\",[\"n1\"]]\nn1 generate 1\nn1 generate 2",
		},

		{
			name:     "a wrong echo",
			workload: "echo",
			bad:      "n1 begin echo \"a\"\nwait 3000\nn1 end echo {\"echo\":\"b\"}",
			reason:   `n1 echoed the wrong value at 3.021 s: the request had "a", but the reply had "b".`,
			want:     False,
			good:     "n1 begin echo \"a\"\nn1 end echo {\"echo\":\"a\"}",
		},
		{
			name:     "no echo",
			workload: "echo",
			bad:      "n1 begin echo \"a\"\nn1 end echo {\"Echo\":\"a\"}",
			reason:   `the reply had {"Echo":"a"}`,
			want:     False,
			good:     "n1 begin echo {\"a\":1,\"b\":2}\nn1 end echo {\"echo\":{\"b\":2, \"a\":1}}",
		},
		{
			name:     "failed echo",
			workload: "echo",
			bad:      "n1 echo \"a\"\nn1 info echo net-timeout \"b\"",
			reason:   `n1 did not echo a request: the request with "b" timed out at 0.011 s`,
			want:     False,
			good:     "n1 echo \"a\"\nn1 echo \"b\"",
		},
		{
			name:     "an echo while another node is down",
			workload: "echo",
			bad:      "n1 echo 1\n" + killed("n2") + "\nn1 info echo net-timeout 2",
			reason:   "the request with 2 timed out",
			want:     False,
			good:     "n1 echo 1\n" + killed("n1") + "\nn1 info echo net-timeout 2",
		},
		{
			name:     "an echo after a pause",
			workload: "echo",
			bad: "nemesis pause [\"paused\",[\"n1\"]]\nnemesis resume [\"resumed\",[\"n1\"]]\n" +
				"n1 echo 1\nn1 info echo net-timeout 2",
			reason: "the request with 2 timed out",
			want:   False,
			good: "n1 echo 1\nn1/2 begin echo 2\nnemesis pause [\"paused\",[\"n1\"]]\n" +
				"nemesis resume [\"resumed\",[\"n1\"]]",
		},
		{
			name:     "a rejected echo",
			workload: "echo",
			bad:      "n1 echo 1\n" + killed("n1") + "\nn1 fail echo abort 2",
			reason:   "the request with 2 failed at",
			want:     False,
		},
		{
			name:     "open echo",
			workload: "echo",
			bad:      "n1 echo 1\nn1 begin echo 2",
			reason:   "the request with 2 never got a reply",
			want:     False,
			good:     "n1 echo 1\nn1 begin echo 2\nn1 end echo 2",
		},

		{
			name:     "same id",
			workload: "unique-ids",
			bad:      "n1 generate \"x\"\nn2 generate \"y\"\nn2 generate \"x\"",
			reason:   `an ID is not unique: "x" was returned 2 times, by n1 at 0.001 s and by n2 at 0.021 s`,
			want:     False,
			good:     "n1 generate \"x\"\nn2 generate \"y\"\nn2 generate \"z\"",
		},
		{
			name:     "same object",
			workload: "unique-ids",
			bad:      "n1 generate {\"a\":1,\"b\":2}\nn2 generate {\"b\": 2, \"a\": 1}",
			reason:   "returned 2 times",
			want:     False,
			good:     "n1 generate {\"a\":1,\"b\":2}\nn2 generate {\"b\": 1, \"a\": 2}",
		},
		{
			name:     "same number",
			workload: "unique-ids",
			bad:      "n1 generate 1.0\nn2 generate 10e-1",
			reason:   "returned 2 times",
			want:     False,
			good: "n1 generate 1.0\nn2 generate 1\nn1 generate \"1\"\nn1 generate [1]\n" +
				"n1 generate null\nn1 generate true",
		},
		{
			name:     "one id",
			workload: "unique-ids",
			bad:      "n1 generate 1\nn1 info generate crash",
			reason:   "at least two IDs",
			want:     Unknown,
			good:     "n1 generate 1\nn1 generate 2",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantVerdict(t, parseScript(c.workload, c.bad), c.options, c.want, c.reason)
			if c.good != "" {
				wantVerdict(t, parseScript(c.workload, c.good), c.options, True, "")
			}
		})
	}
}

// Each case has a broadcast history that violates a rule, and a valid one that differs as little as
// possible. See parseScript for the notation.
func TestBroadcastRules(t *testing.T) {
	for _, c := range []struct {
		name, bad, reason string
		want              Verdict
		good              string
	}{
		{
			name: "lost in one final read",
			bad:  "n1 broadcast 1\nfinal\nn1 begin read\nn2 begin read\nn1 end read []\nn2 end read [1]",
			reason: "n1's final read at 0.041 s is incomplete: " +
				"it is missing 1 (acknowledged by n1 at 0.001 s)",
			want: False,
			good: "n1 broadcast 1\nfinal\nn1 begin read\nn2 begin read\nn1 end read [1]\nn2 end read [1]",
		},
		{
			name: "seen, and lost",
			bad: "n1 broadcast 7\nn1 info broadcast net-timeout 1\nn2 read [1,7]\nfinal\n" +
				"n1 read [7]\nn2 read [7,1]",
			reason: "n1's final read at 0.041 s is incomplete: it is missing 1 (returned by n2 at 0.021 s)",
			want:   False,
			good: "n1 broadcast 7\nn1 info broadcast net-timeout 1\nn2 read [7]\nfinal\n" +
				"n1 read [7]\nn2 read [7]",
		},
		{
			name: "lost",
			bad: "n1 broadcast 1\nn2 broadcast 2\nfinal\nn1 read [1,2]\nn1 begin read\n" +
				"n1/2 read [2]\nn1 end read [2]",
			reason: "missing 1 (acknowledged",
			want:   False,
			good: "n1 broadcast 1\nn2 broadcast 2\nfinal\nn1 read [1,2]\nn1 begin read\n" +
				"n1/2 read [2,1]\nn1 end read [2,1]\nn2 read [1,2]",
		},
		{
			name: "lost without a final read",
			bad:  "n1 broadcast 1\nn1 read [1]\nn1 read []",
			reason: "a value was lost: 1 (acknowledged by n1 at 0.001 s) is missing from the read " +
				"sent to n1 at 0.02 s",
			want: False,
			good: "n1 broadcast 1\nn1 read [1]\nfinal\nn1 read [1]",
		},
		{
			name: "disagreement",
			bad:  "n1 broadcast 1\nn1 info broadcast net-timeout 17\nfinal\nn1 read [1,17]\nn3 read [1]",
			reason: "the final reads disagree: n1 returned 17 at 0.031 s, " +
				"but n3 did not return it at 0.041 s.",
			want: False,
			good: "n1 broadcast 1\nn1 info broadcast net-timeout 17\nfinal\nn1 read [1,17]\n" +
				"n3 read [1,17]",
		},
		{
			name:   "phantom",
			bad:    "n1 broadcast 1\nn1 read [1,\"ghost\"]\nfinal\nn1 read [1]",
			reason: `n1's read at 0.011 s returned a value that no client had sent: "ghost"`,
			want:   False,
			good: "n1 broadcast 1\nn1 broadcast \"ghost\"\nn1 read [1,\"ghost\"]\nfinal\n" +
				"n1 read [1,\"ghost\"]",
		},
		{
			name:   "read before it was sent",
			bad:    "n1 broadcast 1\nn1 read [2]\nn1 broadcast 2\nfinal\nn1 read [1,2]",
			reason: "n1's read at 0.011 s returned a value that no client had sent: 2",
			want:   False,
			good: "n1 broadcast 1\nn2 begin broadcast 2\nn1 read [2]\nn2 end broadcast\nfinal\n" +
				"n1 read [1,2]\nn2 read [2,1]",
		},
		{
			name:   "duplicate",
			bad:    "n1 broadcast 1\nn2 read [1,1,1]\nfinal\nn1 read [1]\nn2 read [1]",
			reason: "n2's read at 0.011 s returned a duplicate: 1 appears 3 times",
			want:   False,
			good:   "n1 broadcast 1\nn2 read [1]\nfinal\nn1 read [1]\nn2 read [1]",
		},
		{
			name:   "duplicate with another member order",
			bad:    "n1 broadcast {\"a\":1,\"b\":2}\nfinal\nn1 read [{\"a\":1,\"b\":2}, {\"b\":2, \"a\":1}]",
			reason: "appears 2 times",
			want:   False,
			good:   "n1 broadcast {\"a\":1,\"b\":2}\nfinal\nn1 read [{\"b\":2, \"a\":1}]",
		},
		{
			name:   "no array",
			bad:    "n1 broadcast 1\nn1 read {\"1\":1}\nfinal\nn1 read [1]",
			reason: `n1's read at 0.011 s did not return an array: it returned {"1":1}`,
			want:   False,
			good:   "n1 broadcast 1\nn1 read [ ]\nfinal\nn1 read [1]",
		},
		{
			name:   "final read timed out",
			bad:    "n1 broadcast 1\nfinal\nn1 read [1]\nn3 fail read net-timeout",
			reason: "the final state of n3 is unknown: its final read timed out at 0.031 s",
			want:   Unknown,
			good:   "n1 broadcast 1\nfinal\nn1 read [1]\nn3 fail read net-timeout\nn3 read [1]",
		},
		{
			name:   "final read rejected",
			bad:    "n1 broadcast 1\nfinal\nn1 read [1]\nn3 fail read crash",
			reason: "n3's final read failed at 0.031 s (crash), although no fault had occurred",
			want:   False,
			good:   "n1 broadcast 1\nfinal\nn1 read [1]\nn3 read [1]",
		},
		{
			name:   "no final read",
			bad:    "n1 broadcast 1\nn1 read [1]",
			reason: "the run had no final read",
			want:   Unknown,
			good:   "n1 broadcast 1\nfinal\nn1 read [1]",
		},
		{
			name: "acknowledged too late",
			bad: "n1 broadcast 1\nn2 begin broadcast 2\nfinal\nn1 read [1]\nn2 end broadcast\n" +
				"n2 fail read net-timeout",
			reason: "no successful read started after the acknowledgment of 2 (acknowledged by n2 " +
				"at 0.041 s)",
			want: Unknown,
			good: "n1 broadcast 1\nn2 begin broadcast 2\nfinal\nn1 begin read\nn2 end broadcast\n" +
				"n2 read [1,2]\nn1 end read [1,2]",
		},
		{
			name: "acknowledged during the last read",
			bad: "n1 begin read\nn2 broadcast 1\nn2 fail read crash\nfinal\nn1 end read []\n" +
				"n1 fail read net-timeout",
			reason: "no successful read started after",
			want:   Unknown,
			good:   "n1 begin read\nn2 broadcast 1\nfinal\nn2 read [1]\nn1 end read []\nn1 read [1]",
		},
		{
			name:   "nothing acknowledged",
			bad:    "n1 info broadcast net-timeout 1\nn1 begin broadcast 2\nfinal\nn2 read [1]",
			reason: "no broadcast succeeded in 1 attempt",
			want:   False,
		},
		{
			name:   "nothing read",
			bad:    "n1 broadcast 1\nn1 begin read",
			reason: "no read succeeded",
			want:   Unknown,
			good:   "n1 broadcast 1\nfinal\nn1 read [1]",
		},
		{
			name:   "nothing broadcast",
			bad:    "final\nn1 read []",
			reason: "no broadcast was acknowledged",
			want:   Unknown,
			good:   "n1 broadcast 1\nfinal\nn1 read [1]",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantVerdict(t, parseScript("broadcast", c.bad), Options{}, c.want, c.reason)
			if c.good != "" {
				wantVerdict(t, parseScript("broadcast", c.good), Options{}, True, "")
			}
		})
	}
}

// The reasons for g-set refer to adds instead of broadcasts.
func TestGSetRules(t *testing.T) {
	for _, c := range []struct{ bad, reason string }{
		{
			bad:    "n1 add 1\nfinal\nn1 read [1]\nn2 read []",
			reason: "n2's final read at 0.031 s is incomplete: it is missing 1 (acknowledged by n1 at 0.001 s)",
		},
		{bad: "n1 add 1\nfinal\nn1 read [1,2]", reason: "no client had sent: 2"},
		{bad: "n1 add 1\nfinal\nn1 read [1,1]", reason: "1 appears 2 times"},
		{
			bad:    "n1 add 1\nn2 info add abort 2\nn1 read [1,2]\nfinal\nn1 read [1,2]\nn2 read [1,2]",
			reason: "n2 rejected 2 at 0.011 s (abort), but the read sent to n2 at 0.05 s returned it",
		},
	} {
		if r := wantVerdict(t, parseScript("g-set", c.bad), Options{}, False, c.reason); len(r.Reasons) != 1 {
			t.Errorf("Check returned %d reasons, want 1: %q", len(r.Reasons), r.Reasons)
		}
	}
	wantVerdict(t, parseScript("g-set", "n1 read []\nfinal\nn1 read []"), Options{}, Unknown,
		"no add was acknowledged")
	valid := parseScript("g-set",
		"n1 add 1\nn2 info add abort 2\nn1 info add crash 3\nfinal\nn1 read [1,3]\nn2 read [3,1]")
	wantVerdict(t, valid, Options{}, True, "")
}

// A bug that violates several rules is reported once, by the clearest rule.
func TestOneFaultHasOneReason(t *testing.T) {
	for _, c := range []struct{ reason, script string }{
		{"final read at 0.031 s is incomplete: it is missing 1",
			"n1 broadcast 1\nfinal\nn1 read [1]\nn2 read []"},
		{"the final reads disagree: n1 returned 17",
			"n1 broadcast 1\nn1 info broadcast net-timeout 17\nfinal\nn1 read [1,17]\nn2 read [1]"},
		{"no client had sent: 9",
			"n1 broadcast 1\nn1 read [9,1]\nfinal\nn1 read [9,1]\nn2 read [1]"},
		{"n1's read at 0.021 s returned a duplicate: 1 appears 2 times",
			"n1 broadcast 1\nfinal\nn1 read [1,1]\nn2 read [1,1]"},
	} {
		if r := wantVerdict(t, parseScript("broadcast", c.script), Options{}, False, c.reason); len(r.Reasons) != 1 {
			t.Errorf("Check returned %d reasons, want 1: %q", len(r.Reasons), r.Reasons)
		}
	}
}

// A node that received no final read does not affect the verdict, and gets a note.
func TestNodeWithoutFinalReadIsNoted(t *testing.T) {
	run := parseScript("broadcast", "n1 broadcast 1\nfinal\nn1 read [1]", "n2", "n3")
	r := wantVerdict(t, run, Options{}, True, "")
	wantNote(t, r, "the final state of n2 and n3 was not checked")
	wantNoNote(t, wantVerdict(t, parseScript("broadcast", "n1 broadcast 1\nfinal\nn1 read [1]"),
		Options{}, True, ""))
}

func notes(r Results) string { return fmt.Sprint(strictFields(r).Get("notes")) }

func wantNote(t *testing.T, r Results, want string) {
	t.Helper()
	if !strings.Contains(notes(r), want) {
		t.Errorf("notes = %s, want one that contains %q", notes(r), want)
	}
}

func wantNoNote(t *testing.T, r Results) {
	t.Helper()
	if notes(r) != "[]" {
		t.Errorf("notes %s, want none", notes(r))
	}
}

func TestVerdictForEachKindOfFinding(t *testing.T) {
	const good = "n1 broadcast 1\nfinal\nn1 read [1]"
	for kind, want := range map[history.Kind]struct{ ours, upstream Verdict }{
		history.Exited:           {False, Unknown},
		history.NotAnswering:     {False, Unknown},
		history.Stuck:            {False, True},
		history.BadLine:          {False, True},
		history.BadAddress:       {False, True},
		history.BadReply:         {False, True},
		history.LateReply:        {True, True},
		history.ForwardedRequest: {True, True},
	} {
		run := parseScript("broadcast", good)
		run.Findings = []history.Finding{{Time: 3200 * time.Millisecond, Node: "n2", Kind: kind, Text: "it did so"}}
		const reason = "at 3.2 s, n2: it did so"
		r := wantVerdict(t, run, Options{}, want.ours, reason)
		if kind.Legal() {
			wantNote(t, r, reason)
		}
		if r.Upstream != want.upstream {
			t.Errorf("%s: upstream's verdict %v, want %v", kind, r.Upstream, want.upstream)
		}
		if compat := Check(run, Options{Compat: true}); compat.Valid != want.upstream || compat.Strict != want.ours {
			t.Errorf("%s: Check with Compat: Valid = %v, Strict = %v, want %v, %v",
				kind, compat.Valid, compat.Strict, want.upstream, want.ours)
		}
		got := ednText(r.Fields.Get("findings"))
		wantFindings := `[{:node "n2", :kind :` + string(kind) + `, :text "it did so", :time 3200000000}]`
		if got != wantFindings {
			t.Errorf("findings %s, want %s", got, wantFindings)
		}
		abortError, hasError := r.Fields.Get("error").(string)
		wantError := want.upstream == Unknown
		if hasError != wantError || hasError && !strings.Contains(abortError, "n2 ("+string(kind)+")") {
			t.Errorf("%s: the error field is %q, want one that names the finding: %v",
				kind, abortError, wantError)
		}
	}
}

// A malformed reply is reported as a finding, and not also as a missing echo.
func TestMalformedEchoHasOneReason(t *testing.T) {
	run := parseScript("echo", "n1 echo 1\nn1 info echo crash 2")
	run.Ops[3].Exception = "no \"echo\""
	run.Findings = []history.Finding{{Node: "n1", Kind: history.BadReply, Text: "no \"echo\""}}
	if got, want := Check(run, Options{}).Reasons, []string{`at 0 s, n1: no "echo".`}; !slices.Equal(got, want) {
		t.Errorf("reasons %q, want %q", got, want)
	}
}

// Similar findings share one reason, which gives their number.
func TestFindingsAreGrouped(t *testing.T) {
	run := parseScript("broadcast", "n1 broadcast 1\nfinal\nn1 read [1]")
	for i := range 3 {
		run.Findings = append(run.Findings, history.Finding{
			Time: time.Duration(i) * time.Second, Node: "n1", Kind: history.BadLine, Text: "n1 printed x",
		})
	}
	run.Findings[2].More = 5
	run.Findings = append(run.Findings, history.Finding{
		Time: 4 * time.Second, Node: "n1", Kind: history.BadReply, Text: "no type",
	})
	run.Findings = append(run.Findings, history.Finding{
		Time: 5 * time.Second, Node: "n2", Kind: history.BadLine, Text: "n2 printed x",
	})
	want := []string{"at 0 s, n1 printed x. (This happened 9 times, on n1 and n2.)", "at 4 s, n1: no type."}
	if got := Check(run, Options{}).Reasons; !slices.Equal(got, want) {
		t.Errorf("reasons %q, want %q", got, want)
	}
}

func TestFaultExposureIsCounted(t *testing.T) {
	run := parseScript("unique-ids", "n1 generate 1\nn2 begin generate\n"+partition+
		"\nn1 generate 2\nn2 end generate 3\n"+heal+"\nn1 generate 4\n"+emptyPartition)
	for _, dropped := range []int{0, 5} {
		run.Journal.Dropped = dropped
		r := wantVerdict(t, run, Options{FaultsRequested: true}, True, "")
		want := fmt.Sprintf("{:faults 1, :dropped-messages %d, :ops-during-faults 2, :ops-outside 2}", dropped)
		if got := ednText(strictFields(r).Get("exposure")); got != want {
			t.Errorf("exposure %s, want %s", got, want)
		}
		if dropped > 0 {
			wantNoNote(t, r)
		} else {
			wantNote(t, r, "the partitions dropped no message")
		}
	}
	run = parseScript("unique-ids", "n1 generate 1\nn1 generate 2\n"+partition+"\n"+heal)
	wantNote(t, wantVerdict(t, run, Options{FaultsRequested: true}, True, ""),
		"no operation was in progress during a fault")
}

func TestStoreFaultsWithoutLostAckGetNote(t *testing.T) {
	run := parseScript("unique-ids", partition+"\nn1 generate 1\nn2 generate 2\n"+heal)
	run.Journal.Dropped = 5
	run.StoreLosses = &history.StoreLosses{Requests: 4}
	wantNote(t, wantVerdict(t, run, Options{}, True, ""), "no acknowledgment from a store was lost")
	run.StoreLosses.Acks = 1
	wantNoNote(t, wantVerdict(t, run, Options{}, True, ""))
}

// Each violated rule has one reason, which gives the number of violations and their nodes.
func TestOneCauseHasOneLine(t *testing.T) {
	lines := "n1 broadcast 0\n"
	for i := range 40 {
		lines += fmt.Sprintf("n%d read [0,0,%d]\n", 2+i%3, 100+i)
	}
	r := Check(parseScript("broadcast", lines+"final\nn1 read [0]\nn2 read []\nn10 read []\n"), Options{})
	want := []string{
		"n2's final read at 0.431 s is incomplete: it is missing 0 (acknowledged by n1 at 0.001 s). (This is one of 2 such final reads, on n2 and n10.)",
		"n2's read at 0.011 s returned a value that no client had sent: 100. (This is one of 40 such reads, on n2, n3 and n4.)",
		"n2's read at 0.011 s returned a duplicate: 0 appears 2 times. (This is one of 40 such reads, on n2, n3 and n4.)",
	}
	if diff := cmp.Diff(want, r.Reasons); diff != "" {
		t.Errorf("reasons mismatch (-want +got):\n%s", diff)
	}
}

// If all reads are empty, that is the only reason, however many rules they violate.
func TestAllEmptyReadsHaveOneReason(t *testing.T) {
	for want, run := range map[string]*history.Run{
		"all 3 reads were empty, although values had been acknowledged.": parseScript("broadcast",
			"n1 broadcast 1\nn2 broadcast 2\nn1 read []\nfinal\nn1 read []\nn2 read []"),
		"all 2 reads were empty, although values had been acknowledged.": parseScript("g-set",
			"n1 add 1\nn1 read []\nn2 read []"),
		"all 2 reads returned 0, but the acknowledged adds sum to 5.": parseScript("g-counter",
			"n1 add 2\nn1 add 3\nfinal\nn1 read 0\nn2 read 0"),
		"all 3 reads returned null, although writes had been acknowledged.": parseScript("lin-kv",
			"n1 write [0,1]\nn1 write [1,1]\nn1 read [0,null]\nn1 read [1,null]\nn2 read [1,null]"),
		"all 2 polls were empty, although messages had been acknowledged.": kafkaScript(
			"n1 send 9 17 0\nn1 send 9 18 1\nfinal\nn1 poll 9\nn2 poll 9"),
	} {
		if r := Check(run, Options{}); r.Strict != False || !slices.Equal(r.Reasons, []string{want}) {
			t.Errorf("%s: Check = %v with reasons %q, want false with only %q",
				run.Workload, r.Strict, r.Reasons, want)
		}
	}
}

func TestJoinAnd(t *testing.T) {
	for n, want := range []string{
		"", "0", "0 and 1", "0, 1 and 2", "0, 1, 2 and 3", "0, 1, 2, 3 and 4", "0, 1, 2, 3, 4 and 5",
		"0, 1, 2, 3, 4 and 2 more",
	} {
		var items []string
		for i := range n {
			items = append(items, fmt.Sprint(i))
		}
		if got := joinAnd(items); got != want {
			t.Errorf("joinAnd(%q) = %q, want %q", items, got, want)
		}
	}
}

// Duplicate IDs get a note about float64 only if rounding explains all of them.
func TestRoundedIDs(t *testing.T) {
	const rounded, exact = "7542452851780358000", "7542452851780358001"
	// Each key lists the IDs that a node generates, separated by spaces. The value is whether the
	// run must get the note. 9007199254740992 is 2^53.
	for ids, want := range map[string]bool{
		rounded + " " + rounded:               true,
		rounded + " 1 " + rounded:             true,
		"9007199254740992 9007199254740992":   true,
		rounded + " 7542452851780359000":      false, // no duplicate
		exact + " " + exact:                   false,
		rounded + " " + rounded + " " + exact: false,
		rounded + " " + rounded + " 1 1":      false,
		"9007199254740991 9007199254740991":   false,
		`"` + rounded + `" "` + rounded + `"`: false,
	} {
		lines := "n1 generate " + strings.ReplaceAll(ids, " ", "\nn1 generate ")
		r := Check(parseScript("unique-ids", lines), Options{})
		if got := strings.Contains(notes(r), "float64"); got != want {
			t.Errorf("IDs %s: notes %s, want a note about rounding: %v", ids, notes(r), want)
		}
	}
}

// Nine successes out of ten meet a minimum of 0.9 under our rules. They do not under upstream's,
// because upstream rounds the fraction to a float32, which gives 0.89999998.
func TestNineOfTenAreAvailable(t *testing.T) {
	c := opCounts{invoked: 10, all: completionCounts{history.OK: 9, history.Info: 1}}
	for minFraction, upstream := range map[float64]Verdict{0.9: False, 0.8999: True} {
		var j judge
		c.requireAvailability(minFraction, &j)
		if j.verdict() != True || c.availability(minFraction).valid != upstream {
			t.Errorf("availability of at least %v: our verdict is %v and upstream's is %v, want true and %v",
				minFraction, j.verdict(), c.availability(minFraction).valid, upstream)
		}
	}
}

// Kafka's clients crash on purpose. Upstream counts that against availability, but we do not.
func TestClientCrashesDoNotReduceAvailability(t *testing.T) {
	c := opCounts{
		invoked: 3, all: completionCounts{history.OK: 2, history.Info: 1},
		byF: map[string]*completionCounts{"crash": {history.Info: 1}},
	}
	var j judge
	c.requireAvailability(1, &j)
	if j.verdict() != True || c.availability(1).valid != False {
		t.Errorf("two of two operations ok, and a crash: ours %v, upstream's %v; want true and false",
			j.verdict(), c.availability(1).valid)
	}
	c.invoked++
	c.requireAvailability(1, &j)
	if j.verdict() != False {
		t.Errorf("two of three operations ok, and a crash: ours %v, want false", j.verdict())
	}
}
