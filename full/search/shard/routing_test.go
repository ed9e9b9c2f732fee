package shard

import "testing"

// The expected values match Murmur3HashFunctionTests in Elasticsearch and OpenSearch.
func TestMurmur3(t *testing.T) {
	for text, want := range map[string]uint32{
		"":                           0,
		"h":                          0x3fb8ba02,
		"he":                         0xce30a49f,
		"hel":                        0x0c7cee6b,
		"hell":                       0x5a0cb7c3,
		"hello":                      0xd7c31989,
		"hello w":                    0x22ab2984,
		"hello wo":                   0xdf0ca123,
		"hello wor":                  0xe7744d61,
		"hello worl":                 0x51837ec6,
		"hello world":                0x64b256a4,
		"hello world!":               0xda1575e5,
		"Γειά σου Κόσμε":             0x8ded82be,
		"Supplementary planes too 🙂": 0x8274606c,
		"The quick brown fox jumps over the lazy dog": 0xe07db09c,
		"The quick brown fox jumps over the lazy cog": 0x4e63d2ad,
	} {
		if got := murmur3(text); got != want {
			t.Errorf("murmur3(%q) = %#x, want %#x", text, got, want)
		}
	}
}

// Elastic's documentation on splitting an index says that an index with 5 shards has 640 routing
// shards. The other values follow from the rule that it describes.
func TestRoutingShards(t *testing.T) {
	for shards, want := range map[int]int{
		1: 1024, 2: 1024, 3: 768, 5: 640, 16: 1024, 17: 544, 512: 1024, 513: 1026, 1024: 2048,
	} {
		if got := routingShards(shards); got != want {
			t.Errorf("routingShards(%d) = %d, want %d", shards, got, want)
		}
	}
}

func TestRoutingValue(t *testing.T) {
	for _, shards := range []int{1, 5, 16, 32, MaxShards} {
		for shard := range shards {
			if value := RoutingValue(shard, shards); shardForRouting(value, shards) != shard || len(value) > 4 {
				t.Errorf("RoutingValue(%d, %d) = %q, which routes to shard %d; "+
					"want the requested shard and at most 4 digits",
					shard, shards, value, shardForRouting(value, shards))
			}
		}
	}
	// "hello" hashes to 0xd7c31989, which is -675079799 as a signed number. Five shards have 640
	// routing shards, and the hash modulo 640 is 521. Each shard has 128 routing shards, so routing
	// shard 521 is in shard 4.
	if got := shardForRouting("hello", 5); got != 4 {
		t.Errorf("shardForRouting(hello, 5) = %d, want 4", got)
	}
}
