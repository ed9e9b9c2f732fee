//go:build system

package test

import (
	"strings"
	"testing"
)

// A plantedBug is a change to a service's main.go that the service's own tests must catch.
type plantedBug struct {
	name      string
	old, new  string
	test      string // the test in main_test.go that fails
	isChecked bool   // if so, the harness must catch it too
}

var chatBugs = []plantedBug{{
	name: "no retry after an error",
	old:  "time.Sleep(time.Second)",
	new:  "return",
	test: "TestFollow",
}, {
	name: "error path keeps the lock",
	old:  "time.Sleep(time.Second)",
	new:  "n.mu.Lock()\ntime.Sleep(time.Second)",
	test: "TestFollow",
}, {
	name:      "no duplicate filter",
	old:       "return e.Number <= n.have[e.Origin]",
	new:       "return false",
	test:      "TestGossip",
	isChecked: true,
}, {
	name: "position off by one",
	old:  "max(peerHas[origin], 0)",
	new:  "max(peerHas[origin]+1, 0)",
	test: "TestGossip",
}, {
	name: "newest batch sent first",
	old:  "unseen[:min(limit, len(unseen))]",
	new:  "unseen[max(len(unseen)-limit, 0):]",
	test: "TestGossip",
}, {
	name: "origin reused",
	old:  "rand.Text()[:12]",
	new:  "rand.Text()[:0]",
	test: "TestRestart",
}, {
	name:      "no causal order",
	old:       "slices.Sort(found)",
	test:      "TestGossip",
	isChecked: true,
}, {
	name: "only own events served",
	old:  "for origin := range n.positions {",
	new:  "for _, origin := range []string{n.origin} {",
	test: "TestGossip",
}, {
	name:      "journal not written",
	old:       "return n.commit(events)",
	new:       "n.apply(events)\nreturn nil",
	test:      "TestRestart",
	isChecked: true,
}, {
	name: "new events wake no peer",
	old:  "close(n.changed)",
	test: "TestFollow",
}, {
	name: "history in arrival order",
	old:  "i, _ := slices.BinarySearchFunc(n.messages[m.Room], m.ID, compareID)",
	new:  "i := len(n.messages[m.Room])",
	test: "TestGossip",
}, {
	name: "clock not raised",
	old:  "max(time.Now().UnixMicro(), n.clock+1)",
	new:  "time.Now().UnixMicro()",
	test: "TestClockExceedsStoredEvents",
}, {
	name:      "stream drops remote messages",
	old:       "f.add(e)",
	new:       "if e.Origin == n.origin { f.add(e) }",
	test:      "TestFollow",
	isChecked: true,
}, {
	name:      "history skips a message between pages",
	old:       "return oldest.ID",
	new:       "return latest[len(latest)-1].ID",
	test:      "TestManyMessages",
	isChecked: true,
}}

