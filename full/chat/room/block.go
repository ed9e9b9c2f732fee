package room

import (
	"fmt"
	"slices"
)

// A block makes Accept reject some requests, such as direct messages, but the two users can still
// share a group or channel. In such a room, the blocker does not see the messages that the blocked
// user sends or edits after the block. This also holds for messages that a node accepted before it
// had received the block. The other members see all of these messages as usual. Neither of the two
// users sees the other's presence, typing or read position.

// IsBlocking reports whether the first user blocks the second. Blocking oneself has no effect.
func (s *State) IsBlocking(name, other string) bool {
	u := s.users[name]
	return u != nil && name != other && u.blocks[other].on
}

// BlockBetween reports whether either of two users blocks the other.
func (s *State) BlockBetween(a, b string) bool { return s.IsBlocking(a, b) || s.IsBlocking(b, a) }

// Blocks returns one page of the users whom the named user blocks, and reports whether there are
// more. The page is sorted, and holds up to limit names that are greater than the after argument.
func (s *State) Blocks(name, after string, limit int) (names []string, more bool) {
	u := s.users[name]
	if u == nil {
		return nil, false
	}
	for other, block := range u.blocks {
		if block.on && other > after {
			names = append(names, other)
		}
	}
	slices.Sort(names)
	return names[:min(limit, len(names))], len(names) > limit
}

// checkBlock validates a Blocked or Unblocked event.
func (s *State) checkBlock(e *Event) (unchanged bool, err error) {
	var blocks map[string]toggle
	if u := s.users[e.By]; u != nil {
		blocks = u.blocks
	}
	block, found := blocks[e.Target]
	wantBlocked := e.Kind == Blocked
	if block.on == wantBlocked {
		return true, nil
	}
	if wantBlocked && countBlocked(blocks) >= MaxBlocksPerUser {
		return false, fmt.Errorf("%w: you already block %d users; unblock one first",
			ErrFull, MaxBlocksPerUser)
	}
	// An unblocked user stays in the map, because an older block may still arrive from another node
	// and must not win. The map therefore needs a size limit of its own.
	if !found && len(blocks) >= maxEverBlocked {
		return false, fmt.Errorf("%w: you have already blocked %d users, including any you unblocked",
			ErrFull, maxEverBlocked)
	}
	return false, nil
}

func countBlocked(blocks map[string]toggle) int {
	count := 0
	for _, block := range blocks {
		if block.on {
			count++
		}
	}
	return count
}

// applyBlock applies a Blocked or Unblocked event.
func (s *State) applyBlock(_ uint32, e *Event) []Update {
	blocker := s.ensureUser(e.By)
	target := s.ensureUser(e.Target)
	block, _ := blocker.blocks[e.Target].set(e.Kind == Blocked, e.ID)
	s.setBlock(blocker, target, block)
	return s.replayBlock(e.By, e)
}

// replayBlock returns a reset for the blocker, because a block changes which messages, requests and
// read positions they see. It returns nothing if a later event has replaced this one.
func (s *State) replayBlock(name string, e *Event) []Update {
	if name != e.By || s.users[name].blocks[e.Target].eventID != e.ID {
		return nil
	}
	data := ResetUpdate{Code: "blocks-changed", Reason: "you blocked or unblocked a user"}
	return []Update{{Name: "reset", OnlyUser: name, Data: data}}
}

// setBlock stores a block, and maintains s.usersWithBlocks and target.blockerCount.
func (s *State) setBlock(blocker, target *user, block toggle) {
	name := s.userNames[target.number]
	if len(blocker.blocks) == 0 {
		s.usersWithBlocks = append(s.usersWithBlocks, blocker)
	}
	wasBlocked := blocker.blocks[name].on
	switch {
	case block.on && !wasBlocked:
		target.blockerCount++
	case !block.on && wasBlocked:
		target.blockerCount--
	}
	if blocker.blocks == nil {
		blocker.blocks = make(map[string]toggle)
	}
	blocker.blocks[name] = block
}

