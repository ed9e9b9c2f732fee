package elle

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// commonNames gives the common name of each type of cycle.
var commonNames = map[string]string{
	"G0":                          "dirty write",
	"G1c":                         "circular information flow",
	"G1c-process":                 "read of a future write",
	"G1c-realtime":                "read of a future write",
	"G-single-item":               "read skew",
	"G-single-item-process":       "stale read",
	"G-single-item-realtime":      "stale read",
	"G-nonadjacent-item":          "long fork",
	"G-nonadjacent-item-process":  "long fork",
	"G-nonadjacent-item-realtime": "long fork",
	"G2-item":                     "write skew",
	"G2-item-process":             "write skew",
	"G2-item-realtime":            "write skew",
}

// An Explainer describes the anomalies in a history, as text or as a drawing.
type Explainer struct {
	Txns      []Txn
	Registers bool
	Where     func(txn int) string // describes a transaction, for example "n1 at 0.2 s"
}

// Explain describes an anomaly in text that has no final period. The text names the transactions
// T1, T2 and so on, in order of first mention.
func (x Explainer) Explain(a Anomaly) string {
	e := &explanation{Explainer: x}
	name := a.Type
	if commonName := commonNames[name]; commonName != "" {
		name += " (" + commonName + ")"
	} else if model, ok := strings.CutSuffix(name, "-cycle-exists"); ok {
		name += " (not " + cmp.Or(aliases[model], model) + ")"
	}
	if a.Cycle == nil {
		return name + ": " + e.describeNonCycle(a)
	}
	var steps []string
	for _, step := range a.Cycle {
		steps = append(steps, e.describeStep(step))
	}
	return name + ": " + strings.Join(steps, ". ") + ". No order of these transactions explains this"
}

