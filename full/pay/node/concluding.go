package node

import (
	"context"

	"dongne/full/pay/ledger"
)

// Concludes reports whether the request settles all that is left of a transfer, and its caller has
// the permission to do so. See [ledger.State.Concludes]. It fails if a log cannot be read.
func (n *Node) Concludes(ctx context.Context, req *ledger.Request) (bool, error) {
	if req.Subject().Transfer == (ledger.ID{}) {
		return false, nil
	}
	var accounts []string
	var concludes bool
	err := n.homeShard(req).readFresh(ctx, func(s *ledger.State) {
		accounts, concludes = s.Concludes(req)
	})
	if err != nil || !concludes || len(accounts) == 0 {
		return concludes, err
	}
	owners := ownerLookup{node: n}
	isOwner, err := owners.ownsAny(ctx, req.By, accounts)
	if err != nil {
		return false, notApplied(err)
	}
	return isOwner, nil
}

// LockTransfer makes the same user's other calls for the request's transfer wait until unlock is
// called. It returns ErrInFlight if the wait times out. A request without a transfer locks nothing.
func (n *Node) LockTransfer(ctx context.Context, req *ledger.Request) (unlock func(), err error) {
	var key ledger.Key
	if id := req.Subject().Transfer; id != (ledger.ID{}) {
		key = ledger.NewKey(req.By, "lock "+id.String()) // a client's key cannot contain a space
	}
	return n.lockKey(ctx, key, n.config.Timeout)
}
