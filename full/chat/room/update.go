package room

// An Update notifies users of a change that affects them. Their streams send it as a server-sent
// event. Use [State.Audience] to leave out the members who must not receive it.
type Update struct {
	// Name is the type of the server-sent event: message, edited, deleted, read, member, room,
	// settings, typing or reset. If it is empty, nothing is sent and only Subscribe takes effect.
	Name string

	Room ID  // the room whose members receive the update
	Data any // the payload, which is encoded as JSON unless it is a StoredMessage

	OnlyUser    string // if set, only this user receives the update
	Subscribe   string // if set, this user receives the room's updates, starting with this one
	Unsubscribe string // if set, this is the last update of the room that this user receives
}

// Replay returns the updates for a user whose stream missed an event. They reflect the current
// state: an edited message has its latest text, and a deleted message is not sent. For a room that
// the user has left, the only update is that they left.
func (s *State) Replay(name string, e *Event) []Update {
	return s.filterUpdates(name, s.replayUnfiltered(name, e))
}

func (s *State) replayUnfiltered(name string, e *Event) []Update {
	replay := e.Kind.rules().replay
	spansRooms := e.Kind == Read || e.Kind == DeletedAll || e.Kind == Blocked || e.Kind == Unblocked
	if replay != nil && (spansRooms || s.InRoom(e.Room, name)) {
		return replay(s, name, e)
	}
	userLeft := (e.Kind == Left || e.Kind == LeftDirect) && e.Target == name
	if userLeft && s.rooms[e.Room] != nil {
		update := memberUpdate(e.Room, name, false)
		update.Unsubscribe = name
		return []Update{update}
	}
	return nil
}
