package check

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/workload"

	"github.com/anishathalye/porcupine"
	"pgregory.net/rapid"
)

// bankScript builds a bank run from a script. Each line takes 10 ms:
//
//	n1 transfer 1 0 3 5   request 1 succeeds, and moves 5 from account 0 to account 3
//	n1 hold 2 0 3 5       the same for a hold
//	n1 capture 3 2        request 3 captures hold 2; void and refund are similar
//	n1 refuse void 4 2    the bank rejects the request
//	n1 away void 4 2      it fails with temporarily-unavailable
//	n1 lose void 4 2      it times out
//	n1 begin void 4 2     only the invocation; "end" is the ok completion
//	n1 read 0-5 3+5 1h7   since opening, account 0 lost 5, 3 gained 5, and 1 holds 7
//	final                 starts the final phase
func bankScript(text string) *history.Run {
	s := runBuilder{run: &history.Run{Workload: "bank"}, processes: map[string]int{}}
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		s.addBankLine(strings.Fields(line))
		s.now += 10 * time.Millisecond
	}
	s.run.Elapsed = s.now
	slices.Sort(s.run.Nodes)
	return s.run
}

func (s *runBuilder) addBankLine(words []string) {
	if words[0] == "final" {
		s.final = true
		return
	}
	actor, words := words[0], words[1:]
	outcome := "ok"
	if slices.Contains([]string{"refuse", "away", "lose", "begin", "end"}, words[0]) {
		outcome, words = words[0], words[1:]
	}
	f := words[0]
	request, reply := bankValue(words), bankValue(words)
	if f == "read" {
		request = ""
	}
	if outcome != "end" {
		s.addOp(actor, history.Invoke, f, request, "")
	}
	switch outcome {
	case "ok", "end":
		s.addOp(actor, history.OK, f, reply, "")
	case "refuse":
		s.addOp(actor, history.Fail, f, request, "precondition-failed")
	case "away":
		s.addOp(actor, history.Fail, f, request, "temporarily-unavailable")
	case "lose":
		s.addOp(actor, history.Info, f, request, "net-timeout")
	}
}

// bankValue returns the JSON value of an operation in the notation of bankScript.
func bankValue(words []string) string {
	v := workload.BankValue{}
	switch words[0] {
	case "read":
		b := openingBalances()
		// A change is an account's digit, then "+", "-" or "h" (held), and then an amount.
		for _, change := range words[1:] {
			n, _ := strconv.ParseInt(strings.Trim(change[1:], "+h"), 10, 64)
			if account := &b[change[0]-'0']; change[1] == 'h' {
				account.Held += n
			} else {
				account.Posted += n
			}
		}
		return balancesJSON(b)
	case "transfer", "hold":
		v.ID, v.From, v.To = words[1], words[2], words[3]
		v.Amount, _ = strconv.ParseInt(words[4], 10, 64)
	default:
		v.ID, v.Hold = words[1], words[2]
	}
	text, _ := json.Marshal(v)
	return string(text)
}

func balancesJSON(b balances) string {
	byAccount := map[string]funds{}
	for i, f := range b {
		byAccount[strconv.Itoa(i)] = f
	}
	text, _ := json.Marshal(byAccount)
	return string(text)
}

