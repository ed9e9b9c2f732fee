package check

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"

	"pgregory.net/rapid"
)

// kafkaScript builds a kafka run from a script. Each line takes 10 ms:
//
//	n1 send 9 17 0          sends message 17 to key 9, and gets offset 0
//	n1 refuse send 9 17     the send is rejected
//	n1 lose send 9 17       it times out
//	n1 begin send 9 17      only the invocation; "end" is the ok completion
//	n1 poll 9 0=17 1=18 10  returns two messages for key 9, and none for key 10
//	n1 assign 9 10          assigns keys 9 and 10 to the client
//	final                   starts the final phase
func kafkaScript(text string) *history.Run {
	s := runBuilder{run: &history.Run{Workload: "kafka"}, processes: map[string]int{}}
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		s.addKafkaLine(strings.Fields(line))
		s.now += 10 * time.Millisecond
	}
	s.run.Elapsed = s.now
	slices.Sort(s.run.Nodes)
	return s.run
}

func (s *runBuilder) addKafkaLine(words []string) {
	if words[0] == "final" {
		s.final = true
		return
	}
	actor, words := words[0], words[1:]
	outcome := "ok"
	if slices.Contains([]string{"refuse", "lose", "begin", "end"}, words[0]) {
		outcome, words = words[0], words[1:]
	}
	f, request, reply := words[0], "", ""
	switch f {
	case "send":
		request = fmt.Sprintf(`[["send",%q,%s]]`, words[1], words[2])
		reply = fmt.Sprintf(`[["send",%q,[%s,%s]]]`, words[1], words[len(words)-1], words[2])
	case "assign":
		text, _ := json.Marshal(words[1:])
		request, reply = string(text), string(text)
	case "poll":
		request, reply = `[["poll"]]`, pollValue(words[1:])
	}
	if outcome != "end" {
		s.addOp(actor, history.Invoke, f, request, "")
	}
	switch outcome {
	case "ok", "end":
		s.addOp(actor, history.OK, f, reply, "")
	case "refuse":
		s.addOp(actor, history.Fail, f, request, "abort")
	case "lose":
		s.addOp(actor, history.Info, f, request, "net-timeout")
	}
}

// pollValue returns the JSON value of a successful poll in the notation of kafkaScript.
func pollValue(words []string) string {
	byKey, key := map[string][]json.RawMessage{}, ""
	for _, word := range words {
		if offset, message, ok := strings.Cut(word, "="); ok {
			byKey[key] = append(byKey[key], fmt.Appendf(nil, "[%s,%s]", offset, message))
		} else {
			key = word
			byKey[key] = []json.RawMessage{}
		}
	}
	text, _ := json.Marshal(byKey)
	return fmt.Sprintf(`[["poll",%s]]`, text)
}

