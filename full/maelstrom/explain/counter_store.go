package explain

import (
	"fmt"

	"dongne/full/internal/units"
)

// A lag is how far a node's last view of a register is behind the register.
type lag struct {
	register *register
	view     view
	seen     int64 // the value of the view
	latest   int   // index of the register's latest write
	// amount is the value of the latest write minus seen.
	amount int64
}

// explainStore explains a wrong sum in a run whose nodes keep the counter in a store. The counter
// can be in one key, or in several keys that a read adds up.
func (s wrongSum) explainStore() []finding {
	lags := s.listLags()
	var seen, totalLag int64
	var largest lag
	for _, l := range lags {
		if l.seen == s.value {
			if l.amount == s.deficit {
				return s.explainLag(l)
			}
			if findings := s.explainRegister(l); len(findings) > 0 {
				return findings
			}
		}
		seen += l.seen
		totalLag += l.amount
		if sameSign(l.amount, s.deficit) && abs(l.amount) > abs(largest.amount) {
			largest = l
		}
	}
	if seen != s.value || totalLag != s.deficit {
		return nil
	}
	return s.explainLag(largest)
}

// listLags returns a lag for each register that holds an integer and of which the node has a view.
func (s wrongSum) listLags() []lag {
	var lags []lag
	for _, r := range s.registers {
		v, ok := r.lastView(s.node, s.end)
		latest := r.latestWrite(s.end)
		if !ok || latest < 0 {
			continue
		}
		seen, seenInteger := parseCount(v.value)
		stored, storedInteger := parseCount(r.writes[latest].value)
		if seenInteger && storedInteger {
			lags = append(lags, lag{register: r, view: v, seen: seen, latest: latest, amount: stored - seen})
		}
	}
	return lags
}

// explainRegister explains a wrong sum that equals the value of a single register. It looks for the
// cause in the writes to that register.
func (s wrongSum) explainRegister(viewLag lag) []finding {
	r := viewLag.register
	l := s.ledgerOf(r)
	acked := s.countAdds(func(a add) bool { return a.acked })
	if l == nil || !l.isWithin(acked, nil) {
		return nil
	}
	possible := s.countAdds(func(a add) bool { return !a.rejected })
	if !l.isWithin(acked, possible) {
		return s.explainRepeatedWrites(r, l)
	}
	// Every add was written exactly once. The read can therefore be wrong only because of
	// overwritten adds, or because the node's view was out of date.
	var findings []finding
	if sameSign(l.lost, s.deficit) {
		findings = s.explainOverwrites(viewLag, l)
	}
	if sameSign(viewLag.amount, s.deficit) {
		findings = append(findings, s.explainLag(viewLag)...)
	}
	return findings
}

// explainOverwrites explains a wrong sum by the adds that plain writes overwrote. If those adds do
// not account for the entire deficit, the text also explains the rest.
func (s wrongSum) explainOverwrites(viewLag lag, l *ledger) []finding {
	r := viewLag.register
	example, count := -1, 0
	for i, e := range l.entries {
		if e.lost() != 0 {
			count++
		}
		isBetter := example < 0 || l.entries[example].delta() == 0 // an add of 0 makes a confusing example
		if i > 0 && !e.cas && sameSign(e.lost(), l.lost) && isBetter {
			example = i
		}
	}
	if example < 0 {
		return nil
	}
	text, evidence := describeOverwrite(r, l, example)
	text = fmt.Sprintf("Adds were overwritten: %s In total, %s like this lost %d.",
		text, units.Count(count, "write"), l.lost)
	if viewLag.amount != 0 {
		text += fmt.Sprintf(" The key ended at %d, but %s returned an older value.",
			s.value+viewLag.amount, s.node)
	}
	if l.lost+viewLag.amount != s.deficit {
		text += " Adds with an unknown outcome account for the rest of the difference."
	}
	advice := storeAdvice(r.store, adviceUseCAS)
	return []finding{s.newFinding(CounterOverwritten, text, advice, evidence...)}
}

// describeOverwrite returns a sentence about the write at index i, and the events that show it.
func describeOverwrite(r *register, l *ledger, i int) (text string, evidence []int) {
	e, previous := l.entries[i], l.entries[i-1]
	text = fmt.Sprintf("%s wrote %d to %s at %s, based on the old value %d, but %s had already "+
		"changed the key to %d.", e.node, e.result, r, seconds(e.at), e.base, previous.node, e.previous)
	return text, []int{e.request, previous.request, e.read.request, e.read.reply}
}

// explainRepeatedWrites explains a register to which more adds were written than clients sent.
func (s wrongSum) explainRepeatedWrites(r *register, l *ledger) []finding {
	sent := s.countAdds(func(add) bool { return true })
	delta, ok := s.findSurplus(l.applied, sent)
	if !ok {
		return nil
	}
	text := fmt.Sprintf("Clients sent %s of %d, but the nodes added %[2]d to %s %s.",
		units.Count(sent[delta], "add"), delta, r, formatTimes(l.applied[delta]))
	advice := "Apply each add to the store once, on the node that received it from the client. " +
		"Do not repeat a write or cas that timed out, because it may have succeeded: reply with " +
		"error 0 (timeout), or store an ID with each add so that you can detect a duplicate."
	return []finding{s.newFinding(CounterAppliedTwice, text, advice)}
}

// explainLag explains why the node's view of a register is out of date.
func (s wrongSum) explainLag(l lag) []finding {
	r, v := l.register, l.view
	w := r.writes[l.latest]
	partialNote := ""
	if abs(l.amount) < abs(s.deficit) {
		partialNote = fmt.Sprintf(" This explains %d of the difference.", abs(l.amount))
	}
	duringRead := v.at >= s.start
	if r.isStale(v) && v.latest == l.latest && (duringRead || v.kind == "read") {
		got := "got " + v.value
		switch {
		case v.value == "":
			got = "got error 20 (key does not exist)"
		case v.kind == "cas":
			got = fmt.Sprintf("confirmed %s with a cas that changed nothing", v.value)
		}
		text := fmt.Sprintf("%s read %s at %s and %s, but %s had written %s at %s. %s allows "+
			"such stale reads.", s.node, r, seconds(v.at), got, w.node, w.value, seconds(w.at), r.store)
		advice := storeAdvice(r.store, adviceWriteFirst)
		return []finding{s.newFinding(CounterStaleRead, text+partialNote, advice, v.reply, v.request, w.request)}
	}
	if duringRead {
		return nil
	}
	text := fmt.Sprintf("%s used the value %d that it saw in %s at %s, and did not read the key "+
		"again. %s wrote %s at %s.", s.node, l.seen, r, seconds(v.at), w.node, w.value, seconds(w.at))
	return []finding{s.newFinding(CounterNotFetched, text+partialNote, adviceFetch, w.request, v.request, v.reply)}
}
