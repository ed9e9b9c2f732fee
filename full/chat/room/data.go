package room

import "encoding/json"

// A client can attach a small JSON object, called data, to a room or a message. All members receive
// the object, and the chat service does not interpret it. A room's data can be replaced, but a
// message's data cannot.

// emptyData is the value that removes a room's data.
const emptyData = "{}"

// normalizeData returns data in the compact form in which it is stored, or nil if it is absent or
// null. It returns ErrInvalid if data is not a JSON object or is too large.
func normalizeData(data json.RawMessage) (json.RawMessage, error) {
	if len(data) == 0 || string(data) == "null" {
		return nil, nil
	}
	compact, err := json.Marshal(data)
	switch {
	case err != nil:
		return nil, invalidf("data is not valid JSON: %v", err)
	case compact[0] != '{':
		return nil, invalidf("data must be a JSON object")
	case len(compact) > MaxDataBytes:
		return nil, invalidf("data has %d bytes, but the limit is %d", len(compact), MaxDataBytes)
	}
	return compact, nil
}

// setData replaces the room's data with the event's data, and reports whether the value changed. It
// does nothing if the event has no data or is older than the event that set the current data.
func (r *room) setData(e *Event) bool {
	if len(e.Data) == 0 || e.ID < r.dataEventID {
		return false
	}
	old := r.data
	r.data, r.dataEventID = string(e.Data), e.ID
	if r.data == emptyData {
		r.data = ""
	}
	return r.data != old
}

// rawData returns the room's data, or nil if it has none.
func (r *room) rawData() json.RawMessage {
	if r.data == "" {
		return nil
	}
	return json.RawMessage(r.data)
}

func (s *State) applyDataChanged(_ uint32, e *Event) []Update {
	r := s.mutableRoom(e.Room)
	changed := r.setData(e)
	if !changed {
		return nil
	}
	return []Update{s.roomUpdate(r)}
}