// Each case has a history that violates a rule (bad), a part of the reason expected for it, and a
// valid history that differs as little as possible (good). Accounts 0, 1, 2 and so on open with 10,
// 20, 30 and so on. The histories use the notation of bankScript. In short:
//   - "transfer ID FROM TO AMOUNT" and "hold ID FROM TO AMOUNT" are requests.
//   - "capture ID HOLD", "void ID HOLD" and "refund ID HOLD" settle an earlier hold.
//   - "read 0-5 3+5 1h7" returns the opening balances, except that account 0 has 5 less, account 3
//     has 5 more, and account 1 has 7 on hold.
func TestBankRules(t *testing.T) {
	for _, c := range []struct {
		name, bad, reason string
		want              Verdict
		good              string
	}{
		{
			name:   "torn read",
			bad:    "n1 transfer 1 0 3 5\nn1 read 0-5\nfinal\nn1 read 0-5 3+5",
			reason: "n1's read at 0.011 s returned a total of 355, but the bank holds 360",
			want:   False,
			good:   "n1 transfer 1 0 3 5\nn1 read 0-5 3+5\nfinal\nn1 read 0-5 3+5",
		},
		{
			name:   "overdrawn",
			bad:    "n1 hold 1 0 3 8\nn1 transfer 2 0 3 8\nfinal\nn1 read 0-8 3+8 0h8",
			reason: "account 0 is overdrawn: its balance is 2, with 8 on hold",
			want:   False,
			good:   "n1 hold 1 0 3 8\nn1 transfer 2 0 3 2\nfinal\nn1 read 0-2 3+2 0h8",
		},
		{
			name:   "negative held amount",
			bad:    "n1 transfer 1 0 3 1\nfinal\nn1 read 0-1 3+1 2h-1",
			reason: "account 2 is overdrawn",
			want:   False,
			good:   "n1 transfer 1 0 3 1\nfinal\nn1 read 0-1 3+1",
		},
		{
			name: "captured and voided",
			bad:  "n1 hold 1 0 3 8\nn1 capture 2 1\nn1 void 3 1\nfinal\nn1 read 0-8 3+8",
			reason: "hold 1 was settled twice: n1 acknowledged capture 2 at 0.011 s, " +
				"and n1 acknowledged void 3 at 0.021 s",
			want: False,
			good: "n1 hold 1 0 3 8\nn1 capture 2 1\nn1 refuse void 3 1\nfinal\nn1 read 0-8 3+8",
		},
		{
			name:   "captured twice",
			bad:    "n1 hold 1 0 3 5\nn1 capture 2 1\nn2 capture 3 1\nfinal\nn1 read 0-10 3+10",
			reason: "hold 1 was settled twice",
			want:   False,
			good: "n1 hold 1 0 3 5\nn1 capture 2 1\nn2 capture 2 1\nfinal\nn1 read 0-5 3+5\n" +
				"n2 read 0-5 3+5",
		},
		{
			name:   "refunded twice",
			bad:    "n1 hold 1 0 3 5\nn1 capture 2 1\nn1 refund 3 1\nn2 refund 4 1\nfinal\nn1 read 0+5 3-5",
			reason: "n1 acknowledged refund 3 at 0.021 s, and n2 acknowledged refund 4",
			want:   False,
			good: "n1 hold 1 0 3 5\nn1 capture 2 1\nn1 refund 3 1\nn2 refuse refund 4 1\nfinal\n" +
				"n1 read\nn2 read",
		},
		{
			name: "acknowledged and rejected",
			bad: "n1 transfer 1 0 3 5\nn2 refuse transfer 1 0 3 5\nfinal\nn1 read 0-5 3+5\n" +
				"n2 read 0-5 3+5",
			reason: "transfer 1 has two outcomes: " +
				"n1 acknowledged it at 0.001 s, and n2 rejected it at 0.011 s",
			want: False,
			good: "n1 transfer 1 0 3 5\nn2 away transfer 1 0 3 5\nfinal\nn1 read 0-5 3+5\nn2 read 0-5 3+5",
		},
		{
			name: "a rejected request succeeds on retry",
			bad: "n1 refuse transfer 1 0 3 11\nn1 transfer 2 3 0 11\nn1 transfer 1 0 3 11\n" +
				"final\nn1 read",
			reason: "has two outcomes",
			want:   False,
			good: "n1 refuse transfer 1 0 3 11\nn1 transfer 2 3 0 11\n" +
				"n1 refuse transfer 1 0 3 11\nfinal\nn1 read 3-11 0+11",
		},
		{
			name: "applied twice",
			bad:  "n1 transfer 1 0 3 5\nn2 transfer 1 0 3 5\nfinal\nn1 read 0-10 3+10\nn2 read 0-10 3+10",
			reason: "n1's final read at 0.031 s is wrong about account 0: " +
				"its balance is 0, but the acknowledged requests result in 5",
			want: False,
			good: "n1 transfer 1 0 3 5\nn2 transfer 1 0 3 5\nfinal\nn1 read 0-5 3+5\nn2 read 0-5 3+5",
		},
		{
			name:   "lost transfer",
			bad:    "n1 transfer 1 0 3 5\nn1 transfer 2 1 3 5\nfinal\nn1 read 0-5 3+5",
			reason: "account 1: its balance is 20, but the acknowledged requests result in 15",
			want:   False,
			good:   "n1 transfer 1 0 3 5\nn1 lose transfer 2 1 3 5\nfinal\nn1 read 0-5 3+5",
		},
		{
			name:   "applied despite a definite error",
			bad:    "n1 transfer 1 0 3 5\nn1 away transfer 2 1 3 5\nfinal\nn1 read 0-5 1-5 3+10",
			reason: "account 1: its balance is 15, but the acknowledged requests result in 20",
			want:   False,
			good:   "n1 transfer 1 0 3 5\nn1 lose transfer 2 1 3 5\nfinal\nn1 read 0-5 1-5 3+10",
		},
		{
			name:   "hold lost",
			bad:    "n1 hold 1 0 3 5\nfinal\nn1 read",
			reason: "account 0: its held amount is 0, but the acknowledged requests result in 5",
			want:   False,
			good:   "n1 hold 1 0 3 5\nfinal\nn1 read 0h5",
		},
		{
			name:   "lost after a timeout and a successful retry",
			bad:    "n1 lose transfer 1 0 3 5\nn2 transfer 1 0 3 5\nfinal\nn1 read\nn2 read",
			reason: "the acknowledged requests result in 5",
			want:   False,
			good: "n1 lose transfer 1 0 3 5\nn1/2 read 0-5 3+5\nn2 transfer 1 0 3 5\nfinal\n" +
				"n1 read 0-5 3+5\nn2 read 0-5 3+5",
		},
		{
			name: "stale read",
			bad:  "n1 transfer 1 0 3 5\nn2 read\nfinal\nn1 read 0-5 3+5\nn2 read 0-5 3+5",
			reason: "the operations are not strictly serializable: " +
				"at 0.011 s, n2 returned the balances 0:10 1:20",
			want: False,
			good: "n1 begin transfer 1 0 3 5\nn2 read\nn1 end transfer 1 0 3 5\nfinal\n" +
				"n1 read 0-5 3+5\nn2 read 0-5 3+5",
		},
		{
			name:   "a transfer appears and disappears",
			bad:    "n1 lose transfer 1 0 3 5\nn2 read 0-5 3+5\nn2 read\nfinal\nn1 read\nn2 read",
			reason: "serializable: at 0.021 s, n2 ",
			want:   False,
			good: "n1 lose transfer 1 0 3 5\nn2 read\nn2 read 0-5 3+5\nfinal\n" +
				"n1/2 transfer 9 1 2 1\nn1 read 0-5 3+5 1-1 2+1\nn2 read 0-5 3+5 1-1 2+1",
		},
		{
			name:   "rejected despite sufficient funds",
			bad:    "n1 transfer 1 0 3 5\nn1 refuse transfer 2 0 3 5\nfinal\nn1 read 0-5 3+5",
			reason: `at 0.011 s, n1 rejected the transfer {"id":"2"`,
			want:   False,
			good:   "n1 transfer 1 0 3 5\nn1 refuse transfer 2 0 3 6\nfinal\nn1 read 0-5 3+5",
		},
		{
			name:   "accepted without funds",
			bad:    "n1 transfer 1 0 3 11\nn1 transfer 2 3 0 11\nfinal\nn1 read",
			reason: "at 0.001 s, n1 acknowledged the transfer",
			want:   False,
			good: "n1 begin transfer 1 0 3 11\nn2 transfer 2 3 0 11\nn1 end transfer 1 0 3 11\n" +
				"final\nn1 read\nn2 read",
		},
		{
			name:   "captured before it was held",
			bad:    "n2 capture 2 1\nn1 hold 1 0 3 5\nfinal\nn1 read 0-5 3+5\nn2 read 0-5 3+5",
			reason: "no order of",
			want:   False,
			good: "n1 begin hold 1 0 3 5\nn2 capture 2 1\nn1 end hold 1 0 3 5\nfinal\n" +
				"n1 read 0-5 3+5\nn2 read 0-5 3+5",
		},
		{
			name:   "capture of a rejected hold",
			bad:    "n1 refuse hold 1 0 3 50\nn1 capture 2 1\nfinal\nn1 read 0-50 3+50",
			reason: "overdrawn",
			want:   False,
			good:   "n1 refuse hold 1 0 3 50\nn1 refuse capture 2 1\nn1 hold 3 0 3 1\nfinal\nn1 read 0h1",
		},
		{
			name: "refund rejected despite sufficient funds",
			bad: "n1 hold 1 3 0 5\nn1 capture 2 1\nn1 transfer 3 0 3 10\nn1 refuse refund 4 1\n" +
				"final\nn1 read 0-5 3+5",
			reason: "rejected the refund",
			want:   False,
			good: "n1 hold 1 3 0 5\nn1 capture 2 1\nn1 transfer 3 0 3 12\nn1 refuse refund 4 1\n" +
				"final\nn1 read 0-7 3+7",
		},
		{
			name:   "nothing acknowledged",
			bad:    "n1 refuse transfer 1 0 3 50\nfinal\nn1 read",
			reason: "no transfer or hold was acknowledged",
			want:   Unknown,
			good:   "n1 transfer 1 0 3 5\nfinal\nn1 read 0-5 3+5",
		},
		{
			name:   "no final read",
			bad:    "n1 transfer 1 0 3 5\nn1 read 0-5 3+5",
			reason: "the run had no final read",
			want:   Unknown,
			good:   "n1 transfer 1 0 3 5\nfinal\nn1 read 0-5 3+5",
		},
		{
			name:   "final read timed out",
			bad:    "n1 transfer 1 0 3 5\nfinal\nn1 read 0-5 3+5\nn2 lose read",
			reason: "the final state of n2 is unknown",
			want:   Unknown,
			good:   "n1 transfer 1 0 3 5\nfinal\nn1 read 0-5 3+5\nn2 read 0-5 3+5",
		},
		{
			name:   "the only transfer timed out",
			bad:    "n1 lose transfer 1 0 3 5\nn1 read\nfinal\nn1 read",
			reason: "no transfer succeeded in 1 attempt",
			want:   False,
			good: "n1 lose transfer 1 0 3 5\nn1/2 refuse void 2 7\nn1/2 transfer 3 1 2 1\nfinal\n" +
				"n1/2 read 1-1 2+1",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantVerdict(t, bankScript(c.bad), Options{}, c.want, c.reason)
			if c.good != "" {
				wantVerdict(t, bankScript(c.good), Options{}, True, "")
			}
		})
	}
}

