package node

import (
	"context"
	"fmt"

	"dongne/full/internal/outbox"
	"dongne/full/pay/ledger"
)

// View reads the ledger on behalf of one caller. A full view shows everything. A user's view shows:
//
//   - the accounts that the user owns, except for company accounts
//   - the transfers that the user requested, can claim, or that involve one of their accounts
//   - the captures, voids, refunds and claims of those transfers
//   - the events for those accounts and transfers
//
// Anything else is reported as not found. A user can still estimate the overall activity, because
// IDs and cursors are sequential. A user can also call [Node.UserAccounts] to find out whether
// another user has a wallet.
type View struct {
	node *Node
	full bool
	user string // unused in a full view
}

// FullView returns a view of the entire ledger.
func (n *Node) FullView() View { return View{node: n, full: true} }

// UserView returns a view of a user's own data.
func (n *Node) UserView(user string) View { return View{node: n, user: user} }

// Statement is like [Node.Statement], but also returns the account. It returns ErrAccountUnknown if
// the account is not visible.
func (v View) Statement(
	ctx context.Context, id string, query StatementQuery,
) (account ledger.Account, page ledger.Statement, next, asOf string, err error) {
	account, err = v.Account(ctx, id)
	if err != nil {
		return ledger.Account{}, ledger.Statement{}, "", "", err
	}
	page, next, asOf, err = v.node.Statement(ctx, id, query)
	return account, page, next, asOf, err
}

// Transfer is like [Node.Transfer], but returns ErrTransferUnknown if the transfer is not visible.
func (v View) Transfer(ctx context.Context, id string) (ledger.Transfer, error) {
	transfer, err := v.node.Transfer(ctx, id)
	if err != nil || v.full {
		return transfer, err
	}
	parsed, _ := ledger.ParseTransfer(id)
	visible, err := v.node.transferVisible(ctx, parsed, v.user)
	if err != nil {
		return ledger.Transfer{}, err
	}
	if !visible {
		return ledger.Transfer{}, fmt.Errorf("%w: %q", ErrTransferUnknown, id)
	}
	return transfer, nil
}

// transferVisible reports whether a transfer exists and the user may see it. The caller must first
// catch up with the log of the transfer's home shard.
func (n *Node) transferVisible(ctx context.Context, id ledger.ID, user string) (bool, error) {
	if int(id.Shard) >= len(n.shards) {
		return false, nil
	}
	var visible bool
	var foreignAccounts []string
	err := n.shards[id.Shard].read(func(s *ledger.State) {
		if event := s.EventNumber(id); event != 0 {
			visible, foreignAccounts = s.EventVisibleTo(event, user)
		}
	})
	if err != nil || visible {
		return visible, err
	}
	owners := ownerLookup{node: n}
	return owners.ownsAny(ctx, user, foreignAccounts)
}

// Events is like [Node.Events], but returns only visible events, and its cursors have a checksum.
// In a user's view, one call scans a limited number of events. A page may therefore be short or
// empty even though more events follow, but the cursor still advances.
func (v View) Events(after string, limit int) (events []outbox.Event, next string, err error) {
	after, err = v.node.verifyChecksum(after)
	if err != nil {
		return nil, "", err
	}
	if v.full {
		events, next, err = v.node.Events(after, limit)
	} else {
		events, next, err = v.userEvents(after, limit)
	}
	if err != nil {
		return nil, "", err
	}
	return events, v.node.appendChecksum(next), nil
}

// maxScannedEvents limits how many events are examined to fill one page of a user's events.
const maxScannedEvents = 1000

// scannedEvent holds enough of an event to order it and to decide whether a user may see it.
type scannedEvent struct {
	number  uint32
	time    int64
	visible bool

	// foreignAccounts lists the event's accounts in other shards. The event is also visible if
	// the user owns one of them.
	foreignAccounts []string
}

// userEvents merges the events of all shards by time, and returns those that the user may see.
func (v View) userEvents(after string, limit int) (events []outbox.Event, next string, err error) {
	positions, err := v.node.parseEventCursor(after)
	if err != nil {
		return nil, "", err
	}
	pages := make([][]scannedEvent, len(positions))
	for i, sh := range v.node.shards {
		err := sh.read(func(s *ledger.State) { pages[i] = scanEvents(s, positions[i], v.user, limit) })
		if err != nil {
			return nil, "", err
		}
	}
	owners := ownerLookup{node: v.node}
	for scanned := 0; scanned < maxScannedEvents && len(events) < limit; scanned++ {
		i, ok := oldestPage(pages, func(e *scannedEvent) int64 { return e.time })
		if !ok {
			break
		}
		event := &pages[i][0]
		if !event.visible && len(event.foreignAccounts) > 0 {
			// outbox.Source passes no context, but the lookup has its own timeout.
			event.visible, err = owners.ownsAny(context.Background(), v.user, event.foreignAccounts)
			if err != nil {
				return nil, "", err
			}
		}
		pages[i] = pages[i][1:]
		positions[i] = event.number
		if event.visible {
			err := v.node.shards[i].read(func(s *ledger.State) {
				events = append(events, encodeEvent(i, s.Event(event.number)))
			})
			if err != nil {
				return nil, "", err
			}
		}
	}
	return events, formatEventCursor(positions), nil
}

// scanEvents returns the events of a shard that follow the event with the given number, whether or
// not the user is allowed to see them. It stops when the number of visible events reaches the
// limit, or when it has examined maxScannedEvents events.
func scanEvents(s *ledger.State, after uint32, user string, limit int) []scannedEvent {
	var page []scannedEvent
	number := after
	for number < s.LastEvent() && len(page) < maxScannedEvents && limit > 0 {
		number++
		event := scannedEvent{number: number, time: s.EventTime(number)}
		event.visible, event.foreignAccounts = s.EventVisibleTo(number, user)
		if event.visible {
			limit--
		}
		page = append(page, event)
	}
	return page
}

// End is like [Node.End], but the cursor has a checksum.
func (v View) End() string { return v.node.appendChecksum(v.node.End()) }

// Wait is like [Node.Wait], but accepts a cursor with a checksum. Any new event ends the wait, even
// one that is not visible in this view.
func (v View) Wait(ctx context.Context, after string) error {
	after, err := v.node.verifyChecksum(after)
	if err != nil {
		return err
	}
	return v.node.Wait(ctx, after)
}