var payBugs = []plantedBug{{
	name: "compare-and-swap result ignored",
	old:  "if created {",
	new:  "if _ = created; true {",
	test: "TestMoneyIsConservedAndARetryPaysOnce",
}, {
	name: "store error reported as success",
	old:  "l.log.create(rec.Slot, rec)",
	new:  "l.log.create(rec.Slot, rec)\nif err != nil { return rec, false, nil }",
	test: "TestMoneyIsConservedAndARetryPaysOnce",
}, {
	name:      "retry with another key",
	old:       "l.log.create(rec.Slot, rec)",
	new:       "l.log.create(rec.Slot, rec)\nif err != nil { id.Key += `-retry`; continue }",
	test:      "TestMoneyIsConservedAndARetryPaysOnce",
	isChecked: true,
}, {
	name: "record applied after a store error",
	old:  "l.log.create(rec.Slot, rec)",
	new:  "l.log.create(rec.Slot, rec)\nif err != nil { l.apply(rec) }",
	test: "TestMoneyIsConservedAndARetryPaysOnce",
}, {
	name:      "keys of other writers forgotten",
	old:       "l.apply(rec)\n\treturn nil",
	new:       "l.apply(rec)\ndelete(l.outcomes, rec.ID)\nreturn nil",
	test:      "TestMoneyIsConservedAndARetryPaysOnce",
	isChecked: true,
}, {
	name: "key not checked again after catchUp",
	old:  "for {\n\t\tearlier := l.outcome(id)",
	new:  "earlier := l.outcome(id)\nfor {",
	test: "TestMoneyIsConservedAndARetryPaysOnce",
}, {
	name:      "overdraft allowed",
	old:       "case balance < 0:",
	new:       "case false:",
	test:      "TestAPI",
	isChecked: true,
}, {
	name:      "payer's leg dropped",
	old:       "range t.Legs {",
	new:       "range t.Legs[1:] {",
	test:      "TestAPI",
	isChecked: true,
}, {
	name: "slot skipped after a read error",
	old:  "return l.log.read(l.nextSlot, l.applyNext)",
	new:  "err := l.log.read(l.nextSlot, l.applyNext)\nif err != nil { l.nextSlot++ }\nreturn err",
	test: "TestMoneyIsConservedAndARetryPaysOnce",
}, {
	name: "no lock in commit",
	old:  "l.mu.Lock()\n\tdefer l.mu.Unlock()\n\tfor {",
	new:  "for {",
	test: "TestConcurrentSpending",
}, {
	name: "stale decision reused",
	old:  "rec = cmd.decide(l, id.User)",
	new:  "rec = cmp.Or(rec, cmd.decide(l, id.User))",
	test: "TestMoneyIsConservedAndARetryPaysOnce",
}, {
	name: "fingerprint not compared",
	old:  "earlier.Fingerprint != fingerprint",
	new:  "false",
	test: "TestAPI",
}, {
	name: "account skips catchUp",
	old:  "l.catchUp(); err != nil {\n\t\treturn account{}",
	new:  "error(nil); err != nil {\nreturn account{}",
	test: "TestConcurrentSpending",
}, {
	name:      "balance doubled",
	old:       "return a, nil",
	new:       "a.Posted.Amount *= 2\nreturn a, nil",
	test:      "TestAPI",
	isChecked: true,
}, {
	name:      "success after five store errors",
	old:       "l.log.create(rec.Slot, rec)",
	new:       "l.log.create(rec.Slot, rec)\nif isFifth(err) { return rec, false, nil }",
	test:      "TestLastingOutage",
	isChecked: true,
}, {
	name:      "slot skipped after five store errors",
	old:       "l.log.create(rec.Slot, rec)",
	new:       "l.log.create(rec.Slot, rec)\nif isFifth(err) { l.nextSlot++ }",
	test:      "TestLastingOutage",
	isChecked: true,
}, {
	name:      "old balance after five store errors",
	old:       "l.catchUp(); err != nil {\n\t\treturn account{}",
	new:       "l.catchUp(); !isFifth(err) && err != nil {\nreturn account{}",
	test:      "TestLastingOutage",
	isChecked: true,
}}

// isFifth is for the bugs that need a lasting outage. It is true from the fifth error in a row.
const isFifth = `package main

var failures int

func isFifth(err error) bool {
	failures++
	if err == nil {
		failures = 0
	}
	return failures >= 5
}
`

func TestPlantedBugsAreCaught(t *testing.T) {
	for service, bugs := range map[string][]plantedBug{"chat": chatBugs, "pay": payBugs} {
		newOwnedModule(t).run("go test ./"+service, 0, "ok") // A copy without a bug passes.
		for _, bug := range bugs {
			t.Run(service+"/"+bug.name, func(t *testing.T) {
				t.Parallel()
				m := newOwnedModule(t)
				m.write(service+"/fifth.go", isFifth)
				m.edit(service+"/main.go", sourceEdit{bug.old, bug.new})
				m.run("go test -vet=off -timeout=1m -v -run "+bug.test+" ./"+service+" >output", 1, "")
				got := m.read("output")
				if !strings.Contains(got, "=== RUN") || strings.Contains(got, "test timed out") {
					t.Errorf("got %s, want %s to run and fail", got, bug.test)
				}
				if bug.isChecked {
					m.run("go run ./maelstrom check "+service, 1, "INVALID")
				}
			})
		}
	}
}
