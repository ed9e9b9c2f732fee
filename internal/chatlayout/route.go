package chatlayout

import "strings"

// ShardsHeader is the header in which chat's /ready reports the number of shards, or 0 with files.
const ShardsHeader = "Chat-Shards"

// PathShard returns the shard of the room in a path such as /rooms/{room}/messages, or 0 if the
// path has no room. For a malformed room ID, it returns an arbitrary shard.
//
// It repeats room.ParseID and room.ID.Shard, because the gateway must build without chat. A test in
// package room compares them.
func PathShard(path string, shards int) int {
	rest, hasRoom := strings.CutPrefix(path, "/rooms/")
	if !hasRoom {
		return 0
	}
	text, _, _ := strings.Cut(rest, "/")
	var id uint64
	for _, digit := range text {
		id = id<<5 | uint64(strings.IndexRune("0123456789abcdefghjkmnpqrstvwxyz", digit))
	}
	// A direct room's ID has the top bit set, and is a hash. Any other ID ends with its shard's
	// tag.
	const directBit, tagMask = 1 << 63, 1<<12 - 1
	if id < directBit {
		id &= tagMask
	}
	return int((id &^ directBit) % uint64(shards))
}
