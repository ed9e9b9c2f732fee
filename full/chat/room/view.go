package room

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"
)

// MaxUnread is the number at which counting unread messages stops.
const MaxUnread = 1_000

// maxMessagesScanned is how many messages are examined to count a room's unread messages or to find
// its latest visible message. Every examined message counts toward the limit, including deleted
// messages, hidden messages and the user's own.
const maxMessagesScanned = 10 * MaxUnread

// Room is a room as the API returns it to one member.
type Room struct {
	ID        ID       `json:"id"`
	Kind      RoomKind `json:"kind"`
	Name      string   `json:"name,omitempty"`
	Owner     string   `json:"owner"`
	Members   []string `json:"members"` // sorted
	CreatedAt Time     `json:"created_at"`
	Last      *Message `json:"last,omitempty"`
	Unread    int      `json:"unread"`        // unread messages by other users, up to MaxUnread
	Read      ID       `json:"read,omitzero"` // the member's read position

	Item *Item           `json:"item,omitempty"`
	Data json.RawMessage `json:"data,omitempty"`

	Request     bool          `json:"request,omitempty"` // the room is a pending chat request
	RequestedBy string        `json:"requested_by,omitempty"`
	Settings    *Settings     `json:"settings,omitzero"`
	Reads       map[string]ID `json:"reads,omitempty"` // the caller sets this from State.Reads

	Latest MessageRef `json:"-"` // the caller loads this message into Last
}

// A MessageRef locates the current content of a message in the log. To load the content, read the
// event that has the given record number, and pass ID to the event's ToMessage method. If Deleted
// is true, there is no content to load.
type MessageRef struct {
	ID      ID
	Record  uint32
	Author  string
	Deleted bool
}

// A Filter selects rooms. If Request or Archived is nil, rooms match regardless of that property.
// If Hidden is nil, only the rooms that are not hidden match.
type Filter struct {
	Request, Archived, Hidden *bool

	Items []string // if not empty, only rooms about one of these item IDs match
}

// isListed reports whether a room appears in the user's list of rooms under the given filter.
func (s *State) isListed(filter Filter, r *room, u *user, activity ID, now time.Time) bool {
	if s.isUnlistedRequest(r, u, now) {
		return false
	}
	if len(filter.Items) > 0 && (r.item == nil || !slices.Contains(filter.Items, r.item.ID)) {
		return false
	}
	if filter.Request != nil && *filter.Request != r.isRequestFor(u) {
		return false
	}
	if filter.Archived != nil && *filter.Archived != r.settings.get(u.number).Archived {
		return false
	}
	wantHidden := filter.Hidden != nil && *filter.Hidden
	return s.isHidden(r, u, activity) == wantHidden
}

// Rooms returns up to limit of a user's rooms, most recently active first, and reports whether
// there are more. For the first page, pass 0 as afterActivity and afterID. For the next page, take
// the last room of the previous page, and pass its activity (see State.Activity) and its ID.
func (s *State) Rooms(
	name string, filter Filter, afterActivity, afterID ID, limit int, now time.Time,
) (rooms []Room, more bool) {
	u := s.users[name]
	if u == nil {
		return nil, false
	}
	type match struct {
		room     *room
		activity ID
	}
	matches := make([]match, 0, len(u.rooms))
	for _, r := range u.rooms {
		activity := s.activity(r, u)
		if r.kind == "" || !s.isListed(filter, r, u, activity, now) {
			continue
		}
		if afterActivity == 0 || compareActivity(activity, r.id, afterActivity, afterID) > 0 {
			matches = append(matches, match{r, activity})
		}
	}
	slices.SortFunc(matches, func(a, b match) int {
		return compareActivity(a.activity, a.room.id, b.activity, b.room.id)
	})
	for _, m := range matches[:min(limit, len(matches))] {
		rooms = append(rooms, s.describeRoom(m.room, u))
	}
	return rooms, len(matches) > limit
}

// Unread is a user's total of unread messages, and the number of rooms that have any.
type Unread struct {
	Messages int `json:"messages"`
	Rooms    int `json:"rooms"`
}