// Each case has a history that violates a rule (bad), and a valid history that differs as little as
// possible (good). The field upstream lists the error types that upstream reports for the bad
// history. The histories use the notation of kafkaScript. In short, "send KEY MESSAGE OFFSET" is a
// successful send, and "poll KEY OFFSET=MESSAGE ..." is a successful poll.
func TestKafkaRules(t *testing.T) {
	for _, c := range []struct {
		name, bad, reason string
		want              Verdict
		upstream          string
		good              string
	}{
		{
			name: "two messages at one offset",
			bad:  "n1 send 9 17 0\nn2 send 9 18 0\nfinal\nn1 poll 9 0=17\nn2 poll 9 0=18",
			reason: "offset 0 of key 9 holds two different messages: " +
				"17 and 18. n1 acknowledged 17 at 0.001 s, and n2 acknowledged 18 at 0.011 s.",
			want:     False,
			upstream: "[:inconsistent-offsets]",
			good:     "n1 send 9 17 0\nn2 send 9 18 1\nfinal\nn1 poll 9 0=17 1=18\nn2 poll 9 0=17 1=18",
		},
		{
			name: "one message at two offsets",
			bad:  "n1 send 9 17 0\nfinal\nn1 poll 9 0=17 1=17",
			reason: "message 17 is stored 2 times in key 9: " +
				"n1 acknowledged it with offset 0 at 0.001 s, " +
				"and n1 returned it with offset 1 in a poll at 0.021 s",
			want:     False,
			upstream: "[:duplicate :int-nonmonotonic-poll]",
			good:     "n1 send 9 17 0\nn1 send 10 17 1\nfinal\nn1 poll 9 0=17 10 1=17",
		},
		{
			name:     "a message that was never sent",
			bad:      "n1 send 9 17 0\nfinal\nn1 poll 9 0=17 1=18",
			reason:   "n1's poll at 0.021 s returned message 18 (offset 1 of key 9), which no client had sent",
			want:     False,
			upstream: "unknown",
			good:     "n1 send 9 17 0\nn1 lose send 9 18\nfinal\nn1/2 poll 9 0=17 1=18",
		},
		{
			name:     "polled before it was sent",
			bad:      "n1 poll 9 0=17\nn1 send 9 17 0\nfinal\nn1 poll 9 0=17",
			reason:   "which no client had sent",
			want:     False,
			upstream: "[:G1c-realtime :nonmonotonic-poll]",
			good: "n1 begin send 9 17\nn2 poll 9 0=17\nn1 end send 9 17 0\nfinal\n" +
				"n1 poll 9 0=17\nn2/2 poll 9 0=17",
		},
		{
			name:     "a rejected message is stored",
			bad:      "n1 send 9 16 0\nn1 refuse send 9 17\nfinal\nn1 poll 9 0=16 1=17",
			reason:   "returned message 17 (offset 1 of key 9), but its send failed at 0.011 s (abort)",
			want:     False,
			upstream: "[:G1a]",
			good:     "n1 send 9 16 0\nn1 refuse send 9 17\nfinal\nn1 poll 9 0=16",
		},
		{
			name: "lost before a polled message",
			bad:  "n1 send 9 17 0\nn1 send 9 18 1\nfinal\nn1 poll 9 1=18",
			reason: "n1 acknowledged message 17 (offset 0 of key 9) at 0.001 s, " +
				"but no poll ever returned it, " +
				"although n1's poll at 0.031 s returned the later offset 1",
			want:     False,
			upstream: "[:lost-write :unseen]",
			good:     "n1 send 9 17 0\nn1 send 9 18 1\nfinal\nn1 poll 9 0=17 1=18",
		},
		{
			name: "never polled",
			bad:  "n1 send 9 17 0\nn1 send 9 18 1\nfinal\nn1 poll 9 0=17",
			reason: "n1 acknowledged message 18 (offset 1 of key 9) at 0.011 s, " +
				"but no poll ever returned it.",
			want:     False,
			upstream: "[:unseen]",
			good:     "n1 send 9 17 0\nn1 lose send 9 18\nfinal\nn1/2 poll 9 0=17",
		},
		{
			name:     "only empty lists",
			bad:      "n1 send 9 17 0\nn1 poll 9\nfinal\nn1 poll 9",
			reason:   "all 2 polls were empty",
			want:     False,
			upstream: "unknown",
			good:     "n1 send 9 17 0\nn1 poll 9\nfinal\nn1 poll 9 0=17",
		},
		{
			name: "not on every node",
			bad:  "n1 send 9 17 0\nn1 send 9 18 3\nfinal\nn1 poll 9 0=17 3=18\nn2 poll 9 0=17",
			reason: "n2's final polls are incomplete: " +
				"they are missing message 18 (offset 3 of key 9), which other polls returned",
			want:     False,
			upstream: "[]",
			good: "n1 send 9 17 0\nn1 send 9 18 3\nfinal\nn1 poll 9 0=17 3=18\nn2 poll 9 0=17\n" +
				"n2 poll 9 3=18",
		},
		{
			name: "polled twice",
			bad: "n1 send 9 17 0\nn1 send 9 18 1\nn1 poll 9 0=17 1=18\nn1 poll 9 1=18\nfinal\n" +
				"n1/2 poll 9 0=17 1=18",
			reason: "n1 repeated or reordered messages in key 9: " +
				"in the polls at 0.021 s and 0.031 s, " +
				"the same client (process 0) received offset 1 and then offset 1",
			want:     False,
			upstream: "[:nonmonotonic-poll]",
			good: "n1 send 9 17 0\nn1 send 9 18 1\nn1 poll 9 0=17 1=18\nn1 assign 10\n" +
				"n1 assign 9\nn1 poll 9 1=18\nfinal\nn1/2 poll 9 0=17 1=18",
		},
		{
			name: "polled twice after a repeated assign",
			bad: "n1 send 9 17 0\nn1 poll 9 0=17\nn1 assign 9 10\nn1 poll 9 0=17\nfinal\n" +
				"n1/2 poll 9 0=17",
			reason:   "n1 repeated or reordered",
			want:     False,
			upstream: "[:nonmonotonic-poll]",
			good:     "n1 send 9 17 0\nn1 poll 9 0=17\nn1 assign 9 10\nn1 poll\nfinal\nn1/2 poll 9 0=17",
		},
		{
			name: "backwards",
			bad:  "n1 send 9 17 0\nn1 send 9 18 1\nfinal\nn1 poll 9 1=18 0=17",
			reason: "in the poll at 0.031 s, the same client (process 0) received offset 1 and " +
				"then offset 0",
			want:     False,
			upstream: "[:int-nonmonotonic-poll]",
			good:     "n1 send 9 17 0\nn1 send 9 18 1\nfinal\nn1 poll 9 0=17 1=18",
		},
		{
			name: "skipped",
			bad: "n1 send 9 17 0\nn1 send 9 18 4\nn1 send 9 19 6\nn1 poll 9 0=17\n" +
				"n1 poll 9 6=19\nfinal\nn1/2 poll 9 0=17 4=18 6=19",
			reason: "n1 skipped message 18 in key 9: " +
				"in the polls at 0.031 s and 0.041 s, " +
				"the same client (process 0) received offset 0 and then offset 6",
			want:     False,
			upstream: "[:poll-skip]",
			good: "n1 send 9 17 0\nn1 send 9 18 4\nn1 send 9 19 6\nn1 poll 9 0=17\n" +
				"n1 poll 9 4=18 6=19\nfinal\nn1/2 poll 9 0=17 4=18 6=19",
		},
		{
			name: "skipped within one poll",
			bad: "n1 send 9 17 0\nn1 send 9 18 4\nn1 send 9 19 6\nn1 poll 9 0=17 6=19\nfinal\n" +
				"n1/2 poll 9 0=17 4=18 6=19",
			reason:   "n1 skipped message 18 in key 9: in the poll at 0.031 s",
			want:     False,
			upstream: "[:int-poll-skip]",
			good:     "n1 send 9 17 0\nn1 send 9 18 4\nn1 send 9 19 6\nfinal\nn1/2 poll 9 0=17 4=18 6=19",
		},
		{
			name:     "sends stored out of order",
			bad:      "n1 send 9 17 1\nn1 send 9 18 0\nfinal\nn1 poll 9 0=18 1=17",
			reason:   "process 0 sent 17 at 0.001 s and then 18 at 0.011 s, but they got offsets 1 and 0",
			want:     False,
			upstream: "[:nonmonotonic-send]",
			good:     "n1 send 9 17 1\nn2 send 9 18 0\nfinal\nn1 poll 9 0=18 1=17\nn2 poll 9 0=18 1=17",
		},
		{
			name:     "no final poll",
			bad:      "n1 send 9 17 0\nn1 poll 9 0=17",
			reason:   "the run had no final poll",
			want:     Unknown,
			upstream: "[]",
			good:     "n1 send 9 17 0\nfinal\nn1 poll 9 0=17",
		},
		{
			name:     "final poll timed out",
			bad:      "n1 send 9 17 0\nfinal\nn1 poll 9 0=17\nn2 lose poll",
			reason:   "the final state of n2 is unknown: its final poll timed out at 0.031 s",
			want:     Unknown,
			upstream: "[]",
			good:     "n1 send 9 17 0\nfinal\nn1 poll 9 0=17\nn2 lose poll\nn2/2 poll 9 0=17",
		},
		{
			name:     "polls without any key",
			bad:      "n1 refuse send 9 17\nn2 send 9 18 0\nn1 poll\nfinal\nn1 poll",
			reason:   "all 2 polls were empty",
			want:     False,
			upstream: "[:unseen]",
			good:     "n1 send 9 17 0\nfinal\nn1 poll 9 0=17",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := wantVerdict(t, kafkaScript(c.bad), Options{}, c.want, c.reason)
			if got := upstreamErrors(r); got != c.upstream {
				t.Errorf("upstream's errors for the invalid history = %s, want %s", got, c.upstream)
			}
			r = wantVerdict(t, kafkaScript(c.good), Options{}, True, "")
			if got := upstreamErrors(r); got != "[]" {
				t.Errorf("upstream's errors for the valid history = %s, want none", got)
			}
		})
	}
}

