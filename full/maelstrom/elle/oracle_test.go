package elle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/testsize"
)

// An oracle checks a small history by trying every order of its transactions.
type oracle struct {
	txns      []Txn
	registers bool
	order     Kind // Process or Realtime if that order must be respected, or else 0
	// If snapshots is set, a transaction is allowed to read from an older state, as long as the
	// keys that it writes have not changed since that state (snapshot isolation).
	snapshots bool
}

// A database holds the values that were written to each key, in order.
type database [3][]int

// A state is the database after a transaction. txn is that transaction's index, or -1 for the
// initial state.
type state struct {
	database
	txn int
}

// hasValidOrder reports whether the remaining transactions have an order in which every read
// returns its recorded result. The order must include all OK transactions. Transactions with an
// unknown outcome are optional. Bit i of done is set if transaction i is already placed, and past
// holds the states so far.
func (o *oracle) hasValidOrder(done uint, past []state) bool {
	okRemains := false
	for i, t := range o.txns {
		if done&(1<<i) != 0 || t.Outcome == Failed {
			continue
		}
		okRemains = okRemains || t.Outcome == OK
		if o.isBlocked(i, done) {
			continue
		}
		current := past[len(past)-1]
		// Try each allowed snapshot, starting with the newest.
		for at := len(past) - 1; at >= 0; at-- {
			next, ok := o.execute(t, past[at].database, current.database)
			if ok && o.hasValidOrder(done|1<<i, append(slices.Clip(past), state{next, i})) {
				return true
			}
			if !o.snapshots || o.mustPrecede(past[at].txn, i) {
				break
			}
		}
	}
	return !okRemains
}

// isBlocked reports whether a transaction that is not yet placed must precede transaction i.
func (o *oracle) isBlocked(i int, done uint) bool {
	for other := range o.txns {
		if done&(1<<other) == 0 && o.mustPrecede(other, i) {
			return true
		}
	}
	return false
}

func (o *oracle) mustPrecede(i, j int) bool {
	if i < 0 || o.txns[i].Outcome != OK {
		return false
	}
	if o.order == Process {
		return i < j && o.txns[i].Process == o.txns[j].Process && o.txns[j].Outcome == OK
	}
	return o.order == Realtime && o.txns[i].Done < o.txns[j].Invoked
}

// execute runs t on a snapshot and applies its writes to current. It returns false if a read
// differs from the recorded result, or if a written key has changed since the snapshot.
func (o *oracle) execute(t Txn, snapshot, current database) (database, bool) {
	for _, op := range t.Ops {
		state := snapshot[op.Key]
		switch {
		case op.Write:
			if !slices.Equal(current[op.Key], state) {
				return current, false
			}
			snapshot[op.Key] = append(state[:len(state):len(state)], op.Value)
			current[op.Key] = snapshot[op.Key]
		case t.Outcome == OK:
			if o.registers {
				state = state[max(0, len(state)-1):]
			}
			if !slices.Equal(state, op.Found) {
				return current, false
			}
		}
	}
	return current, true
}

// randomHistory returns the history of a database that executes each transaction atomically. With
// staleReads, a transaction reads a random state that is up to three transactions old. The last
// transaction sometimes reads all keys.
func randomHistory(rng *rand.Rand, registers, staleReads bool) []Txn {
	past := make([]database, 1)
	value := 0
	n := 2 + rng.IntN(6)
	var txns []Txn
	for i := range n {
		t := Txn{
			Process: rng.IntN(4),
			Invoked: 10*i - rng.IntN(30),
			Done:    10*i + 1 + rng.IntN(30),
			Outcome: Outcome(max(0, rng.IntN(12)-9)), // 1 in 12 fails, and 1 in 12 is unknown
		}
		commits := t.Outcome == OK || t.Outcome == Unknown && rng.IntN(2) == 0
		for range 1 + rng.IntN(3) {
			t.Ops = append(t.Ops, Op{Write: rng.IntN(2) == 0, Key: rng.IntN(len(past[0]))})
		}
		if i == n-1 && rng.IntN(2) == 0 {
			t.Outcome = OK
			t.Ops = []Op{{Key: 0}, {Key: 1}, {Key: 2}}
			commits = true
		}
		current := past[i]
		snapshot := current
		if staleReads {
			snapshot = past[max(0, i-rng.IntN(4))]
		}
		for j := range t.Ops {
			op := &t.Ops[j]
			state := &snapshot[op.Key]
			switch {
			case op.Write:
				value++
				op.Value = value
				*state = append(slices.Clone(*state), value)
				current[op.Key] = append(slices.Clone(current[op.Key]), value)
			case t.Outcome == OK && registers:
				op.Found = (*state)[max(0, len(*state)-1):]
			case t.Outcome == OK:
				op.Found = *state
			}
		}
		if !commits {
			current = past[i]
		}
		txns, past = append(txns, t), append(past, current)
	}
	slices.SortStableFunc(txns, func(a, b Txn) int { return a.Invoked - b.Invoked })
	return txns
}

