package node

import (
	"cmp"
	"context"
	"errors"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/pay/ledger"
)

// Response is the result of a write request. It holds a rejection, a transfer or an account. If the
// request created the transfer or account, the response shows its state at creation. A replay
// therefore gets the same response, no matter what has happened since.
type Response struct {
	Rejection ledger.Code // zero if the request was accepted
	Detail    string      // a human-readable explanation of the rejection
	Replayed  bool        // whether the idempotency key already had this result
	Transfer  *ledger.Transfer
	Account   *ledger.Account
}

// Do performs a request and returns the response once it is durable. A rejection by the ledger is
// a response, not an error.
//
// If this process is still handling an earlier request with the same idempotency key, Do waits for
// that request to finish. It returns ErrInFlight if that takes longer than maxWait. Any other error
// is a *sharedlog.Error, whose outcome reports whether the request took effect.
func (n *Node) Do(ctx context.Context, req ledger.Request, maxWait time.Duration) (Response, error) {
	n.defaultUTCOffset(&req)
	home := n.homeShard(&req)
	response, ok, err := home.replay(&req)
	if err != nil {
		return Response{}, err
	}
	if ok {
		return response, n.finishParts(ctx, response)
	}

	admission, err := n.admit(ctx, home, &req)
	if err != nil {
		return Response{}, err
	}
	if admission.Rejection != 0 {
		return home.response(&req, admission)
	}

	unlock, err := n.lockKey(ctx, req.Key, maxWait)
	if err != nil {
		return Response{}, err
	}
	defer unlock()
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout)
	defer cancel()

	if void, ok := req.Action.(*ledger.Void); ok {
		response, handled, err := n.cancelSettling(ctx, home, &req, void.Transfer)
		if handled || err != nil {
			return response, err
		}
	}

	reservation, err := n.reserveKey(ctx, home, &req)
	if err != nil {
		return Response{}, err
	}
	if reservation.Rejection != 0 {
		return home.response(&req, reservation)
	}

	result, err := home.proposeOne(ctx, req)
	if err != nil {
		return Response{}, err
	}
	return n.complete(ctx, home, &req, result)
}

// EnsureAccount opens an account on behalf of a user, unless an account with that ID already
// exists. It returns the new or existing account. An existing account may have different settings
// and a different owner. The user may be "".
func (n *Node) EnsureAccount(
	ctx context.Context, user string, open *ledger.OpenAccount,
) (ledger.Account, error) {
	account, err := n.Account(ctx, open.Account)
	if !errors.Is(err, ErrAccountUnknown) {
		return account, err
	}
	// Ignore a rejection, which means that a concurrent request has opened the account.
	_, err = n.Do(ctx, ledger.Request{By: user, Privileged: true, Action: open}, 0)
	if err != nil {
		return ledger.Account{}, err
	}
	return n.Account(ctx, open.Account)
}

// replay returns the stored response for the request's idempotency key, without reading the log.
// It returns false if the key is new to this shard or its transfer is still settling.
func (sh *shard) replay(req *ledger.Request) (response Response, ok bool, err error) {
	if req.Key == (ledger.Key{}) {
		return Response{}, false, nil
	}
	err = sh.read(func(s *ledger.State) {
		result, found := s.Replay(req)
		ok = found && !result.Settling
		if ok {
			response = newResponse(s, req, result)
		}
	})
	if err != nil {
		return Response{}, false, err
	}
	return response, ok, nil
}

// KeyUsed reports whether the request's home shard already has a result for its idempotency key.
// If so, Do does not evaluate the request again. KeyUsed fails if the log cannot be read.
func (n *Node) KeyUsed(ctx context.Context, req *ledger.Request) (bool, error) {
	var used bool
	err := n.homeShard(req).readFresh(ctx, func(s *ledger.State) { _, used = s.Replay(req) })
	return used, err
}

