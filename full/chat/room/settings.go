package room

// Settings are one member's preferences for a room. They apply on all of the member's devices.
type Settings struct {
	Muted    bool `json:"muted,omitempty"`    // messages do not trigger notifications
	Archived bool `json:"archived,omitempty"` // clients list the room separately
	Hidden   bool `json:"hidden,omitempty"`   // the room is not listed until its next message
}

type memberSettings struct {
	Settings
	eventID ID // the event that changed the settings
}

// SettingsBody is the body of a request to replace a member's settings. Omitted settings are false.
type SettingsBody struct{ Settings }

// Fill implements Body.
func (b SettingsBody) Fill(e *Event) error {
	e.Settings = &b.Settings
	return nil
}

// bits returns the settings as a bit set. Snapshots and request hashes depend on the bit order.
func (s Settings) bits() uint64 {
	var bits uint64
	for i, on := range []bool{s.Muted, s.Archived, s.Hidden} {
		if on {
			bits |= 1 << i
		}
	}
	return bits
}

func settingsFromBits(bits uint64) Settings {
	return Settings{Muted: bits&1 != 0, Archived: bits&2 != 0, Hidden: bits&4 != 0}
}

func (s *State) checkSettings(e *Event) (unchanged bool, err error) {
	r, err := s.roomForMember(e.Room, e.By)
	if err != nil {
		return false, err
	}
	u := s.users[e.By]
	// A new message makes a hidden room reappear. Hiding it again needs a new event, even though
	// the settings are the same.
	if e.Settings.Hidden && !s.isHidden(r, u, s.activity(r, u)) {
		return false, nil
	}
	return r.settings.get(u.number).Settings == *e.Settings, nil
}

func (s *State) applySettings(_ uint32, e *Event) []Update {
	r := s.mutableRoom(e.Room)
	u := s.ensureUser(e.By)
	if e.Settings == nil || e.ID < r.settings.get(u.number).eventID {
		return nil
	}
	r.settings.set(u.number, memberSettings{*e.Settings, e.ID})
	return []Update{s.settingsUpdate(r, e.By, u)}
}

// isHidden reports whether the user has hidden the room and no message has arrived since. The
// activity argument must be the result of s.activity(r, u).
func (s *State) isHidden(r *room, u *user, activity ID) bool {
	settings := r.settings.get(u.number)
	return settings.Hidden && activity <= settings.eventID && len(r.late.get(u.number)) == 0
}

// currentSettings returns a user's settings for a room. Hidden is false once the room has
// reappeared, so that a client can send the settings back without hiding the room again.
func (s *State) currentSettings(r *room, u *user) Settings {
	settings := r.settings.get(u.number).Settings
	settings.Hidden = settings.Hidden && s.isHidden(r, u, s.activity(r, u))
	return settings
}

func (s *State) replaySettings(name string, e *Event) []Update {
	if e.By != name {
		return nil
	}
	return []Update{s.settingsUpdate(s.rooms[e.Room], name, s.users[name])}
}

// A SettingsUpdate contains a member's settings for a room, and whether the room is a pending chat
// request for them. Only that member receives it.
type SettingsUpdate struct {
	Room    ID   `json:"room"`
	Request bool `json:"request,omitempty"`
	Settings
}

func (s *State) settingsUpdate(r *room, name string, u *user) Update {
	data := SettingsUpdate{
		Room:     r.id,
		Request:  r.isRequestFor(u),
		Settings: s.currentSettings(r, u),
	}
	return Update{Name: "settings", Room: r.id, OnlyUser: name, Data: data}
}
