package node

import (
	"context"

	"dongne/pay/ledger"
)

// defaultUTCOffset gives a new account the UTC offset of this process, unless the request sets one.
// It leaves other kinds of requests unchanged.
//
// Release aa7bca6 stops at an entry with an offset. While that release may be running, an account
// without a daily limit therefore gets UTC, like all other accounts of that ledger.
func (n *Node) defaultUTCOffset(ctx context.Context, req *ledger.Request) error {
	open, ok := req.Action.(*ledger.OpenAccount)
	if !ok || open.Set&ledger.SetOffset != 0 {
		return nil
	}
	_, seconds := n.config.Now().Zone()
	if seconds == 0 {
		return nil
	}
	if open.Settings.PerDay == 0 && n.store.Format() == 1 && n.allAccountsUseUTC() {
		confirmed, err := n.store.AllowsFormat(ctx, 2)
		if !confirmed {
			return err
		}
	}
	withOffset := *open // the caller owns the original
	withOffset.Settings.Offset = int16(seconds / 60)
	req.Action = &withOffset
	return nil
}

// allAccountsUseUTC reports whether the ledger has accounts, and none of them has an offset. Outside
// UTC, that is so only if aa7bca6 opened them, because later releases record their time zone.
func (n *Node) allAccountsUseUTC() bool {
	accounts, hasOffset := 0, false
	for _, sh := range n.shards {
		sh.read(func(s *ledger.State) {
			accounts += s.Counts().Accounts
			hasOffset = hasOffset || s.HasUTCOffsets()
		})
	}
	return accounts > 0 && !hasOffset
}
