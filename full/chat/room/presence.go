package room

import (
	"maps"
	"slices"
)

// MaxSmallRoomMembers is the size of the largest room whose members see each other's read
// positions. Unless the room is a channel, they also see each other's presence and typing. The
// limit exists because these updates grow with the square of the number of members.
const MaxSmallRoomMembers = 50

// maxPresenceRooms is the maximum number of one user's rooms that PresencePeers considers.
const maxPresenceRooms = 500

// CheckTyping returns an error if the user is not allowed to send a typing indicator to a room,
// because they are not a member or are blocked in a direct room.
func (s *State) CheckTyping(roomID ID, name string) error {
	r, err := s.roomForMember(roomID, name)
	if err != nil {
		return err
	}
	if r.kind == Direct && s.isBlockedIn(r, name) {
		return ErrBlocked
	}
	return nil
}

// A TypingUpdate announces that a user is typing in a room.
type TypingUpdate struct {
	Room ID     `json:"room"`
	User string `json:"user"`
}

// PresenceMembers returns the sorted members of a room, or nil if they do not share presence.
func (s *State) PresenceMembers(roomID ID) []string {
	if !s.SharesPresence(roomID) {
		return nil
	}
	return s.members(s.rooms[roomID])
}

// SharesPresence reports whether the members of a room see each other's presence and typing. They
// do in direct rooms and small groups.
func (s *State) SharesPresence(roomID ID) bool {
	r := s.rooms[roomID]
	return r != nil && r.kind != Channel && r.memberCount <= MaxSmallRoomMembers
}

// PresencePeers returns up to limit users who share presence with the named user, sorted by name.
// It considers at most maxPresenceRooms rooms: direct rooms first, and then the newest ones.
func (s *State) PresencePeers(name string, limit int) []string {
	ids := s.RoomIDs(name)
	ids = ids[max(0, len(ids)-maxPresenceRooms):] // direct rooms have the greatest IDs
	peers := make(map[string]struct{})
	for _, id := range slices.Backward(ids) {
		for _, other := range s.PresenceMembers(id) {
			if other != name && len(peers) < limit && !s.BlockBetween(name, other) {
				peers[other] = struct{}{}
			}
		}
	}
	return slices.Sorted(maps.Keys(peers))
}
