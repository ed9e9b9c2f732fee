// Package room is chat's pure state machine. It tracks rooms, their members, read positions, and
// the record number of each message. It does no I/O and never reads the clock.
//
// A write has two steps. [State.Accept] validates a request and completes the [Event] that the
// caller appends to the log. [State.Apply] then applies that event on every node, and returns the
// [Update] values to send to open streams. Start reading at these two methods, and then at kind.go,
// which lists the kinds of events and explains how to add one.
//
// Events commute: the same events produce the same state in any order, so nodes agree again after a
// network partition as soon as they have exchanged their events. If two events conflict, the one
// with the greater [ID] wins. There are two exceptions: a deletion is permanent, and the earliest
// of several duplicate messages wins.
//
// Rooms, users and their relations are in memory. Everything that grows with the number of messages
// is in a [history.Store] (see index.go). A Store panics if its files are damaged, so any method
// that reads messages or idempotency keys can panic too. The state does not hold message text. It
// has the record number of each message, and the caller loads the text when it is needed.
//
// The package uses these terms:
//
//   - A record is an event in this node's log. Record numbers differ between nodes.
//   - A shard is one of the shared logs of a cluster that uses a shared store.
//   - A duplicate is a second message that a retried request created (see duplicates.go).
//   - A chat request is a room that a non-contact added a user to (see chatrequest.go).
//   - A late message arrived after a user had already read past it (see reads.go).
package room

import "dongne/full/internal/history"

// State is the result of applying a node's events. It is not safe for concurrent use.
type State struct {
	rooms         map[ID]*room
	roomsByNumber []*room
	users         map[string]*user
	usersByNumber []*user
	userNames     []string // by user number
	index         indexes
	newestMillis  int64           // the latest time in the ID of any applied event
	oldestVisible map[RoomKind]ID // messages with a smaller ID have expired

	channels sortedIDs // derived from rooms, so snapshots do not store it

	silences map[uint32]silence // by user number

	// With these lists, snapshots and queries do not have to scan all users.
	usersWithBlocks    []*user // users who have ever blocked another user
	usersWithRequests  []*user // users who have ever sent a chat request
	usersWithDeleteAll []*user // users who have had all their messages deleted

	snapshot *Snapshot // the snapshot that is still copying rooms, or nil
}

type user struct {
	number       uint32            // index in State.userNames
	hasPosted    bool              // in any room; derived from room.posts
	rooms        []*room           // current memberships, in no particular order
	blocks       map[string]toggle // by the name of the blocked user; may be nil
	blockerCount int               // how many users block this user
	sentRequests []sentRequests    // sent in the last day; nil if the user never sent any
	deleteAlls   []deleteAll       // at most one for each shard
}

type room struct {
	id          ID
	number      int      // index in State.roomsByNumber
	kind        RoomKind // empty until the Created event has been applied
	creator     string
	name        string
	nameEventID ID // the event that set name
	creationID  ID // the Created event
	createdAt   Time
	item        *Item  // nil unless this is a direct room about an item
	data        string // a JSON object, or empty
	dataEventID ID     // the event that set data
	memberCount int

	// These fields summarize the room's part of the message index, so that most operations need not
	// read it.
	newest       messageInfo // the message with the highest ID, or the zero value
	highestID    ID          // can exceed newest.id if an edit or deletion precedes its message
	lateArrivals int         // counts the messages that arrived after a newer one

	membership userMap[toggle] // includes former members
	posts      userMap[idRange]
	reads      userMap[readState]
	late       userMap[[]ID] // the unread late messages, sorted
	requests   userMap[chatRequest]
	settings   userMap[memberSettings]
}

// A toggle is a last-writer-wins boolean.
type toggle struct {
	on      bool
	eventID ID // the event that set the value
}

// set returns the toggle as the given event leaves it, and reports whether its value changed. An
// event that is older than the one that set the current value is ignored.
func (t toggle) set(on bool, eventID ID) (toggle, bool) {
	if eventID < t.eventID {
		return t, false
	}
	return toggle{on, eventID}, t.on != on
}

// New returns an empty state that stores its message indexes in h. h must be empty too.
func New(h *history.Store) *State {
	return &State{
		rooms:    make(map[ID]*room),
		users:    make(map[string]*user),
		index:    newIndexes(h),
		silences: make(map[uint32]silence),
	}
}

// Apply applies an event, which has the given record number in the log, and returns the updates for
// open streams. It returns no updates for an event that changes nothing, such as an edit of a
// deleted message.
func (s *State) Apply(record uint32, e *Event) []Update {
	s.newestMillis = max(s.newestMillis, e.ID.UnixMilli())
	var updates []Update
	if apply := e.Kind.rules().apply; apply != nil {
		updates = apply(s, record, e)
	}
	// The key is stored last, so that the search for duplicates does not find the event itself.
	s.rememberKey(e)
	return updates
}

// ensureUser returns the user with the given name, and creates it if necessary.
func (s *State) ensureUser(name string) *user {
	u := s.users[name]
	if u == nil {
		u = &user{number: uint32(len(s.userNames))}
		s.users[name] = u
		s.usersByNumber = append(s.usersByNumber, u)
		s.userNames = append(s.userNames, name)
	}
	return u
}

// mutableRoom returns a room that the caller is about to change. If a snapshot is in progress, it
// first copies the room into the snapshot. It creates the room if necessary, because a message can
// arrive before its room.
func (s *State) mutableRoom(id ID) *room {
	r := s.rooms[id]
	if r == nil {
		r = &room{id: id, number: len(s.roomsByNumber)}
		s.rooms[id] = r
		s.roomsByNumber = append(s.roomsByNumber, r)
	}
	if s.snapshot != nil {
		s.snapshot.copyRoom(r)
	}
	return r
}