// Details returns the text of Explain, followed by one line per transaction. Each line lists that
// transaction's micro-operations.
func (x Explainer) Details(a Anomaly) string {
	var b strings.Builder
	b.WriteString(x.Explain(a) + ".\n\n")
	for i, t := range a.txns() {
		fmt.Fprintf(&b, "T%d = %s:", i+1, x.Where(t))
		for _, op := range x.Txns[t].Ops {
			b.WriteString(" [" + x.formatOp(op) + "]")
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// txns returns the transactions that the anomaly involves, in the order in which Explain mentions
// them.
func (a Anomaly) txns() (all []int) {
	seen := map[int]bool{}
	add := func(at At) {
		if !seen[at.Txn] {
			seen[at.Txn] = true
			all = append(all, at.Txn)
		}
	}
	for _, at := range a.At {
		add(at)
	}
	for _, step := range a.Cycle {
		add(step.From)
		add(step.To)
	}
	return all
}

// formatOp formats a micro-operation in the notation of Jepsen's histories.
func (x Explainer) formatOp(op Op) string {
	switch {
	case !op.Write:
		return fmt.Sprintf("r %d %s", op.Key, x.formatRead(op.Found))
	case x.Registers:
		return fmt.Sprintf("w %d %d", op.Key, op.Value)
	}
	return fmt.Sprintf("append %d %d", op.Key, op.Value)
}

const maxShownValues = 12 // longer lists show only their last values

func (x Explainer) formatRead(found []int) string {
	if x.Registers && len(found) == 0 {
		return "null"
	}
	var values []string
	for _, v := range found {
		values = append(values, strconv.Itoa(v))
	}
	if n := len(values); n > maxShownValues {
		values = append([]string{"…"}, values[n-maxShownValues:]...)
	}
	if x.Registers {
		return values[0]
	}
	return "[" + strings.Join(values, " ") + "]"
}

// An explanation builds the text for one anomaly, and numbers the transactions as it mentions them.
type explanation struct {
	Explainer
	mentioned []int
}

// txnName returns T1, T2 and so on. On a transaction's first mention, it adds the description that
// Explainer.Where returns.
func (e *explanation) txnName(at At) string {
	for i, txn := range e.mentioned {
		if txn == at.Txn {
			return "T" + strconv.Itoa(i+1)
		}
	}
	e.mentioned = append(e.mentioned, at.Txn)
	return fmt.Sprintf("T%d (%s)", len(e.mentioned), e.Where(at.Txn))
}

func (e *explanation) op(at At) Op { return e.Txns[at.Txn].Ops[at.Op] }

func (e *explanation) describeStep(s Step) string {
	from, to := e.txnName(s.From), e.txnName(s.To)
	switch s.Kind {
	case Process:
		return fmt.Sprintf("%s ran before %s on the same client", from, to)
	case Realtime:
		return fmt.Sprintf("%s finished before %s started", from, to)
	}
	fromOp := e.op(s.From)
	key, toValue := e.op(s.To).Key, e.op(s.To).Value
	verb := "appended"
	if e.Registers {
		verb = "wrote"
	}
	switch {
	case s.Kind == WR:
		return fmt.Sprintf("%s %s %d to key %d, and %s read it", from, verb, fromOp.Value, key, to)
	case s.Kind == WW && e.Registers && e.hasRead(s.From.Txn, key, toValue):
		return fmt.Sprintf("%s wrote %d to key %d, and then read %d, which %s wrote",
			from, fromOp.Value, key, toValue, to)
	case s.Kind == WW:
		return fmt.Sprintf("%s %s %d to key %d before %s %s %d",
			from, verb, fromOp.Value, key, to, verb, toValue)
	case s.Kind&WW != 0:
		return fmt.Sprintf("The reads imply that %s %s %d to key %d before %s %s %d",
			from, verb, fromOp.Value, key, to, verb, toValue)
	}
	text := fmt.Sprintf("%s read %s from key %d, so it missed the %d that %s %s",
		from, e.formatRead(fromOp.Found), key, toValue, to, verb)
	if s.Kind != RW {
		text += ", which other reads show to be newer"
	}
	return text
}

// hasRead reports whether the transaction read the given value from the register with the given
// key.
func (e *explanation) hasRead(txn, key, value int) bool {
	return slices.ContainsFunc(e.Txns[txn].Ops, func(op Op) bool {
		return !op.Write && op.Key == key && slices.Equal(op.Found, []int{value})
	})
}

// describeNonCycle explains an anomaly that is not a cycle.
func (e *explanation) describeNonCycle(a Anomaly) string {
	if len(a.At) == 0 {
		return "the transactions depend on each other in a cycle, but too many are involved to show it"
	}
	first := a.At[0]
	txn, op := e.txnName(first), e.op(first)
	read := fmt.Sprintf("%s read %s from key %d", txn, e.formatRead(op.Found), op.Key)
	other := func() string { return e.txnName(a.At[1]) }
	switch a.Type {
	case "garbage-read":
		if a.Value == 0 {
			read += " (return null, not 0, if nothing was written)"
		}
		return fmt.Sprintf("%s, but no transaction wrote %d", read, a.Value)
	case "duplicate-elements":
		return fmt.Sprintf("%s, which contains %d twice", read, a.Value)
	case "internal":
		return read + ", which contradicts its own earlier operations:" + e.formatEarlierOps(first)
	case "future-read":
		return fmt.Sprintf("%s, but it only wrote %d later in the same transaction",
			read, e.op(a.At[1]).Value)
	case "G1a":
		return fmt.Sprintf("%s, but %d was written by %s, which failed", read, e.op(a.At[1]).Value, other())
	case "G1b":
		return fmt.Sprintf("%s, an intermediate state of %s, which wrote %d and then %d",
			read, other(), e.op(a.At[1]).Value, e.op(a.At[2]).Value)
	case "incompatible-order":
		return fmt.Sprintf("%s, and %s read %s. Neither list is a prefix of the other",
			read, other(), e.formatRead(e.op(a.At[1]).Found))
	case "lost-update":
		return fmt.Sprintf(
			"%s, and so did %s. Both then wrote to it without seeing each other's write", read, other())
	case "dirty-update":
		return fmt.Sprintf(
			"%s appended %d to key %d after %d, which was appended by %s, a failed transaction",
			txn, op.Value, op.Key, e.op(a.At[1]).Value, other())
	}
	return "the anomaly involves " + txn
}

// formatEarlierOps lists the earlier micro-operations of the given one's transaction that use the
// same key.
func (e *explanation) formatEarlierOps(at At) (text string) {
	for _, op := range e.Txns[at.Txn].Ops[:at.Op] {
		if op.Key == e.op(at).Key {
			text += " [" + e.formatOp(op) + "]"
		}
	}
	return text
}
