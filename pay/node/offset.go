package node

import (
	"context"

	"dongne/pay/ledger"
)

// defaultUTCOffset gives a new account the UTC offset of this process, unless the request sets one.
// It leaves other kinds of requests unchanged.
//
// Release 0.1.0 stops when it reaches a log entry that contains an offset, because it cannot read
// the entry. While that release might still be running, a new account therefore gets UTC, like all
// accounts that the release opened. The exception is an account with a daily limit, which needs the
// offset to know when a day starts.
func (n *Node) defaultUTCOffset(ctx context.Context, req *ledger.Request) error {
	open, ok := req.Action.(*ledger.OpenAccount)
	if !ok || open.Set&ledger.SetOffset != 0 {
		return nil
	}
	_, offsetSeconds := n.config.Now().Zone()
	if offsetSeconds == 0 {
		return nil
	}
	if open.Settings.PerDay == 0 {
		keepUTC, err := n.mustKeepUTC(ctx)
		if err != nil || keepUTC {
			return err
		}
	}
	withOffset := *open // the caller owns the original
	withOffset.Settings.Offset = int16(offsetSeconds / 60)
	req.Action = &withOffset
	return nil
}

// mustKeepUTC reports whether a process of release 0.1.0 might still be reading the ledger.
func (n *Node) mustKeepUTC(ctx context.Context) (bool, error) {
	if n.store.Format() != 1 {
		return false, nil
	}
	allUTC, err := n.allAccountsUseUTC()
	if err != nil || !allUTC {
		return false, err
	}
	confirmed, err := n.store.AllowsFormat(ctx, 2)
	return !confirmed, err
}

// allAccountsUseUTC reports whether the ledger has at least one account and no account has an
// offset. On a server outside UTC, this means that release 0.1.0 opened all of the accounts,
// because later releases store the server's offset in each new account.
func (n *Node) allAccountsUseUTC() (bool, error) {
	accounts, hasOffset := 0, false
	for _, sh := range n.shards {
		err := sh.read(func(s *ledger.State) {
			accounts += s.Counts().Accounts
			hasOffset = hasOffset || s.HasUTCOffsets()
		})
		if err != nil {
			return false, err
		}
	}
	return accounts > 0 && !hasOffset, nil
}