func TestMalformedBankReadsAreInvalid(t *testing.T) {
	withExtraAccount := strings.Replace(balancesJSON(openingBalances()), `{"0"`, `{"x":{"posted":0,"held":0},"0"`, 1)
	for value, want := range map[string]string{
		`[1]`:                         "n1's read at 0.001 s did not return balances: it returned [1]",
		`{"0":{"posted":1,"held":0}}`: "is missing account 1",
		`{"0":{"posted":1,"helb":0}}`: "did not return balances",
		`{"0":{"posted":1.5}}`:        "did not return balances",
		`{"0":null}`:                  "is missing account 0",
		withExtraAccount:              "an account that does not exist",
	} {
		run := bankScript("n1 read\nn1 transfer 1 0 3 5\nfinal\nn1 read 0-5 3+5")
		run.Ops[1].Value = json.RawMessage(value)
		wantVerdict(t, run, Options{}, False, want)
	}
}

// If the search over all accounts exceeds its limits, each account is searched separately, and a
// violation in one account is still found.
func TestBankSearchIsBounded(t *testing.T) {
	// In a script, "lose" marks a request that times out. Such a transfer may or may not have taken
	// effect, so the search must try every subset of these transfers.
	var timedOutTransfers strings.Builder
	for i := range 60 {
		// Each transfer is between two of the accounts 1 to 7. The distance from the source to the
		// destination is 1 to 6, wrapping around after account 7, so the two always differ.
		distance := 1 + (i/7)%6
		from, to := 1+i%7, 1+(i+distance)%7
		amount := 1 + i%9
		// Client i sends request i to n1.
		fmt.Fprintf(&timedOutTransfers, "n1/%d lose transfer %d %d %d %d\n", i, i, from, to, amount)
	}
	timedOutTransfers.WriteString("n1/60 lose transfer 60 0 1 5\n")
	// Transfer 60 takes 5 from account 0. That effect appears in one read, and disappears in the next.
	run := bankScript(timedOutTransfers.String() +
		"n2 transfer 61 0 2 1\nn2 read 0-6 1+5 2+1\nn2 read 0-1 2+1\n" +
		"final\nn1 read 0-1 2+1\nn2 read 0-1 2+1")
	r := wantVerdict(t, run, Options{}, False, "account 0 is not linearizable: at ")
	wantNote(t, r, "each account was checked separately")
}

