package node

import (
	"context"
	"time"

	"dongne/full/pay/ledger"
)

// One request may write to several logs, because its accounts and its idempotency key can belong to
// different shards. This file runs the two-phase commit for such requests. Each step is one entry
// in one log. It is durable before the next step starts, and repeating it has no effect.
//
// Suppose minji pays junho 5,000 KRW. The paying account is in shard 0, which makes that the home
// shard. The receiving account is in shard 1, and the key hashes to shard 2:
//
//	function    shard  action   effect
//	reserveKey  2      UseKey   reserves the key, unless a different request has used it
//	Do          0      Move     moves 5,000 from minji into transit; the transfer is now settling
//	settle      1      Prepare  keeps junho's account open for the payment, or rejects permanently
//	settle      0      Decide   commits, or aborts and returns 5,000 to minji
//	settle      1      Finish   after a commit, moves 5,000 from transit to junho
//
// If a process stops partway, any process can run the remaining steps. recoverTransfers does so in
// the background, and finishParts does so before a response is replayed.

const (
	recoveryInterval = time.Second
	recoveryDelay    = 2 * time.Second // gives the process that started a transfer time to finish it

	payeeLeg = 1 // the index of the payee's leg in a hold
)

// homeShard returns the shard whose log decides a request.
func (n *Node) homeShard(req *ledger.Request) *shard {
	if len(n.shards) == 1 {
		return n.shards[0]
	}
	return n.shards[ledger.HomeShard(req, len(n.shards))]
}

// keyShard returns the shard that a request's idempotency key hashes to.
func (n *Node) keyShard(req *ledger.Request) *shard {
	return n.shards[ledger.KeyShard(req, len(n.shards))]
}

// accountShard returns the shard that an account ID belongs to.
func (n *Node) accountShard(account string) *shard {
	return n.shards[ledger.ShardOf(account, len(n.shards))]
}

// reserveKey binds the request's idempotency key to the request, in the shard that the key hashes
// to. It does nothing if that shard is the home shard, because the home shard records the key
// together with the result.
//
// It returns a rejection if the key was used for a different request, or if a rejection is already
// stored under the key. Otherwise it returns the zero Result.
func (n *Node) reserveKey(
	ctx context.Context, home *shard, req *ledger.Request,
) (ledger.Result, error) {
	if req.Key == (ledger.Key{}) {
		return ledger.Result{}, nil
	}
	sh := n.keyShard(req)
	if sh == home {
		return ledger.Result{}, nil
	}
	result, err := sh.proposeOne(ctx, keyReservation(req))
	if err != nil || result.Rejection == 0 {
		return ledger.Result{}, err
	}
	return result, nil
}

// keyReservation returns the command that binds the request's idempotency key to the request's
// fingerprint.
func keyReservation(req *ledger.Request) ledger.Request {
	return ledger.Request{Key: req.Key, Action: &ledger.UseKey{Fingerprint: req.Fingerprint()}}
}

// complete turns the home shard's result into the response. If the transfer involves other shards,
// complete runs its remaining steps first.
func (n *Node) complete(
	ctx context.Context, home *shard, req *ledger.Request, result ledger.Result,
) (Response, error) {
	if !result.Settling {
		response, err := home.response(req, result)
		if err == nil && result.Replayed {
			err = n.finishParts(ctx, response)
		}
		return response, err
	}
	if err := n.settle(ctx, home, result.Record, false /* cancel */); err != nil {
		return Response{}, outcomeUnknown(err)
	}
	if req.Key == (ledger.Key{}) {
		return home.response(req, result)
	}
	// The key now has the final result, which is a rejection if the transfer was aborted.
	response, _, err := home.replay(req)
	if err != nil {
		return Response{}, outcomeUnknown(err)
	}
	response.Replayed = result.Replayed
	return response, nil
}

