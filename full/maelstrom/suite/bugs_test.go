package suite

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const root = "../.."

// A bug is a one-line mistake that a test plants in the real source, and that the command maelstrom
// check must find. docs/maelstrom-check.md lists the same bugs.
type bug struct {
	name         string
	file         string
	right, wrong string // a Boolean expression, and its replacement
	before       string // the source text that precedes right, to make the match unique
	isStatement  bool   // right and wrong are statements, not Boolean expressions
	check        string // the check that must fail
	reason       string // part of its output
	tutorialSeed string // the seed whose output maelstrom/README.md shows, if any
}

var bugs = []bug{{
	name:   "never repair",
	file:   "internal/gossip/antientropy.go",
	before: "repair := ", right: "p.repairDue", wrong: "false",
	check: "chat's gossip", reason: "final read", tutorialSeed: "4",
}, {
	name:   "no causal order",
	file:   "internal/gossip/causal.go",
	before: "hasDeps := ", right: "n.accepted.Covers(e.Deps)", wrong: "true",
	check: "chat's gossip", reason: "causal order was violated",
}, {
	name:   "assume that every hash matches",
	file:   "internal/gossip/peer.go",
	before: "if ", right: "m.Hash == n.have.Hash()", wrong: "true",
	check: "chat's gossip", reason: "final read",
}, {
	name:   "reuse sequence numbers after a restore",
	file:   "internal/gossip/incarnation.go",
	before: "if ", right: "origin == n.own || origin == n.unconfirmed", wrong: "false",
	check: "chat's gossip", reason: "final read",
}, {
	name:   "reject every write after slot 12",
	file:   "internal/sharedlog/replica.go",
	before: "if ", right: "size > r.config.BatchBytesMax",
	wrong: "size > r.config.BatchBytesMax || r.last.Slot > 12 && !p.Done",
	check: "pay's log", reason: "writes on n",
}, {
	name:   "trust a stale read",
	file:   "internal/sharedlog/replica.go",
	before: "if ", right: "r.config.Exclusive", wrong: "true",
	check: "pay's log", reason: "is stale", tutorialSeed: "5",
}, {
	name:  "mistake another node's batch for ours",
	file:  "internal/sharedlog/replica.go",
	right: "b.Writer == p.batch.Writer && b.N == p.batch.N", wrong: "true",
	check: "pay's log", reason: "read",
}, {
	name:  "never recognize our own batch",
	file:  "internal/sharedlog/replica.go",
	right: "b.Writer == p.batch.Writer && b.N == p.batch.N", wrong: "false",
	check: "pay's log", reason: "to the log twice",
}, {
	name:  "acknowledge a write that timed out",
	file:  "internal/sharedlog/replica.go",
	right: "p.inDoubt = true // Next repeats the same create", wrong: "r.commitProposal()",
	isStatement: true,
	check:       "pay's log", reason: "read",
}, {
	name:        "read without asking a linearizable store",
	file:        "internal/sharedlog/replica.go",
	right:       "r.proposal = p // a get is enough to confirm that the state is not stale",
	wrong:       "for i, q := range requests { r.respond(q, prepared[i].Result, prepared[i].Err) }",
	isStatement: true,
	check:       "pay's log", reason: "is stale",
}, {
	name:  "spend held money",
	file:  "pay/ledger/move.go",
	right: "a.available()+change < 0", wrong: "a.natural(a.posted)+change < 0",
	check: "pay's ledger", reason: "not strictly serializable",
}, {
	name:   "drop a committed transfer",
	file:   "pay/ledger/shards.go",
	before: "local, ", right: "f.Commit", wrong: "false",
	check: "pay's ledger", reason: "returned a total of",
}}

func readSource(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Each bug can still be planted, and the manual describes the same edit.
func TestBugsApply(t *testing.T) {
	manual := strings.ReplaceAll(readSource(t, "docs/maelstrom-check.md"), `\|`, "|")
	for _, b := range bugs {
		if n := strings.Count(readSource(t, b.file), b.before+b.right); n != 1 {
			t.Errorf("%s: %s contains %q %d times, want once", b.name, b.file, b.before+b.right, n)
		}
		row := "| " + b.name + " | `" + b.file + "` | `" + b.before + b.right + "` | `" + b.before + b.wrong + "` |"
		if !strings.Contains(manual, row) {
			t.Errorf("docs/maelstrom-check.md lacks the row\n%s", row)
		}
	}
}