// mutateHistory makes one random change, which might make the history invalid.
func mutateHistory(rng *rand.Rand, txns []Txn) {
	t := &txns[rng.IntN(len(txns))]
	firstRead := func(t *Txn) *Op {
		if i := slices.IndexFunc(t.Ops, func(op Op) bool { return !op.Write }); i >= 0 && t.Outcome == OK {
			return &t.Ops[i]
		}
		return &Op{}
	}
	a, b := firstRead(t), firstRead(&txns[rng.IntN(len(txns))])
	switch rng.IntN(6) {
	case 0:
		t.Outcome = Unknown
	case 1:
		t.Outcome = Failed
	case 2: // swap the results of two reads
		if a.Key == b.Key {
			a.Found, b.Found = b.Found, a.Found
		}
	case 3: // move the transaction in time
		shift := rng.IntN(100) - 50
		t.Invoked, t.Done = t.Invoked+shift, t.Done+shift
	case 4: // replace an element of a read
		if len(a.Found) > 0 {
			a.Found = slices.Clone(a.Found)
			a.Found[rng.IntN(len(a.Found))] = 1 + rng.IntN(9)
		}
	case 5: // drop the last element of a read
		if len(a.Found) > 0 {
			a.Found = a.Found[:len(a.Found)-1]
		}
	}
	for i := range txns {
		if txns[i].Outcome != OK {
			for j := range txns[i].Ops {
				txns[i].Ops[j].Found = nil
			}
		}
	}
	slices.SortStableFunc(txns, func(a, b Txn) int { return a.Invoked - b.Invoked })
}

// Check must agree with the oracle on small random histories. It must reject at least 998 of 1000
// invalid histories, and accept every valid one. The number of histories for each model is 5 times
// the environment variable DONGNE_SEEDS (default 25).
func TestCheckAgreesWithOracle(t *testing.T) {
	for _, o := range []struct {
		model string
		oracle
	}{
		{"strict-serializable", oracle{order: Realtime}},
		{"strong-session-serializable", oracle{order: Process}},
		{"serializable", oracle{}},
		{"strong-snapshot-isolation", oracle{order: Realtime, snapshots: true}},
		{"strong-session-snapshot-isolation", oracle{order: Process, snapshots: true}},
		{"snapshot-isolation", oracle{snapshots: true}},
	} {
		for _, o.registers = range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, registers %v", o.model, o.registers), func(t *testing.T) {
				o.compare(t, o.model)
			})
		}
	}
}

func (o oracle) compare(t *testing.T, model string) {
	seeds := 5 * testsize.Number(t, "DONGNE_SEEDS", 25)
	invalid, missed := 0, 0
	example := ""
	for seed := range uint64(seeds) {
		o.txns = historyForSeed(seed, o.registers)
		result, err := Check(o.txns, Options{Registers: o.registers, Models: []string{model}})
		if err != nil {
			t.Fatalf("seed %d: Check returned the error %v, want none", seed, err)
		}
		for _, a := range result.Anomalies {
			if strings.HasSuffix(a.Type, "-cycle-exists") && a.Cycle == nil {
				t.Errorf("seed %d: Check reported %s without a cycle, want one:\n%s",
					seed, a.Type, formatTxns(o.txns))
			}
		}
		if o.hasValidOrder(0, []state{{txn: -1}}) {
			if len(result.Bad) > 0 {
				t.Fatalf("seed %d: Check found %v, want no anomaly because a valid order exists:\n%s",
					seed, result.Bad, formatTxns(o.txns))
			}
			continue
		}
		invalid++
		if len(result.Bad) == 0 {
			missed++
			example = fmt.Sprintf("seed %d: Check found no anomaly, but no valid order exists:\n%s",
				seed, formatTxns(o.txns))
		}
	}
	t.Logf("%d of %d histories are invalid, and Check missed %d. %s", invalid, seeds, missed, example)
	if invalid < seeds/20 || missed*500 > invalid {
		t.Errorf("Check missed %d of %d invalid histories, want at most 1 in 500 of at least %d",
			missed, invalid, seeds/20)
	}
}

// historyForSeed returns a history with stale reads for an even seed, and a correct history with a
// few mutations for an odd seed.
func historyForSeed(seed uint64, registers bool) []Txn {
	rng := rand.New(rand.NewPCG(seed, 1))
	if seed%2 == 0 {
		return randomHistory(rng, registers, true)
	}
	txns := randomHistory(rng, registers, false)
	for range rng.IntN(6) {
		mutateHistory(rng, txns)
	}
	return txns
}

func formatTxns(txns []Txn) string {
	var b strings.Builder
	s := Explainer{}
	for _, t := range txns {
		fmt.Fprintf(&b, "%d-%d outcome %d:", t.Invoked, t.Done, t.Outcome)
		for _, op := range t.Ops {
			fmt.Fprintf(&b, " [%s]", s.formatOp(op))
		}
		b.WriteByte('\n')
	}
	return b.String()
}