// settle runs the prepare, decide and finish steps of a transfer between shards. It does nothing if
// the home shard has already decided. If cancel is true, each shard that has not yet prepared the
// transfer rejects it. Several processes can safely settle the same transfer concurrently.
func (n *Node) settle(ctx context.Context, home *shard, record uint32, cancel bool) error {
	var settlement ledger.Settlement
	var undecided bool
	err := home.read(func(s *ledger.State) { settlement, undecided = s.Settlement(record) })
	if err != nil || !undecided {
		return err
	}

	decision := ledger.Decide{Transfer: settlement.Transfer, Commit: true}
	for i, prepare := range settlement.Prepares {
		participant := n.shards[settlement.Shards[i]]
		result, err := participant.proposeOne(ctx, settlement.PrepareRequest(i, cancel))
		if err != nil {
			return err
		}
		if result.Rejection != 0 {
			decision.Commit = false
			decision.Code = result.Rejection
			decision.Leg = settlement.LegIndexes[i][result.Leg]
			decision.Unspend = !prepare.SkipLimits
			break
		}
	}
	if _, err := home.proposeOne(ctx, ledger.Request{Action: &decision}); err != nil {
		return err
	}

	// Read the decision back, because another process may have decided first.
	var finish ledger.Request
	err = home.read(func(s *ledger.State) { finish, _ = s.FinishRequest(settlement.Transfer) })
	if err != nil {
		return err
	}
	for _, number := range settlement.Shards {
		if _, err := n.shards[number].proposeOne(ctx, finish); err != nil {
			return err
		}
	}
	return nil
}

// finishParts makes sure that every other shard has finished its part of the response's transfer.
// It is called before a response is replayed, because the process that handled the original request
// may have crashed after the decision.
func (n *Node) finishParts(ctx context.Context, response Response) error {
	if response.Transfer == nil || len(n.shards) == 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout) // the store may be unavailable
	defer cancel()
	id, _ := ledger.ParseTransfer(response.Transfer.ID)
	var participants []int
	err := n.shards[id.Shard].read(func(s *ledger.State) { participants = s.Participants(id) })
	if err != nil {
		return outcomeUnknown(err)
	}
	for _, number := range participants {
		sh := n.shards[number]
		var pending bool
		err := sh.read(func(s *ledger.State) { pending = s.Pending(id) })
		if err != nil {
			return outcomeUnknown(err)
		}
		if !pending {
			continue
		}
		if err := n.finishPart(ctx, sh, id); err != nil {
			return outcomeUnknown(err)
		}
	}
	return nil
}

// finishPart applies the home shard's decision to the part of a transfer that is in sh. It does
// nothing if the home shard has not decided yet.
func (n *Node) finishPart(ctx context.Context, sh *shard, id ledger.ID) error {
	var finish ledger.Request
	var decided bool
	err := n.shards[id.Shard].read(func(s *ledger.State) { finish, decided = s.FinishRequest(id) })
	if err != nil || !decided {
		return err
	}
	_, err = sh.proposeOne(ctx, finish)
	return err
}

// recoverTransfers completes transfers between shards that were abandoned partway. The delay has
// jitter, so that processes rarely recover the same transfer concurrently.
func (n *Node) recoverTransfers(ctx context.Context) {
	const failure = "cannot recover a transfer between shards; will retry"
	cutoff := n.config.Now().Add(-recoveryDelay - n.jitter(recoveryDelay)).UnixNano()
	for _, sh := range n.shards {
		var undecided []uint32
		var unfinished []ledger.ID
		err := sh.read(func(s *ledger.State) {
			logCutoff := s.LogTime(cutoff)
			undecided = s.Settling(logCutoff)
			unfinished = s.Unfinished(logCutoff)
		})
		if err != nil {
			return // the node is stopping
		}
		for _, record := range undecided {
			n.attempt(ctx, failure, func(ctx context.Context) error {
				return n.settle(ctx, sh, record, false /* cancel */)
			})
		}
		for _, id := range unfinished {
			n.attempt(ctx, failure, func(ctx context.Context) error {
				return n.finishPart(ctx, sh, id)
			})
		}
	}
}

