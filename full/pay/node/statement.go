package node

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"dongne/full/pay/ledger"
)

// StatementQuery selects a page of an account's entries.
type StatementQuery struct {
	Cursor      string
	From, To    time.Time // selects entries in [From, To); a zero time leaves that side open
	NewestFirst bool
	Limit       int
}

// formatCursor returns the statement cursor for an entry number. The cursor starts with two zeros
// if the order is newest first, and otherwise with one zero.
func formatCursor(entry uint32, newestFirst bool) string {
	if newestFirst {
		return fmt.Sprintf("00%d", entry)
	}
	return fmt.Sprintf("0%d", entry)
}

// parseCursor returns the entry number in the query's cursor, or 0 if there is no cursor.
func (req StatementQuery) parseCursor() (uint32, error) {
	if req.Cursor == "" {
		return 0, nil
	}
	entry, err := strconv.ParseUint(req.Cursor, 10, 32)
	if err != nil {
		return 0, fmt.Errorf("%w: %q", ErrInvalidCursor, req.Cursor)
	}
	if req.Cursor == formatCursor(uint32(entry), !req.NewestFirst) {
		return 0, fmt.Errorf("%w: %q belongs to the opposite order; "+
			"send the same order parameter for every page", ErrInvalidCursor, req.Cursor)
	}
	return uint32(entry), nil
}

// Statement returns a page of an account's entries, the cursor for the next page, and the time of
// the last slot that the page reflects. It returns ErrAccountUnknown if the account does not exist,
// and ErrInvalidCursor if the cursor is malformed or belongs to the other order.
func (n *Node) Statement(
	ctx context.Context, account string, query StatementQuery,
) (page ledger.Statement, next, asOf string, err error) {
	position, err := query.parseCursor()
	if err != nil {
		return page, "", "", err
	}
	from, to := Nanoseconds(query.From), Nanoseconds(query.To)
	var exists bool
	err = n.accountShard(account).readFresh(ctx, func(s *ledger.State) {
		readPage := s.Statement
		if query.NewestFirst {
			readPage = s.StatementNewestFirst
		}
		page, exists = readPage(account, position, from, to, query.Limit)
		asOf = time.Unix(0, s.Position().Time).UTC().Format(time.RFC3339Nano)
	})
	if err != nil {
		return page, "", "", err
	}
	if !exists {
		return page, "", "", fmt.Errorf("%w: %q", ErrAccountUnknown, account)
	}
	if page.Next != 0 {
		next = formatCursor(page.Next, query.NewestFirst)
	}
	err = n.describeForeignEntries(ctx, account, page.Items)
	return page, next, asOf, err
}

// describeForeignEntries fills in details, such as the counterparties, of the entries whose
// transfer was decided in a different shard than the account's. Only a transfer's home shard has
// those details.
func (n *Node) describeForeignEntries(
	ctx context.Context, account string, entries []ledger.Entry,
) error {
	if len(n.shards) == 1 {
		return nil
	}
	for i := range entries {
		id, ok := ledger.ParseTransfer(entries[i].Transfer)
		if !ok || int(id.Shard) == n.accountShard(account).number {
			continue
		}
		home := n.shards[id.Shard]
		var found bool
		describe := func(s *ledger.State) { found = s.DescribeEntry(&entries[i], id, account) }
		if err := home.read(describe); err != nil {
			return err
		}
		if found {
			continue
		}
		// Another process wrote the transfer, and this process has not read it yet.
		if err := home.readFresh(ctx, describe); err != nil {
			return err
		}
	}
	return nil
}

// trialPostingsPerRead limits how many postings TrialBalance processes at a time, because the shard
// cannot apply writes while it is being read.
const trialPostingsPerRead = 50_000

// TrialBalance returns the total balance for each currency and kind of account, as it was just
// before the given time. If at is zero, it returns the current totals. It starts from the current
// balances and subtracts the later postings.
func (n *Node) TrialBalance(ctx context.Context, at time.Time) ([]ledger.TrialLine, error) {
	before := int64(math.MaxInt64 / 2) // far in the future, with room to add a clock correction
	if !at.IsZero() {
		before = Nanoseconds(at)
	}
	var total ledger.TrialBalance
	for _, sh := range n.shards {
		var trial *ledger.TrialBalance
		err := sh.readFresh(ctx, func(s *ledger.State) { trial = s.TrialBalance(before) })
		more := true
		for more && err == nil && ctx.Err() == nil {
			err = sh.read(func(s *ledger.State) { more = trial.Rewind(s, trialPostingsPerRead) })
		}
		if err != nil {
			return nil, err
		}
		total.Add(trial)
	}
	return total.Lines(), ctx.Err()
}