// Unread counts a user's unread messages in the rooms that appear in their default room list. It
// skips muted rooms, and groups and channels that are pending chat requests. It stops counting at
// MaxUnread messages.
func (s *State) Unread(name string, now time.Time) Unread {
	var total Unread
	u := s.users[name]
	if u == nil {
		return total
	}
	for _, r := range u.rooms {
		if r.kind == "" || r.isQuietFor(u) {
			continue
		}
		count := s.countUnread(r, u)
		if count == 0 || !s.isListed(Filter{}, r, u, s.activity(r, u), now) {
			continue
		}
		total.Rooms++
		total.Messages = min(total.Messages+count, MaxUnread)
		if total.Messages == MaxUnread {
			break
		}
	}
	return total
}

// compareActivity orders two rooms by descending activity, and then by descending ID.
func compareActivity(aActivity, aID, bActivity, bID ID) int {
	return cmp.Or(cmp.Compare(bActivity, aActivity), cmp.Compare(bID, aID))
}

// Activity returns the key by which Rooms sorts a room: the ID of the latest message that the user
// can see or, if there is none, the ID of the Created event. The room and the user must exist.
func (s *State) Activity(roomID ID, name string) ID {
	return s.activity(s.rooms[roomID], s.users[name])
}

func (s *State) activity(r *room, u *user) ID {
	if m, ok := s.latestMessage(r, u); ok {
		return m.id
	}
	return r.creationID
}

// latestMessage returns the latest message that the user can see. It returns false if there is none
// among the room's last maxMessagesScanned messages.
func (s *State) latestMessage(r *room, u *user) (messageInfo, bool) {
	scanned := 0
	for m := range s.messagesBefore(r, math.MaxUint64) {
		if s.canSee(u, r, m) {
			return m, true
		}
		scanned++
		if scanned == maxMessagesScanned || s.isExpired(r, m.id) {
			break
		}
	}
	return messageInfo{}, false
}

// Room returns a room as the named member sees it. It fails with ErrRoomUnknown or ErrNotMember.
func (s *State) Room(roomID ID, name string) (Room, error) {
	r, err := s.roomForMember(roomID, name)
	if err != nil {
		return Room{}, err
	}
	return s.describeRoom(r, s.users[name]), nil
}

func (s *State) describeRoom(r *room, u *user) Room {
	view := Room{
		ID:          r.id,
		Kind:        r.kind,
		Name:        r.name,
		Owner:       s.owner(r),
		Members:     s.listedMembers(r),
		CreatedAt:   r.createdAt,
		Unread:      s.countUnread(r, u),
		Read:        r.reads.get(u.number).position,
		Item:        r.item,
		Data:        r.rawData(),
		Request:     r.isRequestFor(u),
		RequestedBy: s.requester(r, u),
	}
	if r.settings.get(u.number).Settings != (Settings{}) {
		settings := s.currentSettings(r, u)
		view.Settings = &settings
	}
	if m, ok := s.latestMessage(r, u); ok {
		view.Latest = s.messageRef(r, m)
	}
	return view
}

// listedMembers returns the members that the API shows. For a direct room, it returns both users,
// even if one of them has left.
func (s *State) listedMembers(r *room) []string {
	if r.kind == Direct {
		return s.directPair(r)
	}
	return s.members(r)
}

// members returns the sorted names of the current members.
func (s *State) members(r *room) []string {
	names := make([]string, 0, r.memberCount)
	for number, member := range r.membership.all() {
		if member.on {
			names = append(names, s.userNames[number])
		}
	}
	slices.Sort(names)
	return names
}

// directPair returns the sorted names of a direct room's two users, even if they have left it.
func (s *State) directPair(r *room) []string {
	var names []string
	for number := range r.membership.all() {
		names = append(names, s.userNames[number])
	}
	slices.Sort(names)
	return names
}