// isBlockedIn reports whether another member of the room blocks the sender. In a direct room, the
// other user's block applies even if that user has left the room.
func (s *State) isBlockedIn(r *room, sender string) bool {
	senderNumber := s.users[sender].number
	for number, member := range r.membership.all() {
		if number == senderNumber || (!member.on && r.kind != Direct) {
			continue
		}
		if s.usersByNumber[number].blocks[sender].on {
			return true
		}
	}
	return false
}

// pairHasBlock reports whether either user of a direct room blocks the other. Such a room accepts
// only essential system messages. Otherwise, a blocked seller could still reach the buyer, for
// example through the system message that announces a price change.
func (s *State) pairHasBlock(r *room) bool {
	pair := s.directPair(r)
	return len(pair) == 2 && s.BlockBetween(pair[0], pair[1])
}

// canSee reports whether a member can see a message. A message is invisible if it is a duplicate,
// has expired, or is hidden by a block. A deleted message is visible, but has no content.
func (s *State) canSee(u *user, r *room, m messageInfo) bool {
	if m.isDuplicate() || s.isExpired(r, m.id) {
		return false
	}
	if len(u.blocks) == 0 || m.author == u.number {
		return true
	}
	block := u.blocks[s.userNames[m.author]]
	// A block hides only the messages that were sent or edited after it.
	return !block.on || max(m.id, s.latestEdit(r, m).eventID) < block.eventID
}

// CanReceive reports whether the named member of the update's room may receive the update.
func (s *State) CanReceive(name string, update *Update) bool {
	r, u := s.rooms[update.Room], s.users[name]
	// An update would make a client show a blocked request again. Direct rooms are exempt, because
	// their essential system messages must arrive.
	isUnlisted := r != nil && u != nil && r.kind != Direct && s.isBlockedRequest(r, u)
	if isUnlisted && update.Unsubscribe != name {
		return false
	}
	if id := update.messageID(); id != 0 {
		m := s.loadMessage(r, id)
		return !m.isPosted() || u == nil || s.canSee(u, r, m)
	}
	sender, mutual := s.sender(update)
	return !mutual || !s.BlockBetween(name, sender)
}

// messageID returns the ID of the message whose content the update carries, or 0.
func (update *Update) messageID() ID {
	switch data := update.Data.(type) {
	case Message:
		return data.ID
	case StoredMessage:
		return data.ID
	}
	return 0
}

// filterUpdates removes the updates that the user is not allowed to receive, and returns the rest.
func (s *State) filterUpdates(name string, updates []Update) []Update {
	return slices.DeleteFunc(updates, func(update Update) bool { return !s.CanReceive(name, &update) })
}

// Audience returns the sorted names of the members who are allowed to receive an update. If every
// member is allowed to, the result all is true and names can be nil. Audience usually detects this
// common case without going through the members.
func (s *State) Audience(update *Update) (names []string, all bool) {
	id := update.messageID()
	if id != 0 && len(s.oldestVisible) > 0 && s.isExpired(s.rooms[update.Room], id) {
		return nil, false // an expired message has just arrived or was edited
	}
	senderName, mutual := s.sender(update)
	sender := s.users[senderName]
	r := s.rooms[update.Room]
	blocksApply := sender != nil && (sender.blockerCount != 0 || (mutual && len(sender.blocks) > 0))
	if !blocksApply && !s.hasBlockedRequest(r) {
		return nil, true
	}
	names = slices.DeleteFunc(s.members(r), func(name string) bool {
		return !s.CanReceive(name, update)
	})
	all = len(names) == r.memberCount
	if update.Unsubscribe != "" { // a user who has just left still receives this update
		names = append(names, update.Unsubscribe)
		slices.Sort(names)
	}
	return names, all
}

// sender returns the user who caused an update that carries a message, a read position or a typing
// indicator. For any other update, it returns "". The update is hidden from users who block that
// sender. If mutual is true, the update is also hidden from users whom the sender blocks.
func (s *State) sender(update *Update) (name string, mutual bool) {
	switch data := update.Data.(type) {
	case Message:
		return data.From, false
	case StoredMessage:
		if m := s.loadMessage(s.rooms[update.Room], data.ID); m.isPosted() {
			return s.userNames[m.author], false
		}
	case ReadUpdate:
		return data.User, true
	case TypingUpdate:
		return data.User, true
	}
	return "", false
}
