package room

// Shard returns the number of the shard that stores the event for a request. All events of a room
// are in one shard, so every node sees them in the same order. Most events therefore go to the
// shard of e.Room. These are the special cases:
//
//   - A new direct room goes to the shard of its derived ID.
//   - Any other new room goes to the shard that the user and the idempotency key hash to, so that a
//     retry reaches the shard of the first attempt. Without a key, the spread argument selects the
//     shard. It can be any number.
//   - A block or unblock goes to the same shard as the two users' plain direct room (the one that
//     is not about an item). It takes effect in the other shards as soon as a node has applied it.
//   - A silence has no room, so it goes to shard 0. It also takes effect in the other shards as
//     soon as a node has applied it.
//   - Read positions go to the shard of the first position's room. The caller must group them by
//     shard.
//   - A DeletedAll event goes to every shard. The caller sends one request for each, with an e.ID
//     that selects the shard.
//
// A node looks up an idempotency key in all events that it has applied, but the lookup is
// guaranteed to be up to date only within the event's shard.
func (e *Event) Shard(key string, spread uint64, shards int) int {
	switch e.Kind {
	case Created:
		switch {
		case e.RoomKind == Direct && len(e.Members) == 2:
			return e.directRoomID().Shard(shards)
		case key != "":
			return int(hashKey(e.By, key) % uint64(shards))
		}
		return int(spread % uint64(shards))
	case Blocked, Unblocked:
		return directID(e.By, e.Target).Shard(shards)
	case Read:
		return e.Reads[0].Room.Shard(shards)
	case DeletedAll:
		return e.ID.Shard(shards)
	}
	return e.Room.Shard(shards)
}

// Shard returns the number of the shard that stores the room with this ID. A direct room's ID is a
// hash, which selects the shard. Any other ID has the tag of the shard that generated it.
// The gateway has a copy of this rule in chatlayout.PathShard.
func (id ID) Shard(shards int) int {
	if id&idDirectBit != 0 {
		return int((id &^ idDirectBit) % ID(shards))
	}
	tag := id & (1<<idTagBits - 1)
	return int(tag % ID(shards))
}
