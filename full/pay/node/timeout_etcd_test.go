package node

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/pay/ledger"
)

// slowEngine takes more than half of defaultTimeout for each write. A fresh read involves a write,
// so it is just as slow.
type slowEngine struct{ live.Engine }

func (e slowEngine) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	time.Sleep(defaultTimeout * 3 / 5)
	return e.Engine.Create(ctx, slot, data)
}

// TestAdmissionTimeout voids a hold as an ordinary user. That requires a fresh read of the payer's
// shard, followed by a fresh read of the payee's shard. The two reads must share one timeout.
func TestAdmissionTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// The node never connects to this store. It only checks whether the store is shared.
		shared, err := store.Open("etcd://unused.invalid:2379", "", "pay")
		testcheck.NoError(t, err)
		n := &Node{config: Config{Timeout: defaultTimeout}, store: shared}
		for i := range 2 {
			sh := &shard{node: n, number: i}
			sh.state = ledger.NewState(i, 2)
			engine := slowEngine{enginetest.NewMemory()}
			sh.log, err = live.Start(t.Context(), engine, &sh.storedLedger, live.Options{})
			testcheck.NoError(t, err)
			defer sh.log.Close()
			n.shards = append(n.shards, sh)
		}
		var accounts [2]string // one account ID for each shard
		for _, id := range []string{"p", "q", "r", "s", "t", "u"} {
			accounts[ledger.ShardOf(id, 2)] = id
		}
		krw := ledger.Currency{'K', 'R', 'W'}
		open := &ledger.OpenAccount{Account: accounts[0], Currency: krw, Settings: ledger.Settings{Overdraft: true}}
		legs := []ledger.Leg{{Account: accounts[0], Amount: -5}, {Account: accounts[1], Amount: 5}}
		hold := ledger.Request{By: "x", Action: &ledger.Hold{Move: ledger.Move{Currency: krw, Legs: legs}}}
		results, err := n.shards[0].propose(t.Context(),
			ledger.Request{By: "x", Privileged: true, Action: open}, hold)
		testcheck.NoError(t, err)
		response, err := n.shards[0].response(&hold, results[1])
		testcheck.NoError(t, err)
		id, _ := ledger.ParseTransfer(response.Transfer.ID)

		start := time.Now()
		_, err = n.Do(t.Context(), ledger.Request{By: "x", Action: &ledger.Void{Transfer: id}}, 0)
		took := time.Since(start)
		timedOut := errors.Is(err, context.DeadlineExceeded) && sharedlog.OutcomeOf(err) == sharedlog.NotApplied
		if !timedOut || took != defaultTimeout {
			t.Errorf("Do = %v after %v, want a timeout after %v with nothing applied", err, took, defaultTimeout)
		}
	})
}
