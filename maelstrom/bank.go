package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
)

// A bank checks that each transfer happens once, and only if the money is there. Client n owns the
// accounts 2n and 2n+1, and retries each transfer until it knows the outcome. It therefore knows
// its exact balances, and needs no search for an order of all clients' requests.
type bank struct {
	*harness
	balances  []int                  // by account
	transfers [maxClients][]transfer // by client
}

const (
	openingBalance = 1000
	noFeesHint     = " If your ledger has a fee or a limit on transfers, turn it off in the adapter."
)

func newBank(h *harness) workload {
	return &bank{harness: h, balances: slices.Repeat([]int{openingBalance}, 2*h.clients)}
}

type transfer struct {
	id               string
	from, to, amount int
	outcome          outcome
}

func (t transfer) String() string {
	return fmt.Sprintf("%s (%d from account %d, %s)", t.id, t.amount, t.from, t.outcome)
}

// traceTransfers adds the transfers' requests, and their writes that succeeded or had a fault.
func (f *failure) traceTransfers(transfers ...transfer) *failure {
	writes := anyLine.matching(" (cas_ok|write_ok|LOST) ")
	for _, t := range transfers {
		f.show(messages(anyone, anyNode).with(t.id), writes.with(t.id))
	}
	return f
}

// send returns the transfer with the outcome that a random node reports.
func (b *bank) send(client int, t transfer) transfer {
	from, to := strconv.Itoa(t.from), strconv.Itoa(t.to)
	request := object{"type": "transfer", "id": t.id, "from": from, "to": to, "amount": t.amount}
	_, t.outcome = b.retry(client, anyNode, request)
	return t
}

func (b *bank) setup(node string) {
	accounts := maps.Collect(slices.All(b.balances))
	b.retry(0, node, object{"type": "open", "accounts": accounts})
}

// step lets two transfers compete for one balance, repeats a request, and reads the balances.
func (b *bank) step(client int, node string) {
	side := pick(0, 1)
	from := 2*client + side
	to := 2*client + 1 - side
	var pair [2]transfer
	b.together(len(pair), func(i int) {
		id := fmt.Sprintf("t%d-%d", client, len(b.transfers[client])+i)
		balance := max(b.balances[from], 1)
		amount := pick(balance, balance+1, 1+rand.N(balance), 1+balance/3, 1+balance/10)
		pair[i] = b.send(client, transfer{id, from, to, amount, open})
	})
	b.checkTransfers(client, pair[:])
	b.checkRead(b.retry, client, node, pair[:]...)

	first := pick(b.transfers[client]...)
	again := b.send(client, first)
	if again != first {
		f := invalid("A repeated request must keep its outcome, but %v was now %s.", first, again.outcome)
		b.stop(f.traceTransfers(first).blame(b.exchange))
	}
	b.checkRead(b.retry, client, node, first)
}

// checkTransfers checks and records concurrent transfers from one account. Some order of them must
// explain the outcomes, and it is enough to try the one in which the rejected transfers are last.
func (b *bank) checkTransfers(client int, transfers []transfer) {
	b.transfers[client] = append(b.transfers[client], transfers...)
	for _, t := range transfers {
		if t.outcome == acknowledged {
			b.balances[t.from] -= t.amount
			b.balances[t.to] += t.amount
		}
	}
	replies := messages(anyNode, fmt.Sprint("c", client)).last(len(transfers))
	for _, t := range transfers {
		left := b.balances[t.from]
		switch {
		case left < 0:
			f := invalid("A transfer must fail if the money is not there, but account %d has %d "+
				"after %v.", t.from, left, transfers)
			b.stop(f.traceTransfers(transfers...).blame(replies))
		case t.outcome == rejected && t.amount <= left:
			f := invalid("A transfer must succeed if the money is there, but account %d has %d "+
				"after %v. Was one applied twice, or despite its rejection?"+noFeesHint,
				t.from, left, transfers)
			b.stop(f.traceTransfers(transfers...).blame(replies))
		}
	}
}

// checkRead checks a client's own balances. Other clients may be in the middle of a step, so it
// knows only the total of theirs. The client has sent the recent transfers since its last read.
func (b *bank) checkRead(send sender, client int, node string, recent ...transfer) {
	sentIn := b.newestState()
	var all map[string]struct{ Posted int }      // The node may also list accounts of its own.
	b.read(send, client, node, "balances", &all) // If retry fails, it ends the run.
	for owner := range b.clients {
		i, j := 2*owner, 2*owner+1
		got := []int{all[strconv.Itoa(i)].Posted, all[strconv.Itoa(j)].Posted}
		want := []int{b.balances[i], b.balances[j]}
		if got[0]+got[1] != 2*openingBalance {
			f := invalid("The accounts %d and %d must always have %d together, but %s shows %v."+
				noFeesHint, i, j, 2*openingBalance, node, got)
			idPrefix := fmt.Sprint("t", owner)
			b.stop(b.addStaleRead(f, node, sentIn).show(anyLine.with(idPrefix)).blame(b.exchange))
		}
		if owner == client && !slices.Equal(got, want) {
			f := invalid("A transfer must happen exactly once, but %s shows %v instead of %v in the "+
				"accounts %d and %d. Their latest requests were %v.", node, got, want, i, j, recent)
			b.addStaleRead(f, node, sentIn)
			f.show(messages(node, anyStore).with("LOST").between(b.exchange.from, 0))
			f.traceTransfers(recent...).show(b.exchange)
			b.stop(f.blame(b.exchange.with(fmt.Sprintf(`"%d"`, i))))
		}
	}
}

func (b *bank) finish() {
	for _, node := range b.nodes {
		b.together(b.clients, func(client int) { b.checkRead(b.retry, client, node) })
	}
}
