package shard

import (
	"fmt"
	"math/bits"
	"strconv"
	"unicode/utf16"
)

// RoutingValue returns a routing value that Elasticsearch and OpenSearch map to the given shard, in
// an index with the given number of shards. It is the smallest such decimal number.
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

// shardForRouting returns the shard that Elasticsearch chooses for a routing value. Elasticsearch
// divides each shard into the same number of routing shards. The value's hash selects one routing
// shard.
func shardForRouting(routing string, shards int) int {
	total := routingShards(shards)
	hash := int(int32(murmur3(routing)))
	routingShard := (hash%total + total) % total // never negative
	return routingShard / (total / shards)
}

// routingShards returns the default of Elasticsearch's setting index.number_of_routing_shards. The
// default is the number of shards, doubled as often as possible without exceeding 1024, but at
// least once. The source is MetadataCreateIndexService.calculateNumRoutingShards in Elasticsearch
// 7.0 and later.
func routingShards(shards int) int { return shards << max(1, 10-bits.Len(uint(shards-1))) }

// murmur3 encodes s as UTF-16LE, and hashes it with A. Appleby's MurmurHash3_x86_32 and the seed 0.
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
