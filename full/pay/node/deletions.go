package node

import (
	"context"
	"fmt"

	"dongne/full/internal/feed"
	"dongne/full/internal/people"
	"dongne/full/pay/ledger"
)

// followDeletions closes the wallets of the users that the auth service deletes, until ctx is done.
func (n *Node) followDeletions(ctx context.Context) {
	people.Deletions{
		Credentials: n.config.Credentials,
		Log:         n.config.Logger,
		Position:    n.feedPosition,
		Save:        n.advanceFeed,
		Users:       n.walletOwners,
		Remove:      n.retireWallets,
	}.Run(ctx)
}

// feedPosition returns how far pay has read the auth service's feed of deleted users. The first
// shard stores that position.
func (n *Node) feedPosition(ctx context.Context) (position string, err error) {
	err = n.shards[0].readFresh(ctx, func(s *ledger.State) { position = s.FeedPosition() })
	return position, err
}

// advanceFeed stores a new position in auth's feed. It returns feed.ErrMoved if another process has
// changed the position first.
func (n *Node) advanceFeed(ctx context.Context, step feed.Step) error {
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout)
	defer cancel()
	advance := &ledger.AdvanceFeed{From: step.From, To: step.To}
	result, err := n.shards[0].proposeOne(ctx, ledger.Request{Action: advance})
	if err == nil && result.Rejection != 0 {
		return feed.ErrMoved
	}
	return err
}

func (n *Node) walletOwners(ctx context.Context) ([]string, error) {
	return collect(ctx, n, (*ledger.State).WalletOwners)
}

// retireWallets closes a deleted user's wallets, and voids the holds that would pay into those
// wallets. It is safe to repeat.
//
// It leaves the user's other accounts open. An account belongs to the user who opened it, so one
// of those may be the company's bank account or fee account.
func (n *Node) retireWallets(ctx context.Context, user string) error {
	wallets, err := collect(ctx, n, func(s *ledger.State) []string { return s.Wallets(user) })
	if err != nil {
		return err
	}
	for _, wallet := range wallets {
		// The idempotency key ensures that each wallet is closed only once. If an operator reopens
		// the wallet, it stays open.
		_, err := n.Do(ctx, ledger.Request{
			Key:        ledger.NewKey("", "retire "+wallet),
			Privileged: true,
			Action:     &ledger.Retire{Account: wallet},
		}, n.config.Timeout)
		if err != nil {
			return err
		}
		if err := n.voidHoldsIfClosed(ctx, wallet); err != nil {
			return err
		}
	}
	return nil
}

// voidHoldsIfClosed voids the holds that would pay an account, if the account is closed. It fails
// if a hold remains open, which happens while a capture is settling between shards.
func (n *Node) voidHoldsIfClosed(ctx context.Context, id string) error {
	account, err := n.Account(ctx, id)
	if err != nil || !account.Closed {
		return err
	}
	holdsForAccount := func(s *ledger.State) []ledger.ID { return s.HoldsFor(id) }
	holds, err := collect(ctx, n, holdsForAccount)
	if err != nil {
		return err
	}
	for _, hold := range holds {
		// A rejection means that the hold has ended in the meantime, or is settling.
		void := ledger.Request{Privileged: true, Action: &ledger.Void{Transfer: hold}}
		if _, err := n.Do(ctx, void, 0); err != nil {
			return err
		}
	}
	holds, err = collect(ctx, n, holdsForAccount)
	if err == nil && len(holds) > 0 {
		return fmt.Errorf("hold %s for account %q is still open", holds[0].Transfer(), id)
	}
	return err
}