// lockKey marks an idempotency key as in flight until the caller calls unlock. If the key is
// already in flight, lockKey waits up to maxWait and then returns ErrInFlight.
func (n *Node) lockKey(
	ctx context.Context, key ledger.Key, maxWait time.Duration,
) (unlock func(), err error) {
	if key == (ledger.Key{}) {
		return func() {}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	for {
		n.mu.Lock()
		earlierDone := n.inFlight[key]
		if earlierDone == nil {
			done := make(chan struct{})
			n.inFlight[key] = done
			n.mu.Unlock()
			return func() {
				n.mu.Lock()
				delete(n.inFlight, key)
				n.mu.Unlock()
				close(done)
			}, nil
		}
		n.mu.Unlock()
		select {
		case <-earlierDone:
		case <-ctx.Done():
			return nil, ErrInFlight
		}
	}
}

// response calls newResponse with the shard's current state. For a rejection, it reads no state and
// cannot fail. For an accepted request, reading the state can fail. That error has the outcome
// Unknown instead of NotApplied, because the request is already in the log.
func (sh *shard) response(req *ledger.Request, result ledger.Result) (Response, error) {
	if result.Rejection != 0 {
		return newResponse(nil, req, result), nil
	}
	var response Response
	if err := sh.read(func(s *ledger.State) { response = newResponse(s, req, result) }); err != nil {
		return Response{}, outcomeUnknown(err)
	}
	return response, nil
}

// newResponse builds the response to a request from the ledger's result. It does not use s for a
// rejection.
func newResponse(s *ledger.State, req *ledger.Request, result ledger.Result) Response {
	response := Response{Rejection: result.Rejection, Replayed: result.Replayed}
	if result.Rejection != 0 {
		response.Detail = ledger.Explain(req, result)
		return response
	}
	switch action := req.Action.(type) {
	case *ledger.OpenAccount:
		account := s.AccountAsOpened(result.Record)
		response.Account = &account
	case *ledger.ChangeAccount:
		if result.Replayed && !req.Privileged && !s.BelongsTo(action.Account, req.By) {
			// The response would show the current balance, which the caller may no longer read.
			return newResponse(nil, req, ledger.Result{Rejection: ledger.AccountUnknown})
		}
		account, _ := s.Account(action.Account)
		response.Account = &account
	case *ledger.Retire: // retireWallets needs no account in the response
	default:
		if result.Record != 0 {
			transfer := s.TransferAsCreated(result.Record)
			response.Transfer = &transfer
		} else if void, ok := action.(*ledger.Void); ok {
			// A void that cancels a transfer between shards has no record of its own.
			transfer, _ := s.Transfer(void.Transfer)
			response.Transfer = &transfer
		}
	}
	return response
}

// admit runs the checks that come before a request is written to the log, and returns a rejection
// or the zero Result. These rejections are not recorded, so the idempotency key stays unused.
//
// The ledger knows only the owners of its own shard's accounts. If the permission to capture or
// void a hold depends on an account in another shard, admit checks it and sets req.Privileged.
func (n *Node) admit(ctx context.Context, home *shard, req *ledger.Request) (ledger.Result, error) {
	if len(n.shards) == 1 {
		return n.checkVisible(ctx, home, req)
	}
	owners := ownerLookup{node: n}
	check, err := owners.checkPayee(ctx, req)
	if err == nil && check.Rejection == 0 {
		check, err = n.checkForeignHolds(ctx, home, req)
	}
	if err != nil || check.Rejection != 0 || req.Privileged {
		return check, err
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout) // one deadline for all reads below
	defer cancel()
	check, err = n.checkVisible(ctx, home, req)
	if err != nil || check.Rejection != 0 {
		return check, err
	}
	var account string // the account whose owner may capture or void the hold
	err = home.read(func(s *ledger.State) { account = s.AuthorizingAccount(req) })
	if err != nil {
		return ledger.Result{}, err
	}
	if account == "" || n.accountShard(account) == home {
		return ledger.Result{}, nil
	}
	isOwner, err := owners.ownsAny(ctx, req.By, []string{account})
	if err != nil {
		return ledger.Result{}, notApplied(err)
	}
	req.Privileged = isOwner // for a capture or a void, this skips only the ledger's ownership check
	return ledger.Result{}, nil
}

// checkVisible rejects a request that refers to an account or a transfer that the caller is not
// allowed to see. Otherwise it returns the zero Result. This check runs before the ledger evaluates
// the request, because the ledger's more specific rejections would leak information, such as the
// remaining amount of a hold.
func (n *Node) checkVisible(
	ctx context.Context, home *shard, req *ledger.Request,
) (ledger.Result, error) {
	subject := req.Subject()
	_, changesAccount := req.Action.(*ledger.ChangeAccount)
	namesTransfer := subject.Transfer != ledger.ID{}
	needsCheck := changesAccount || namesTransfer || subject.IfVersion != 0
	if req.Privileged || !needsCheck {
		return ledger.Result{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout)
	defer cancel()
	if err := home.catchUp(ctx); err != nil {
		return ledger.Result{}, notApplied(err)
	}

	if namesTransfer {
		visible, err := n.transferVisible(ctx, subject.Transfer, req.By)
		if err != nil {
			return ledger.Result{}, notApplied(err)
		}
		if !visible {
			return ledger.Result{Rejection: ledger.TransferUnknown}, nil
		}
		return ledger.Result{}, nil
	}

	account := cmp.Or(subject.Account, subject.Payer())
	var exists, belongs bool
	err := home.read(func(s *ledger.State) {
		_, exists = s.Owner(account)
		belongs = s.BelongsTo(account, req.By)
	})
	if err != nil {
		return ledger.Result{}, err
	}
	switch {
	case belongs:
		return ledger.Result{}, nil
	case changesAccount:
		return ledger.Result{Rejection: ledger.AccountUnknown}, nil
	case exists: // the ledger's version check would reveal whether the account has changed
		return ledger.Result{Rejection: ledger.Forbidden}, nil
	}
	return ledger.Result{}, nil
}

// notApplied wraps an error that occurred before the request reached the log.
func notApplied(err error) error {
	return &sharedlog.Error{Outcome: sharedlog.NotApplied, Err: err}
}

// outcomeUnknown wraps an error that interrupted a request after it reached a log, such as a transfer
// between shards that may still commit or abort.
func outcomeUnknown(err error) error {
	return &sharedlog.Error{Outcome: sharedlog.Unknown, Err: err}
}
