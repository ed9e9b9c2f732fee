package node

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"dongne/full/pay/ledger"
)

// Transfer returns the current state of a transfer. It returns ErrTransferUnknown if there is no
// transfer with that ID.
func (n *Node) Transfer(ctx context.Context, id string) (ledger.Transfer, error) {
	parsed, ok := ledger.ParseTransfer(id)
	if !ok || int(parsed.Shard) >= len(n.shards) {
		return ledger.Transfer{}, fmt.Errorf("%w: %q", ErrTransferUnknown, id)
	}
	sh := n.shards[parsed.Shard]
	var transfer ledger.Transfer
	var exists bool
	err := sh.readFresh(ctx, func(s *ledger.State) { transfer, exists = s.Transfer(parsed) })
	if err != nil {
		return ledger.Transfer{}, err
	}
	if !exists {
		return ledger.Transfer{}, fmt.Errorf("%w: %q", ErrTransferUnknown, id)
	}
	return transfer, nil
}

// Account returns the current state of an account. It returns ErrAccountUnknown if there is no
// account with that ID.
func (n *Node) Account(ctx context.Context, id string) (ledger.Account, error) {
	return n.FullView().Account(ctx, id)
}

// Account is like [Node.Account], but returns ErrAccountUnknown if the account is not visible.
func (v View) Account(ctx context.Context, id string) (ledger.Account, error) {
	var account ledger.Account
	var exists bool
	err := v.node.accountShard(id).readFresh(ctx, func(s *ledger.State) {
		if v.full || s.BelongsTo(id, v.user) {
			account, exists = s.Account(id)
		}
	})
	if err != nil {
		return ledger.Account{}, err
	}
	if !exists {
		return ledger.Account{}, fmt.Errorf("%w: %q", ErrAccountUnknown, id)
	}
	return account, nil
}

// Accounts returns a page of an owner's accounts and the cursor for the next page, which is ""
// after the last page. If owner is "", it lists all accounts, including the system accounts. A
// user's view ignores owner and lists the user's personal accounts.
//
// Accounts are ordered by shard and then by the time they were opened. A cursor has the form
// "SHARD.ACCOUNT", where ACCOUNT is the number of the last account returned from that shard.
func (v View) Accounts(
	ctx context.Context, cursor, owner string, limit int,
) (accounts []ledger.Account, next string, err error) {
	n := v.node
	list := (*ledger.State).Accounts
	if !v.full {
		list = (*ledger.State).PersonalAccounts
		owner = v.user
	}
	var firstShard int
	var after uint32
	if cursor != "" {
		parts, err := parseNumbers(cursor, 2)
		if err != nil || parts[0] >= uint32(len(n.shards)) {
			return nil, "", fmt.Errorf("%w: %q", ErrInvalidCursor, cursor)
		}
		firstShard, after = int(parts[0]), parts[1]
	}
	for _, sh := range n.shards[firstShard:] {
		var page []ledger.Account
		var last uint32 // zero if the shard has no more accounts
		err := sh.readFresh(ctx, func(s *ledger.State) {
			page, last = list(s, after, owner, limit-len(accounts))
		})
		if err != nil {
			return nil, "", err
		}
		accounts = append(accounts, page...)
		full := len(accounts) == limit
		if full && last != 0 {
			return accounts, fmt.Sprintf("%d.%d", sh.number, last), nil
		}
		if full && sh.number+1 < len(n.shards) {
			return accounts, fmt.Sprintf("%d.0", sh.number+1), nil
		}
		after = 0
	}
	return accounts, "", nil
}

// UserAccounts returns a user's open wallets, which are the accounts that a payer can address by
// the user's ID. A user has at most one wallet per currency.
func (n *Node) UserAccounts(ctx context.Context, user string) ([]ledger.UserAccountView, error) {
	return collect(ctx, n, func(s *ledger.State) []ledger.UserAccountView { return s.UserAccounts(user) })
}

// HasAccount reports whether this process has seen an account. It does not read the store, so it
// may miss an account that another process has just opened.
func (n *Node) HasAccount(id string) bool {
	var exists bool
	err := n.accountShard(id).read(func(s *ledger.State) { _, exists = s.Owner(id) })
	return err == nil && exists
}

// HasOpenedAccount reports whether a user has opened one of their accounts themselves. Like HasAccount,
// it does not read the store.
func (n *Node) HasOpenedAccount(user string) bool {
	for _, sh := range n.shards {
		var opened bool
		err := sh.read(func(s *ledger.State) { opened = s.HasOpenedAccount(user) })
		if err == nil && opened {
			return true
		}
	}
	return false
}

// collect calls list with the current state of each shard, and concatenates the results.
func collect[T any](ctx context.Context, n *Node, list func(*ledger.State) []T) ([]T, error) {
	var all []T
	for _, sh := range n.shards {
		err := sh.readFresh(ctx, func(s *ledger.State) { all = append(all, list(s)...) })
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// parseNumbers parses exactly count decimal numbers that are separated by dots.
func parseNumbers(text string, count int) ([]uint32, error) {
	parts := strings.Split(text, ".")
	if len(parts) != count {
		return nil, fmt.Errorf("got %d numbers, want %d", len(parts), count)
	}
	numbers := make([]uint32, count)
	for i, part := range parts {
		number, err := strconv.ParseUint(part, 10, 32)
		if err != nil {
			return nil, err
		}
		numbers[i] = uint32(number)
	}
	return numbers, nil
}

// Nanoseconds converts t to Unix nanoseconds for the ledger, where 0 means "not set". It returns 0
// for the zero time, and at least 1 for any other time.
func Nanoseconds(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(1, t.UnixNano())
}