// A correct bank is never invalid, even with concurrent operations, repeated requests and lost
// replies.
func TestCorrectBankIsNeverInvalid(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		seed := rapid.Uint64().Draw(t, "seed")
		run := correctBankRun(rand.New(rand.NewPCG(seed, 1)),
			rapid.IntRange(1, 60).Draw(t, "operations"), rapid.IntRange(1, 6).Draw(t, "clients"))
		if r := Check(run, Options{FaultsRequested: true}); r.Strict == False {
			t.Fatalf("Check of a correct bank is false, want true or unknown; reasons: %q", r.Reasons)
		}
	})
}

// correctBankRun returns the history of a bank that applies each operation atomically, between its
// invocation and its completion.
func correctBankRun(rng *rand.Rand, operations, clients int) *history.Run {
	load, _ := workload.New("bank", workload.Options{})
	s := &runBuilder{run: &history.Run{Workload: "bank"}, processes: map[string]int{}}
	model := newBankModel(allAccounts, nil, operations)
	state := model.porcupineModel().Init().(bankState)
	requests := &bankRun{byID: map[string]*moneyOp{}}
	outcomes := map[string]bool{} // by request ID, whether it was accepted
	type openOp struct {
		actor      string
		inv        workload.Invocation
		decided    bool
		readResult string
		ok         bool
	}
	var inFlight []*openOp
	decide := func(o *openOp) {
		o.decided = true
		if o.inv.F == "read" {
			o.readResult, o.ok = balancesJSON(state.balances), true
			return
		}
		var v workload.BankValue
		json.Unmarshal(o.inv.Value, &v)
		if accepted, isRepeat := outcomes[v.ID]; isRepeat {
			o.ok = accepted
			return
		}
		req := requests.byID[v.ID]
		state, o.ok = model.apply(state, req)
		outcomes[v.ID] = o.ok
	}
	// Each step randomly invokes an operation, applies one, or completes one.
	for invoked := 0; invoked < operations || len(inFlight) > 0; s.now += time.Millisecond {
		switch step := rng.IntN(3); {
		case step == 0 && invoked < operations && len(inFlight) < clients:
			o := &openOp{actor: fmt.Sprintf("n%d/%d", rng.IntN(3), invoked), inv: load.Next(rng, workload.Worker{})}
			if o.inv.F != "read" {
				var v workload.BankValue
				json.Unmarshal(o.inv.Value, &v)
				if requests.byID[v.ID] == nil {
					requests.byID[v.ID] = requests.newMoneyOp(o.inv.F, v)
				}
			}
			inFlight = append(inFlight, o)
			s.addOp(o.actor, history.Invoke, o.inv.F, string(o.inv.Value), "")
			invoked++
		case len(inFlight) == 0:
		case step == 1:
			if o := inFlight[rng.IntN(len(inFlight))]; !o.decided {
				decide(o)
			}
		default:
			n := rng.IntN(len(inFlight))
			o := inFlight[n]
			inFlight = slices.Delete(inFlight, n, n+1)
			lost := rng.IntN(8) == 0
			if !o.decided && !lost {
				decide(o)
			}
			switch {
			case lost:
				s.addOp(o.actor, history.Info, o.inv.F, string(o.inv.Value), "net-timeout")
			case !o.ok:
				s.addOp(o.actor, history.Fail, o.inv.F, string(o.inv.Value), "precondition-failed")
			case o.inv.F == "read":
				s.addOp(o.actor, history.OK, o.inv.F, o.readResult, "")
			default:
				s.addOp(o.actor, history.OK, o.inv.F, string(o.inv.Value), "")
			}
		}
	}
	s.run.Elapsed = s.now
	return s.run
}

