package services

import (
	"fmt"
	"strings"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/services/paycheck"
)

// A Summary describes a run in complete sentences. The counters behind it are in the results.
type Summary struct {
	Operations []string // what the clients did
	Faults     []string // what the nemesis did; empty if the run had no faults
	Checks     []string // the properties that were checked; they hold only if the run is valid
}

// summary combines the workload's description of the run with the faults and the final checks.
func (r *run) summary() Summary {
	s := r.workload.summarize()
	s.Faults = r.describeFaults()
	if serviceSpecs()[r.Workload].hasVerify {
		s.Checks = append(s.Checks,
			fmt.Sprintf("`%s verify` accepts the data that each node left.", r.Workload))
	}
	return s
}

// describeFaults returns a sentence for each kind of fault that was requested.
func (r *run) describeFaults() []string {
	c := r.cluster
	var sentences []string
	for _, kind := range r.Nemesis {
		var text string
		switch kind {
		case partition:
			text = fmt.Sprintf("%s closed or refused %s and dropped %s.",
				units.Count(r.nemesis.faults[kind], "partition"),
				units.Count(c.stats.Cut.Load()+c.stats.Refused.Load(), "connection"),
				units.Count(c.stats.DroppedBytes.Load(), "byte"))
		case kill:
			text = fmt.Sprintf("The harness killed %s with SIGKILL.", units.Count(c.killed, "process"))
			if r.Store == postgresStore {
				text = fmt.Sprintf("The harness killed %s.", units.Count(c.killed, "process"))
			}
		case pause:
			text = fmt.Sprintf("The harness paused %s with SIGSTOP.", units.Count(c.paused, "process"))
		case delay:
			text = fmt.Sprintf("The network was slowed down %s, which delayed %s.",
				units.Count(r.nemesis.faults[kind], "time"), units.Count(c.stats.DelayedBytes.Load(), "byte"))
		case clock:
			text = fmt.Sprintf("A node was restarted with a wrong clock %s.",
				units.Count(r.nemesis.faults[kind], "time"))
		case storeFull:
			text = fmt.Sprintf("The store was filled to its quota %s.",
				units.Count(c.storage.fillCount, "time"))
		case storeRestart:
			text = fmt.Sprintf("The store was shut down and restarted %s.",
				units.Count(c.storage.shutdownCount, "time"))
		case restore:
			text = fmt.Sprintf("A node's data directory was replaced with an older copy %s.",
				units.Count(r.nemesis.restoreCount, "time"))
		}
		sentences = append(sentences, text)
	}
	return sentences
}

func (cw *chatWorkload) summarize() Summary {
	c := cw.count()
	s := Summary{
		Operations: []string{
			fmt.Sprintf("%s sent %s to %s: %s.", units.Count(cw.Concurrency, "writer"),
				units.Count(c.sends, "message"), units.Count(len(cw.observations.rooms), "room"),
				describeOutcomes(c.acknowledged, c.sends-c.acknowledged-c.indeterminate, c.indeterminate)),
			fmt.Sprintf("They also made %s and %s, and retried a request %s.", units.Count(c.edits, "edit"),
				units.Count(c.deletions, "deletion"), units.Count(c.retries, "time")),
			fmt.Sprintf("%s followed the rooms and opened %s.", units.Count(cw.Readers, "reader"),
				units.Count(c.moves, "stream")),
		},
		Checks: []string{
			"No acknowledged message, edit or deletion is lost, and no message appears twice.",
			"All nodes return the same histories, room lists and unread counts.",
			"Each reader's stream delivered the same messages as the history.",
		},
	}
	if cw.observations.ordered {
		s.Checks = append(s.Checks, "Each stream delivered a room's messages in the order of its history.")
	}
	return s
}

func (p *payWorkload) summarize() Summary {
	c := p.count()
	s := Summary{
		Operations: []string{
			fmt.Sprintf("%s sent %s: %s.", units.Count(p.Concurrency, "writer"),
				units.Count(len(p.history.Requests), "write request"),
				describeOutcomes(c.acknowledged, c.rejected+c.abandoned, c.undecided)),
			fmt.Sprintf("They retried %s after an unknown outcome, and replayed a completed one %s.",
				units.Count(c.resolved, "request"), units.Count(c.replays, "time")),
			fmt.Sprintf("They also read %s and %s.", units.Count(len(p.history.Reads), "balance"),
				units.Count(len(p.history.StatementReads), "statement")),
		},
		Checks: []string{
			"Each acknowledged request was applied exactly once, and no rejected request was applied.",
			"Each replayed request got the same response as the first time.",
			"No account spent money that it did not have, and all balances add up to 0.",
			"All nodes return the same balances, statements and events, and no read was stale.",
		},
	}
	if p.Shards > 1 && len(p.history.FinalStates) > 0 {
		started, aborted := paycheck.CountCrossShard(p.history.FinalStates[0].Events)
		s.Operations = append(s.Operations, fmt.Sprintf("%s crossed shards, including %d aborted.",
			units.Count(started, "transfer"), aborted))
		s.Checks = append(s.Checks,
			"Each transfer between shards was committed or aborted on all of its shards.")
	}
	return s
}

func (t *trade) summarize() Summary {
	return Summary{
		Operations: []string{
			fmt.Sprintf("%s created %s and sold %d.", units.Count(t.Concurrency+leaverCount, "seller"),
				units.Count(len(t.listings), "listing"), t.count((*tradeView).isSold)),
			fmt.Sprintf("An operator disabled, enabled or deleted a seller %s, which left %s without one.",
				units.Count(t.statusChanges, "time"),
				units.Count(t.count((*tradeView).hasGoneSeller), "listing")),
		},
		Checks: []string{
			"Each acknowledged listing exists exactly once.",
			"No listing was paid for twice, and market and pay agree about every payment.",
			"Search finds every listing that is for sale, and never found one after it was sold.",
			"No listing of a disabled or deleted seller can be found or bought.",
			"The listings of sellers who were enabled again are back.",
			"Pay holds no money for a deleted seller.",
		},
	}
}

// describeOutcomes returns a phrase such as "98 acknowledged, 2 rejected". It omits the outcomes,
// other than "acknowledged", that did not occur.
func describeOutcomes(acknowledged, rejected, unknown int) string {
	parts := []string{fmt.Sprintf("%d acknowledged", acknowledged)}
	if rejected > 0 {
		parts = append(parts, fmt.Sprintf("%d rejected", rejected))
	}
	if unknown > 0 {
		parts = append(parts, fmt.Sprintf("%d with an unknown outcome", unknown))
	}
	return strings.Join(parts, ", ")
}