// The drawing of an invalid log shows the anomalous offsets, their neighbors, and the sends and
// polls that reported them.
func TestInvalidKafkaLogIsDrawn(t *testing.T) {
	for _, c := range []struct {
		name, script string
		want         []string // the texts in the drawing, or nil for no drawing
	}{
		{name: "a valid log", script: "n1 send 9 17 0\nfinal\nn1 poll 9 0=17", want: nil},
		{
			name:   "a lost message",
			script: "n1 send 9 17 0\nn1 send 9 18 1\nfinal\nn1 poll 9 1=18",
			want:   []string{"0", "1", "offset", "0.001 s n1's send", "17", "0.031 s n1's poll", "18"},
		},
		{
			name: "only the invalid key is drawn",
			script: "n1 send 8 16 0\nn1 send 9 17 0\nn2 send 9 18 0\nfinal\nn1 poll 8 0=16 9 0=17\n" +
				"n2 poll 8 0=16 9 0=18",
			want: []string{"0", "offset",
				"0.011 s n1's send", "17", "0.021 s n2's send", "18", "0.041 s n1's poll", "17",
				"0.051 s n2's poll", "18"},
		},
		{
			name:   "a key that is too long for a file name",
			script: "n1 send 9 17 0\nfinal\nn1 poll 9 0=17 " + strings.Repeat("/", 99) + " 0=17 1=17",
			want:   nil,
		},
	} {
		attachments := Check(kafkaScript(c.script), Options{}).Attachments
		var got []string
		for _, e := range attachments {
			for _, text := range regexp.MustCompile(`>([^<>]+)</text>`).FindAllSubmatch(e.Content, -1) {
				got = append(got, string(text[1]))
			}
		}
		if len(attachments) > 1 || !slices.Equal(got, c.want) {
			t.Errorf("%s: Check attached %d drawings with the texts %q, want at most one with %q",
				c.name, len(attachments), got, c.want)
		}
	}
}

