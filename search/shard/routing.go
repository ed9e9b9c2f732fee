package shard

import (
	"fmt"
	"math/bits"
	"strconv"
	"unicode/utf16"
)

// RoutingValue returns the smallest number, as a text, that makes Elasticsearch and OpenSearch choose this shard of an index that has so
// many, when it is the routing of a document or a search.
func RoutingValue(shard, shards int) string {
	if shard < 0 || shard >= shards {
		panic(fmt.Sprintf("shard: shard %d is out of range for %d shards", shard, shards))
	}
	for n := 0; ; n++ {
		if value := strconv.Itoa(n); shardForRouting(value, shards) == shard {
			return value
		}
	}
}

// shardForRouting returns the shard that they choose for a routing: its hash modulo the routing shards, of which each shard has equally many.
func shardForRouting(routing string, shards int) int {
	total := routingShards(shards)
	return (int(int32(murmur3(routing)))%total + total) % total / (total / shards)
}

// routingShards is the usual index.number_of_routing_shards: the shards, doubled as often as they stay at most 1024, and at least once
// (MetadataCreateIndexService.calculateNumRoutingShards, since version 7.0).
func routingShards(shards int) int { return shards << max(1, 10-bits.Len(uint(shards-1))) }

// murmur3 is A. Appleby's MurmurHash3_x86_32 with seed 0 of a text's UTF-16 in little endian.
func murmur3(s string) uint32 {
	const c1, c2 = 0xcc9e2d51, 0x1b873593
	units := utf16.Encode([]rune(s))
	mix := func(k uint32) uint32 { return bits.RotateLeft32(k*c1, 15) * c2 }
	h := uint32(0)
	for i := 0; i+1 < len(units); i += 2 {
		h = bits.RotateLeft32(h^mix(uint32(units[i])|uint32(units[i+1])<<16), 13)*5 + 0xe6546b64
	}
	if len(units)%2 == 1 {
		h ^= mix(uint32(units[len(units)-1]))
	}
	h ^= uint32(2 * len(units))
	h = (h ^ h>>16) * 0x85ebca6b
	h = (h ^ h>>13) * 0xc2b2ae35
	return h ^ h>>16
}