// countUnread counts the user's unread late messages and the messages after their read position,
// up to MaxUnread.
func (s *State) countUnread(r *room, u *user) int {
	n := 0
	for _, id := range r.late.get(u.number) {
		m := s.loadMessage(r, id)
		if s.isUnread(r, u, m) && s.canSee(u, r, m) && !s.isDeleted(r, m) {
			n++
		}
	}
	scanned := 0
	for m := range s.unexpiredAfter(r, r.reads.get(u.number).position) {
		if n == MaxUnread || scanned == maxMessagesScanned {
			break
		}
		scanned++
		if m.author != u.number && s.canSee(u, r, m) && !s.isDeleted(r, m) {
			n++
		}
	}
	return n
}

// messageRef returns a reference to the latest version of a message.
func (s *State) messageRef(r *room, m messageInfo) MessageRef {
	record := m.record
	if latest := s.latestEdit(r, m); latest.eventID != 0 {
		record = latest.record
	}
	author := s.userNames[m.author]
	return MessageRef{ID: m.id, Record: record, Author: author, Deleted: s.isDeleted(r, m)}
}

// History returns up to limit messages of a room, oldest first. Their IDs are greater than afterID
// and less than beforeID. Either bound can be 0, which means no bound. If afterID is set, History
// returns the first messages in that range, and otherwise the last ones. It reports whether the
// range has more messages, and fails with ErrRoomUnknown or ErrNotMember.
func (s *State) History(
	roomID ID, name string, beforeID, afterID ID, limit int,
) (refs []MessageRef, more bool, err error) {
	r, err := s.roomForMember(roomID, name)
	if err != nil {
		return nil, false, err
	}
	u := s.users[name]
	if afterID != 0 {
		for m := range s.unexpiredAfter(r, afterID) {
			if beforeID != 0 && m.id >= beforeID {
				break
			}
			if !s.canSee(u, r, m) {
				continue
			}
			if len(refs) == limit {
				return refs, true, nil
			}
			refs = append(refs, s.messageRef(r, m))
		}
		return refs, false, nil
	}
	for m := range s.messagesBefore(r, cmp.Or(beforeID, math.MaxUint64)) {
		if s.isExpired(r, m.id) {
			break // all older messages have expired too
		}
		if !s.canSee(u, r, m) {
			continue
		}
		if len(refs) == limit {
			more = true
			break
		}
		refs = append(refs, s.messageRef(r, m))
	}
	slices.Reverse(refs)
	return refs, more, nil
}

// Message returns one message, or its original if it is a duplicate. It fails with ErrRoomUnknown
// or ErrNotMember, or with ErrMessageUnknown if the message is missing or hidden from the user.
func (s *State) Message(roomID ID, name string, messageID ID) (MessageRef, error) {
	r, m, err := s.messageForMember(roomID, name, messageID)
	if err != nil {
		return MessageRef{}, err
	}
	if !s.canSee(s.users[name], r, m) {
		return MessageRef{}, fmt.Errorf("%w: %s", ErrMessageUnknown, messageID)
	}
	return s.messageRef(r, m), nil
}

// RoomIDs returns the sorted IDs of the rooms that a user is a member of.
func (s *State) RoomIDs(name string) []ID {
	var ids []ID
	if u := s.users[name]; u != nil {
		for _, r := range u.rooms {
			ids = append(ids, r.id)
		}
	}
	slices.Sort(ids)
	return ids
}

// WasEverMember reports whether a user is a current or former member of a room. If not, none of the
// room's events need to be replayed for them.
func (s *State) WasEverMember(roomID ID, name string) bool {
	r, u := s.rooms[roomID], s.users[name]
	if r == nil || u == nil {
		return false
	}
	return r.membership.has(u.number)
}

// MemberCount returns the number of members of a room, or 0 if the room does not exist.
func (s *State) MemberCount(roomID ID) int {
	if r := s.rooms[roomID]; r != nil {
		return r.memberCount
	}
	return 0
}

// InRoom reports whether a user is a member of a room.
func (s *State) InRoom(roomID ID, name string) bool {
	r := s.rooms[roomID]
	return r != nil && s.isMember(r, name)
}