// upstreamErrors returns upstream's error types in EDN, or "unknown" if its analysis would abort.
func upstreamErrors(r Results) string {
	workload := r.Fields.Get("workload").(interface{ Get(string) any })
	if workload.Get("error") != nil {
		return "unknown"
	}
	return ednText(workload.Get("bad-error-types"))
}

func TestKafkaResultsHaveUpstreamFields(t *testing.T) {
	run := kafkaScript(`n1 assign 9
		n1 send 9 17 0
		n1 poll 9 0=17
		n1 send 9 18 1
		n2 lose send 9 19
		n1 poll
		n2/2 assign 9
		n2/2 poll 9 0=17 1=18
		n1 send 9 20 2`)
	r := Check(run, Options{})
	want := `{:valid? false, :worst-realtime-lag {:time 0.05, :process 0, :key "9", :lag 0.019}, :bad-error-types [:unseen], :error-types [:unseen], ` +
		`:info-txn-causes [:net-timeout], :unseen {:time 81000000, :unseen {"9" 1}, :messages {"9" [20]}}}`
	if got := ednText(r.Fields.Get("workload")); got != want {
		t.Errorf("workload results =\n%s\nwant\n%s", got, want)
	}
}

// A correct log is never invalid, for any pattern of polls and lost replies.
func TestCorrectLogsAreNeverInvalid(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		seed := rapid.Uint64().Draw(t, "seed")
		run := correctKafkaRun(rand.New(rand.NewPCG(seed, 1)),
			rapid.IntRange(1, 80).Draw(t, "operations"), rapid.IntRange(1, 6).Draw(t, "clients"))
		r := Check(run, Options{FaultsRequested: true})
		// Upstream may abort or find an empty graph, but it must find no real error.
		harmless := []string{"[]", "[:empty-transaction-graph]", "unknown"}
		if r.Strict == False || !slices.Contains(harmless, upstreamErrors(r)) {
			t.Fatalf("Check of correct logs: reasons %q, upstream's errors %s; want no violation",
				r.Reasons, upstreamErrors(r))
		}
	})
}

