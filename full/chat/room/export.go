package room

import "encoding/json"

// A user's data is exported in small batches, because writes wait while a batch is collected. These
// are the limits for one batch.
const (
	maxExportRooms           = 50 // each room lists up to MaxMembers names
	maxExportRoomsScanned    = 10_000
	maxExportMessages        = 200
	maxExportMessagesScanned = 100_000
)

// An ExportedRoom is a room in a user's data export. Left is true if the user has left the room. In
// that case, the only other fields that are set are ID, Kind, Settings and Read.
type ExportedRoom struct {
	ID        ID              `json:"id"`
	Kind      RoomKind        `json:"kind"`
	Left      bool            `json:"left,omitempty"`
	Name      string          `json:"name,omitempty"`
	Owner     string          `json:"owner,omitempty"`
	Members   []string        `json:"members,omitempty"` // sorted
	CreatedAt Time            `json:"created_at,omitzero"`
	Item      *Item           `json:"item,omitempty"`
	Data      json.RawMessage `json:"data,omitempty"`
	Request   bool            `json:"request,omitempty"`
	Settings  Settings        `json:"settings,omitzero"`
	Read      ID              `json:"read,omitzero"`
}

// An ExportCursor is a position in an export. An export visits the rooms in the order in which this
// node first saw them. The zero ExportCursor is the start of an export.
type ExportCursor struct {
	roomNumber int
	after      ID // the last message that was scanned in that room
}

// ExportRooms returns the next batch of rooms in which a user is or was a member. If more is true,
// call it again with the returned cursor. A batch can be empty even if more is true.
func (s *State) ExportRooms(
	name string, from ExportCursor,
) (rooms []ExportedRoom, next ExportCursor, more bool) {
	u := s.users[name]
	if u == nil {
		return nil, from, false
	}
	end := min(len(s.roomsByNumber), from.roomNumber+maxExportRoomsScanned)
	next = from
	for next.roomNumber < end && len(rooms) < maxExportRooms {
		r := s.roomsByNumber[next.roomNumber]
		if r.membership.has(u.number) && r.kind != "" {
			rooms = append(rooms, s.exportRoom(r, u))
		}
		next.roomNumber++
	}
	return rooms, next, next.roomNumber < len(s.roomsByNumber)
}

func (s *State) exportRoom(r *room, u *user) ExportedRoom {
	exported := ExportedRoom{
		ID:       r.id,
		Kind:     r.kind,
		Left:     !r.membership.get(u.number).on,
		Settings: r.settings.get(u.number).Settings,
		Read:     r.reads.get(u.number).position,
	}
	if exported.Left {
		return exported
	}
	exported.Name = r.name
	exported.Owner = s.owner(r)
	exported.Members = s.listedMembers(r)
	exported.CreatedAt = r.createdAt
	exported.Item = r.item
	exported.Data = r.rawData()
	exported.Request = r.isRequestFor(u)
	return exported
}

// ExportMessages returns the next batch of messages that a user wrote. They are all from one room,
// oldest first. The export includes deleted messages and messages in rooms that the user has left,
// but not duplicates or expired messages. If more is true, call it again with the returned cursor.
// A batch can be empty even if more is true.
func (s *State) ExportMessages(
	name string, from ExportCursor,
) (roomID ID, refs []MessageRef, next ExportCursor, more bool) {
	u := s.users[name]
	if u == nil {
		return 0, nil, from, false
	}
	end := min(len(s.roomsByNumber), from.roomNumber+maxExportRoomsScanned)
	scanned := 0
	next = from
	for next.roomNumber < end {
		r := s.roomsByNumber[next.roomNumber]
		posts := r.posts.get(u.number)
		if posts.last == 0 {
			next = ExportCursor{roomNumber: next.roomNumber + 1}
			continue
		}
		for m := range s.messagesAfter(r, max(next.after, posts.first-1)) {
			if m.id > posts.last {
				break
			}
			scanned++
			if scanned > maxExportMessagesScanned || len(refs) == maxExportMessages {
				return r.id, refs, next, true
			}
			next.after = m.id
			if m.author == u.number && !m.isDuplicate() && !s.isExpired(r, m.id) {
				refs = append(refs, s.messageRef(r, m))
			}
		}
		next = ExportCursor{roomNumber: next.roomNumber + 1}
		if len(refs) > 0 {
			return r.id, refs, next, next.roomNumber < len(s.roomsByNumber)
		}
	}
	return 0, nil, next, next.roomNumber < len(s.roomsByNumber)
}
