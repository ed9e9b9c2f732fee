package room

// Kind is the type of an Event. The numbers are part of the stored format and are never reused.
//
// To add a kind, add a constant here and an entry to kindRules, and put its functions in the file
// that covers its topic. Add a field to Event if no existing one fits, and a route to chat/api.
type Kind uint8

// These are the kinds of events. Capitalized words in the comments below, such as Room, By and
// Target, are fields of Event. By is the user who sent the request.
const (
	Created         Kind = 1  // Room was created with Members
	Renamed         Kind = 2  // Room has a new Name, and possibly new Data
	Joined          Kind = 3  // Target joined Room, or By added them
	Left            Kind = 4  // Target left Room, or By removed them
	Posted          Kind = 5  // By sent a message, which has the ID of the event
	Edited          Kind = 6  // Message has a new Text
	Deleted         Kind = 7  // Message was permanently deleted
	Read            Kind = 8  // the positions in Reads moved forward
	Blocked         Kind = 9  // By blocked Target
	Unblocked       Kind = 10 // By unblocked Target
	DataChanged     Kind = 11 // Room has new Data
	Accepted        Kind = 12 // By accepted the chat request for Room
	SettingsChanged Kind = 13 // By has new Settings for Room
	LeftDirect      Kind = 14 // By left a direct Room; the next message adds them back
	DeletedAll      Kind = 15 // all earlier messages by Target were permanently deleted
	Silenced        Kind = 16 // Target is silenced for Days; 0 days lifts the silence
)

// rules holds the functions that implement one kind of event.
type rules struct {
	// check validates a request and fills in the fields of the event that depend on the state. It
	// reports whether the event would have no effect, and returns an error if it is not allowed.
	check func(s *State, e *Event) (unchanged bool, err error)

	// apply applies the event and returns the resulting updates. It cannot reject the event,
	// because a node has already accepted it.
	apply func(s *State, record uint32, e *Event) []Update

	// replay returns the updates for a member who missed the event, based on the current state. It
	// is nil if the kind has no updates.
	replay func(s *State, name string, e *Event) []Update
}

// kindRules holds the check, apply and replay functions of each kind, in that order.
var kindRules = [...]rules{
	Created:         {(*State).checkCreated, (*State).applyCreated, (*State).replayRoom},
	Renamed:         {(*State).checkRoomChange, (*State).applyRenamed, (*State).replayRoom},
	Joined:          {(*State).checkJoined, (*State).applyMember, (*State).replayMember},
	Left:            {(*State).checkLeft, (*State).applyMember, (*State).replayMember},
	Posted:          {(*State).checkPosted, (*State).applyPosted, (*State).replayPosted},
	Edited:          {(*State).checkEdited, (*State).applyEdited, (*State).replayEdited},
	Deleted:         {(*State).checkDeleted, (*State).applyDeleted, (*State).replayDeleted},
	Read:            {(*State).checkReads, (*State).applyReads, (*State).replayReads},
	Blocked:         {(*State).checkBlock, (*State).applyBlock, (*State).replayBlock},
	Unblocked:       {(*State).checkBlock, (*State).applyBlock, (*State).replayBlock},
	DataChanged:     {(*State).checkRoomChange, (*State).applyDataChanged, (*State).replayRoom},
	Accepted:        {(*State).checkAccepted, (*State).applyAccepted, (*State).replaySettings},
	SettingsChanged: {(*State).checkSettings, (*State).applySettings, (*State).replaySettings},
	LeftDirect:      {(*State).checkLeft, (*State).applyLeftDirect, (*State).replayLeftDirect},
	DeletedAll:      {(*State).checkNothing, (*State).applyDeletedAll, (*State).replayDeletedAll},
	Silenced:        {(*State).checkNothing, (*State).applySilenced, nil},
}

// Known reports whether this version implements k.
func (k Kind) Known() bool { return k.rules().apply != nil }

// rules returns the functions that implement k. They are nil for a kind that a later version added,
// so that this version ignores its events.
func (k Kind) rules() rules {
	if int(k) < len(kindRules) {
		return kindRules[k]
	}
	return rules{}
}

// checkNothing accepts every DeletedAll or Silenced request, even one that changes nothing on this
// node. Another node might have messages to delete, or a silence to lift, that this node has not
// received yet.
func (s *State) checkNothing(*Event) (unchanged bool, err error) { return false, nil }