// correctKafkaRun returns a history in which each send and poll takes effect atomically, between
// its invocation and its completion. In the final phase, every client polls all messages.
func correctKafkaRun(rng *rand.Rand, operations, clients int) *history.Run {
	s := &runBuilder{run: &history.Run{Workload: "kafka"}, processes: map[string]int{}}
	logs := map[string][]int{} // by key, the message at each offset, or -1 for a gap
	next := map[string]int{}   // the offset to poll from, by the client's name followed by the key
	type openOp struct {
		client                 int
		actor, f, key, request string
		message                int
		applied                bool
		reply                  string
	}
	var inFlight []*openOp
	restarts := make([]int, clients)
	apply := func(o *openOp) {
		o.applied = true
		if o.f == "send" {
			for rng.IntN(4) == 0 {
				logs[o.key] = append(logs[o.key], -1) // a gap
			}
			logs[o.key] = append(logs[o.key], o.message)
			o.reply = fmt.Sprintf(`[["send",%q,[%d,%d]]]`, o.key, len(logs[o.key])-1, o.message)
			return
		}
		words := []string{o.key}
		offset, end := next[o.actor+o.key], len(logs[o.key])
		if !s.final {
			end = offset + rng.IntN(end-offset+1)
		}
		for ; offset < end; offset++ {
			if message := logs[o.key][offset]; message > 0 {
				words = append(words, fmt.Sprint(offset, "=", message))
			}
		}
		next[o.actor+o.key] = offset
		o.reply = pollValue(words)
	}
	invoke := func(client int, f, key string, message int) *openOp {
		o := &openOp{
			client: client, actor: fmt.Sprintf("n%d/%d.%d", client%3, client, restarts[client]),
			f: f, key: key, message: message, request: `[["poll"]]`,
		}
		if f == "send" {
			o.request = fmt.Sprintf(`[["send",%q,%d]]`, key, message)
		}
		s.addOp(o.actor, history.Invoke, f, o.request, "")
		return o
	}
	// Each step picks a client, and invokes, applies or completes its operation.
	for i := 1; i <= operations || len(inFlight) > 0; s.now += time.Millisecond {
		client := rng.IntN(clients)
		slot := slices.IndexFunc(inFlight, func(o *openOp) bool { return o.client == client })
		switch {
		case slot < 0 && i <= operations:
			inFlight = append(inFlight,
				invoke(client, []string{"send", "poll"}[rng.IntN(2)], strconv.Itoa(rng.IntN(3)), i))
			i++
		case slot < 0:
		case !inFlight[slot].applied && rng.IntN(2) == 0:
			apply(inFlight[slot])
		default:
			o := inFlight[slot]
			inFlight = slices.Delete(inFlight, slot, slot+1)
			switch {
			case o.applied && rng.IntN(8) > 0:
				s.addOp(o.actor, history.OK, o.f, o.reply, "")
			case o.f == "send" && !o.applied && rng.IntN(2) == 0:
				s.addOp(o.actor, history.Fail, o.f, o.request, "abort")
			default:
				s.addOp(o.actor, history.Info, o.f, o.request, "net-timeout")
				restarts[client]++
			}
		}
	}
	s.final = true
	for client := range clients {
		restarts[client]++
		for key := range 3 {
			o := invoke(client, "poll", strconv.Itoa(key), 0)
			apply(o)
			s.addOp(o.actor, history.OK, o.f, o.reply, "")
		}
	}
	s.run.Elapsed = s.now
	return s.run
}
