package node

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"dongne/full/internal/unicode15"
	"dongne/full/pay/ledger"
)

// maxSearchedAccounts limits how many of a user's accounts one call to Transfers searches.
const maxSearchedAccounts = 100

// ErrTooManyAccounts is returned by Transfers if the filter has no account and the user owns too
// many accounts to search them all.
var ErrTooManyAccounts = fmt.Errorf(
	"you have more than %d accounts; select one with the account parameter", maxSearchedAccounts)

// Transfers returns a page of the transfers that match a filter, newest first, and the cursor for
// the next page. The filter may have at most one account, which must be visible in this view. If
// the filter has no account, a user's view searches the transfers of all of the user's accounts,
// and the transfers that the user can claim.
//
// Transfers that different shards made in the same millisecond are ordered by shard.
//
// The cursor contains a record ID, so new transfers do not shift the pages. One call scans a
// limited number of records, so a page may be short or empty. The list ends when the returned
// cursor is "".
func (v View) Transfers(
	ctx context.Context, cursor string, filter ledger.Filter, limit int,
) (transfers []ledger.Transfer, next string, err error) {
	checksum := filterChecksum(&filter)
	olderThan, err := parseTransferCursor(cursor, checksum)
	if err != nil {
		return nil, "", err
	}
	if len(filter.Accounts) > 0 {
		_, err = v.Account(ctx, filter.Accounts[0]) // fails unless the account is visible
	} else if !v.full {
		filter.Recipient = v.user
		filter.Accounts, err = v.ownedAccountIDs(ctx)
	}
	if err != nil {
		return nil, "", err
	}
	pages := make([]ledger.TransferPage, len(v.node.shards))
	for i, sh := range v.node.shards {
		err := sh.readFresh(ctx, func(s *ledger.State) { pages[i] = s.Find(&filter, olderThan, limit) })
		if err != nil {
			return nil, "", err
		}
	}
	transfers, last := mergePages(pages, limit)
	if last != (ledger.ID{}) {
		next = last.Transfer() + checksumSeparator + checksum
	}
	return transfers, next, nil
}

// filterChecksum returns the checksum that ties a cursor to its filter. The checksum covers whether
// From and To are set, but not their values, because a client might compute them from the current
// time for every page.
func filterChecksum(f *ledger.Filter) string {
	// The verb %q depends on the Go version, except for ASCII text such as account IDs and the status.
	counterparty, reference := unicode15.Quote(f.Counterparty), unicode15.Quote(f.Reference)
	text := fmt.Appendf(nil, "%q %s %s %q %t %t",
		f.Accounts, counterparty, reference, f.Status, f.From != 0, f.To != 0)
	return fmt.Sprintf("%x", crc32.ChecksumIEEE(text))
}

// parseTransferCursor returns the ID in a cursor, or the zero ID if the cursor is empty. It returns
// ErrInvalidCursor if the cursor is malformed or has the checksum of another filter.
func parseTransferCursor(cursor, wantChecksum string) (ledger.ID, error) {
	text, checksum, hasChecksum := strings.Cut(cursor, checksumSeparator)
	id, ok := ledger.ParseTransfer(text)
	if cursor != "" && !ok {
		return ledger.ID{}, fmt.Errorf("%w: %q", ErrInvalidCursor, cursor)
	}
	if hasChecksum && checksum != wantChecksum {
		return ledger.ID{}, fmt.Errorf("%w: %q belongs to other filters; "+
			"send the same filters for every page", ErrInvalidCursor, cursor)
	}
	return id, nil
}

// mergePages merges the pages of all shards into one, newest first. It also returns the ID after
// which the next page starts, or the zero ID if there is no next page.
//
// A shard that stopped scanning early may have more matches just past that point. To preserve the
// order, all transfers older than that point are left for the next page.
func mergePages(pages []ledger.TransferPage, limit int) (transfers []ledger.Transfer, last ledger.ID) {
	type match struct {
		id       ledger.ID
		transfer ledger.Transfer
	}
	var matches []match
	for _, page := range pages {
		if page.More && page.LastScanned.Compare(last) > 0 {
			last = page.LastScanned
		}
		for i, id := range page.IDs {
			matches = append(matches, match{id, page.Transfers[i]})
		}
	}
	matches = slices.DeleteFunc(matches, func(m match) bool { return m.id.Compare(last) < 0 })
	slices.SortFunc(matches, func(a, b match) int { return b.id.Compare(a.id) })
	if len(matches) > limit {
		matches = matches[:limit]
		last = matches[limit-1].id
	}
	for _, m := range matches {
		transfers = append(transfers, m.transfer)
	}
	return transfers, last
}

// ownedAccountIDs returns the IDs of a user's accounts. It returns ErrTooManyAccounts if there are
// more than maxSearchedAccounts.
func (v View) ownedAccountIDs(ctx context.Context) ([]string, error) {
	accounts, _, err := v.Accounts(ctx, "", v.user, maxSearchedAccounts+1)
	if err != nil {
		return nil, err
	}
	if len(accounts) > maxSearchedAccounts {
		return nil, ErrTooManyAccounts
	}
	var ids []string
	for _, account := range accounts {
		ids = append(ids, account.ID)
	}
	return ids, nil
}
