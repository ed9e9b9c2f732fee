package room

import (
	"bytes"
	"time"

	"dongne/full/internal/text"
)

// maxChannelsScanned limits the work for one page of Channels, because writes have to wait while
// the page is collected.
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
// IDs, starting after the given ID. It returns only channels whose name contains the filter text,
// ignoring case. The filter must be valid UTF-8.
//
// To get the next page, call Channels again and pass the result next as the after argument. On the
// last page, next is 0. Earlier pages can be short or even empty.
func (s *State) Channels(
	user, filter string, after ID, limit int, now time.Time,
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
		subscribed := joined && !r.isRequestFor(s.users[user])
		if subscribed || s.isOpenTo(r, user, now) {
			page = append(page, ChannelSummary{
				ID:          r.id,
				Name:        r.name,
				MemberCount: r.memberCount,
				CreatedAt:   r.createdAt,
				Joined:      joined,
			})
		}
	}
	return page, 0
}

// isOpenTo reports whether a channel is offered to a user who has not joined or accepted it.
func (s *State) isOpenTo(r *room, user string, now time.Time) bool {
	owner := s.owner(r)
	isActive := s.isMember(r, owner) && !s.isSilenced(owner, now)
	hasSpace := r.memberCount < MaxMembers || s.isMember(r, user)
	return isActive && hasSpace && !s.IsBlocking(owner, user)
}
