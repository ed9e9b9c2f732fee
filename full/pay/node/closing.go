package node

import (
	"context"

	"dongne/full/pay/ledger"
)

// checkForeignHolds rejects a request to close an account if a hold in another shard might still
// pay into that account. For all other requests it returns the zero Result.
//
// The check is not atomic with closing the account, so a hold can be created in between. Such a
// hold cannot be captured until the account is reopened, but it can be voided and it expires as
// usual.
func (n *Node) checkForeignHolds(
	ctx context.Context, home *shard, req *ledger.Request,
) (ledger.Result, error) {
	if _, ok := req.Action.(*ledger.ChangeAccount); !ok {
		return ledger.Result{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout)
	defer cancel()
	isRetry, err := n.KeyUsed(ctx, req) // also catches up with the home shard
	if err != nil || isRetry {
		return ledger.Result{}, err
	}
	var account string
	err = home.read(func(s *ledger.State) { account = s.AccountToClose(req) })
	if err != nil || account == "" {
		return ledger.Result{}, err
	}
	for _, sh := range n.shards {
		if sh == home {
			continue
		}
		var held bool
		err := sh.readFresh(ctx, func(s *ledger.State) { held = s.HasHoldFor(account) })
		if err != nil {
			return ledger.Result{}, err
		}
		if held {
			return ledger.Result{Rejection: ledger.AccountNotEmpty}, nil
		}
	}
	return ledger.Result{}, nil
}

// checkPayeeOpen rejects a new hold whose payee, an account in another shard, is closed. Otherwise
// it returns the zero Result.
func (o *ownerLookup) checkPayeeOpen(
	ctx context.Context, req *ledger.Request, payee string,
) (ledger.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, o.node.config.Timeout)
	defer cancel()
	var closed bool
	payeeShard := o.node.accountShard(payee)
	err := o.readFresh(ctx, payeeShard, func(s *ledger.State) { closed = s.IsClosed(payee) })
	if err != nil || !closed {
		return ledger.Result{}, err
	}
	// A retry must get its stored result, because the account may have been open the first time.
	var isRetry bool
	home := o.node.homeShard(req)
	err = o.readFresh(ctx, home, func(s *ledger.State) { _, isRetry = s.Replay(req) })
	if err != nil || isRetry {
		return ledger.Result{}, err
	}
	return ledger.Result{Rejection: ledger.AccountClosed, Leg: payeeLeg}, nil
}
