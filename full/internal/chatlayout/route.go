package chatlayout

import "strings"

// ShardsHeader is the header in which chat's /ready reports the number of shards. The number is 0
// if chat stores its data in files.
const ShardsHeader = "Chat-Shards"

// PathShard returns the shard of the room in a path such as /rooms/{room}/messages, or 0 if the
// path has no room. For a malformed room ID, it returns an arbitrary shard.
//
// PathShard duplicates the logic of room.ParseID and room.ID.Shard, because the gateway must build
// without chat. A test in package room compares the two implementations.
func PathShard(path string, shards int) int {
	rest, hasRoom := strings.CutPrefix(path, "/rooms/")
	if !hasRoom {
		return 0
	}
	text, _, _ := strings.Cut(rest, "/")
	var id uint64
	// A room ID is a number in Crockford's base 32.
	for _, digit := range text {
		id = id<<5 | uint64(strings.IndexRune("0123456789abcdefghjkmnpqrstvwxyz", digit))
	}
	// The ID of a direct room (one between two users) has the top bit set, and its other bits are a
	// hash, which selects the shard. In any other ID, the low 12 bits are a tag that selects the
	// shard.
	const directBit, tagMask = 1 << 63, 1<<12 - 1
	if id < directBit {
		id &= tagMask
	}
	return int((id &^ directBit) % uint64(shards))
}