// cancelSettling handles a request to void a transfer between shards, if that transfer is settling
// or has failed. A settling transfer can be canceled as long as one of its shards has not prepared
// it.
//
// If the transfer ends up in the failed state, cancelSettling records the request's idempotency key
// and returns the response. Otherwise handled is false, and the caller proposes the void as an
// ordinary request.
func (n *Node) cancelSettling(
	ctx context.Context, home *shard, req *ledger.Request, id ledger.ID,
) (response Response, handled bool, err error) {
	var transfer ledger.Transfer
	var exists bool
	err = home.read(func(s *ledger.State) { transfer, exists = s.Transfer(id) })
	if err != nil {
		return Response{}, false, err
	}
	permitted := req.Privileged || transfer.By == req.By
	if !exists || !permitted {
		return Response{}, false, nil
	}
	if transfer.Status == "settling" {
		if err := n.settle(ctx, home, id.Record, true /* cancel */); err != nil {
			return Response{}, false, outcomeUnknown(err)
		}
		err = home.read(func(s *ledger.State) { transfer, _ = s.Transfer(id) })
		if err != nil {
			return Response{}, false, outcomeUnknown(err)
		}
	}
	if transfer.Status != "failed" {
		return Response{}, false, nil
	}
	result, err := n.reserveKey(ctx, home, req)
	if err == nil && result.Rejection == 0 && req.Key != (ledger.Key{}) {
		result, err = home.proposeOne(ctx, keyReservation(req))
	}
	if err != nil {
		return Response{}, false, outcomeUnknown(err)
	}
	response, err = home.response(req, result)
	return response, true, err
}

// ownerLookup finds the owners of accounts in any shard. If an account is not found, the lookup
// catches up with that shard's log and tries again. It does so at most once per shard.
type ownerLookup struct {
	node     *Node
	caughtUp map[int]bool // by shard number
}

// ownsAny reports whether at least one of the accounts is a personal account of the user.
func (o *ownerLookup) ownsAny(ctx context.Context, user string, accounts []string) (bool, error) {
	for _, account := range accounts {
		owner, err := o.owner(ctx, account)
		if err != nil {
			return false, err
		}
		if owner != user {
			continue
		}
		var belongs bool
		sh := o.node.accountShard(account)
		err = sh.read(func(s *ledger.State) { belongs = s.BelongsTo(account, user) })
		if err != nil || belongs {
			return belongs, err
		}
	}
	return false, nil
}

// owner returns the owner of an account, or "" if the account does not exist or is a system
// account. It fails if the log cannot be read.
func (o *ownerLookup) owner(ctx context.Context, account string) (string, error) {
	sh := o.node.accountShard(account)
	for {
		var owner string
		var exists bool
		err := sh.read(func(s *ledger.State) { owner, exists = s.Owner(account) })
		if err != nil {
			return "", err
		}
		if exists || o.caughtUp[sh.number] {
			return owner, nil
		}
		if err := o.catchUp(ctx, sh); err != nil {
			return "", err
		}
	}
}

// catchUp catches up with a shard's log, unless the lookup has already done so.
func (o *ownerLookup) catchUp(ctx context.Context, sh *shard) error {
	if o.caughtUp[sh.number] {
		return nil
	}
	if err := sh.catchUp(ctx); err != nil {
		return err
	}
	if o.caughtUp == nil {
		o.caughtUp = map[int]bool{}
	}
	o.caughtUp[sh.number] = true
	return nil
}

// readFresh is like shard.readFresh, but catches up with each shard at most once. A batch of
// requests thus waits once per log instead of once per request.
func (o *ownerLookup) readFresh(ctx context.Context, sh *shard, f func(s *ledger.State)) error {
	if err := o.catchUp(ctx, sh); err != nil {
		return notApplied(err)
	}
	return sh.read(f)
}

// checkPayee rejects a hold if its receiving account belongs to another shard and is either closed
// or nonexistent. For all other requests it returns the zero Result.
//
// The home shard cannot check an account in another shard. Without this check, a hold could be
// created for a payee that does not exist. No payee could then void the hold, so only a privileged
// caller could release the money before the hold expires.
//
// If the account does not exist, it is safe to reject even a retry. Accounts are never deleted, so
// an earlier attempt cannot have succeeded.
func (o *ownerLookup) checkPayee(ctx context.Context, req *ledger.Request) (ledger.Result, error) {
	hold, ok := req.Action.(*ledger.Hold)
	if !ok || len(hold.Legs) != 2 {
		return ledger.Result{}, nil
	}
	payee := hold.Legs[payeeLeg].Account
	if o.node.accountShard(payee) == o.node.homeShard(req) {
		return ledger.Result{}, nil
	}
	owner, err := o.owner(ctx, payee)
	if err != nil {
		return ledger.Result{}, notApplied(err)
	}
	if owner == "" {
		return ledger.Result{Rejection: ledger.AccountUnknown, Leg: payeeLeg}, nil
	}
	return o.checkPayeeOpen(ctx, req, payee)
}
