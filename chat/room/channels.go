package room

import (
	"bytes"

	"dongne/internal/text"
)

// maxChannelsScanned limits the work for one page of Channels, during which writes wait.
const maxChannelsScanned = 2_000

// ChannelSummary is the public information about a channel.
type ChannelSummary struct {
	ID          ID     `json:"id"`
	Name        string `json:"name,omitempty"`
	MemberCount int    `json:"member_count"`
	CreatedAt   Time   `json:"created_at"`
	Joined      bool   `json:"joined"` // the caller is a member
}

// Channels returns up to limit channels that a user can join or has joined, in the order of their
// IDs, starting after the given ID. It returns only those whose name contains filter, which must be
// UTF-8, ignoring case. Pass next as after to continue; it is 0 at the end. A page can be short or
// empty before the end.
func (s *State) Channels(
	user, filter string, after ID, limit int,
) (page []ChannelSummary, next ID) {
	wanted := text.Fold(nil, filter)
	var name []byte
	scanned := 0
	for id := range s.channels.after(after) {
		if len(page) == limit || scanned == maxChannelsScanned {
			return page, next
		}
		scanned++
		next = id
		r := s.rooms[id]
		name = text.Fold(name[:0], r.name)
		if !bytes.Contains(name, wanted) {
			continue
		}
		joined := s.isMember(r, user)
		if joined || s.isOpenTo(r, user) {
			page = append(page, ChannelSummary{r.id, r.name, r.memberCount, r.createdAt, joined})
		}
	}
	return page, 0
}

// isOpenTo reports whether a channel is offered to a user who is not a member. A channel that
// everyone has left is not, because the next user to join would own it and its history.
func (s *State) isOpenTo(r *room, user string) bool {
	return r.memberCount > 0 && r.memberCount < MaxMembers && !s.IsBlocking(s.owner(r), user)
}