// On small valid and invalid histories, the search agrees with a brute-force search of all orders.
func TestSearchAgreesWithAllOrders(t *testing.T) {
	legal, illegal := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1))
		run := correctBankRun(rng, 6, 3)
		for i := range run.Ops { // corrupt some reads, and turn some rejections into successes
			if op := &run.Ops[i]; op.F == "read" && op.Type == history.OK && rng.IntN(2) == 0 {
				var b bankRead
				b.parse(op.Value)
				b.balances[rng.IntN(2)].Posted++
				b.balances[rng.IntN(2)].Posted--
				op.Value = json.RawMessage(balancesJSON(b.balances))
			} else if op.Type == history.Fail && rng.IntN(4) == 0 {
				op.Type, op.Error = history.OK, history.Error{}
			}
		}
		b := newBankRun(newOperations(run, Options{}))
		b.parseReads(&rule{})
		m := newBankModel(allAccounts, b.porcupineOps(allAccounts, len(run.Ops), true), b.numHolds)
		want := searchInvalid
		if hasValidBankOrder(m, m.porcupineModel().Init().(bankState), m.ops) {
			want = searchValid
			legal++
		} else {
			illegal++
		}
		if got := b.search(allAccounts, len(run.Ops)); got != want {
			t.Fatalf("search = %v, want %v as in the brute-force search", got, want)
		}
		for i := range workload.BankAccounts {
			if want == searchValid && b.search(i, len(run.Ops)) != searchValid {
				t.Fatalf("search(account %d) found no order, want one because all accounts together have one",
					i)
			}
		}
	})
	if legal == 0 || illegal == 0 {
		t.Errorf("%d legal and %d illegal histories, want some of both", legal, illegal)
	}
}

// hasValidBankOrder tries every order of the operations that respects real-time order.
func hasValidBankOrder(m *bankModel, s bankState, rest []porcupine.Operation) bool {
	if len(rest) == 0 {
		return true
	}
	for i, op := range rest {
		if slices.ContainsFunc(rest, func(other porcupine.Operation) bool { return other.Return < op.Call }) {
			continue
		}
		next, ok := m.step(s, op.Input, op.Output)
		if ok && hasValidBankOrder(m, next, slices.Delete(slices.Clone(rest), i, i+1)) {
			return true
		}
	}
	return false
}
