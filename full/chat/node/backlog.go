package node

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"dongne/full/chat/room"
	"dongne/full/internal/gossip"
)

const (
	// maxBacklogScan limits the records of all users that are examined to find one user's backlog.
	maxBacklogScan = 5_000_000
	// backlogScanStep is the number of records that are examined without releasing Node.mu.
	backlogScanStep = 10_000
)

// A backlog collects the records that concern a user and that their client has not seen. Only these
// count against maxReplayRecords and maxReplayBytes.
type backlog struct {
	user     string
	userJSON []byte        // the user's name as it appears in an encoded event
	onlyRoom room.ID       // if set, other rooms and all read positions are left out
	scanned  gossip.Vector // the entries that the client has seen or that have been examined

	missed      []uint32 // record numbers, sorted once the scan is done
	missedBytes int
	reset       *room.ResetUpdate // why the records cannot be replayed, or nil
}

// findBacklog returns a user's backlog after a cursor, in one room or, if onlyRoom is 0, in all of
// them. The caller must not hold n.mu. To add the records that arrive later, call extendBacklog.
func (n *Node) findBacklog(
	ctx context.Context, user string, onlyRoom room.ID, at cursor,
) (*backlog, error) {
	b := &backlog{user: user, userJSON: encodeJSON(user), onlyRoom: onlyRoom, scanned: gossip.Vector{}}
	maps.Copy(b.scanned, at.seen)
	var done, indexed bool
	var start uint32 // estimates the first unseen record; a wrong value only prolongs the scan
	err := n.view(func() error {
		b.reset = n.checkCursor(at)
		start = uint32(n.journal.len()) - uint32(n.journal.countAfter(at.seen))
		indexed = b.reset != nil || n.activity.start <= start
		if indexed {
			done = n.extendBacklog(b, backlogScanStep)
		}
		return nil
	})
	if err == nil && !indexed {
		err = n.extendActivity(ctx, start)
	}
	for err == nil && !done {
		// Long scans take turns with each other and with searches, one step at a time.
		if err := n.scans.acquire(ctx); err != nil {
			return nil, err
		}
		err = n.view(func() error {
			done = n.extendBacklog(b, backlogScanStep)
			return ctx.Err()
		})
		n.scans.release()
	}
	return b, err
}

// extendBacklog examines up to limit more records. It reports whether the scan is done, because it
// has reached the end of the journal or b.reset is set. Call it inside n.guard.
func (n *Node) extendBacklog(b *backlog, limit int) (done bool) {
	quietFrom := n.quietFrom(b)
	for _, log := range n.journal.origins {
		seq := b.scanned[log.origin]
		for seq < log.lastSeq() && limit > 0 && b.reset == nil {
			seq++
			limit--
			r := n.journal.record(log.recordNumber(seq))
			if r.number >= quietFrom {
				for _, number := range n.activity.deleteAllsFrom(r) {
					b.add(n.journal.record(number))
				}
				seq = log.lastSeq()
			} else if n.belongsInBacklog(b, r) {
				b.add(r)
			}
		}
		b.scanned[log.origin] = seq
	}
	if b.reset != nil {
		b.missed = nil
		return true
	}
	if limit == 0 {
		return false
	}
	slices.Sort(b.missed)
	return true
}

// add adds a record, and sets b.reset if the backlog then exceeds a limit.
func (b *backlog) add(r record) {
	b.missed = append(b.missed, r.number)
	b.missedBytes += int(r.commandBytes)
	switch {
	case len(b.missed) > maxReplayRecords:
		b.reset = &room.ResetUpdate{
			Code:   "position-too-old",
			Reason: "the client missed too many events to replay them",
		}
	case b.missedBytes > maxReplayBytes:
		b.reset = &room.ResetUpdate{
			Code:   "replay-too-large",
			Reason: "the events that the client missed are too large to replay",
		}
	}
}

// These parts of an encoded event let a scan skip it without decoding it, which is much slower.
// They belong to the stored format, so they do not change.
var (
	postedKindJSON     = fmt.Appendf(nil, `{"k":%d,`, room.Posted)
	readKindJSON       = fmt.Appendf(nil, `"k":%d,`, room.Read)
	deletedAllKindJSON = fmt.Appendf(nil, `"k":%d,`, room.DeletedAll)
	readRoomJSON       = []byte(`"r":"`)
)

// eventJSONOffset is where the JSON starts in an encoded event, after the checksum.
const eventJSONOffset = 4

// belongsInBacklog reports whether a record may concern the backlog's user. It only selects
// candidates, and room.State.Replay decides which updates the user receives.
func (n *Node) belongsInBacklog(b *backlog, r record) bool {
	if r.room != 0 {
		switch {
		case b.onlyRoom != 0:
			return r.room == b.onlyRoom
		case !n.state.WasEverMember(r.room, b.user):
			return false
		case n.state.InRoom(r.room, b.user):
			return true
		}
	}
	// The event has no single room, or the user has left its room.
	event := n.journal.event(r)
	if r.room == 0 && bytes.Contains(event, readKindJSON) {
		return b.onlyRoom == 0 && (bytes.Contains(event, b.userJSON) || n.sharesReads(b.user, event))
	}
	return bytes.Contains(event, b.userJSON) || bytes.Contains(event, deletedAllKindJSON)
}

// sharesReads reports whether an encoded Read event has a position in a room in which the user sees
// the other members' positions.
func (n *Node) sharesReads(user string, event []byte) bool {
	for {
		_, rest, found := bytes.Cut(event, readRoomJSON)
		if !found {
			return false
		}
		var text []byte
		text, event, _ = bytes.Cut(rest, []byte(`"`))
		id, err := room.ParseID(string(text))
		if err == nil && n.state.InRoom(id, user) && n.state.MemberCount(id) <= room.MaxSmallRoomMembers {
			return true
		}
	}
}
