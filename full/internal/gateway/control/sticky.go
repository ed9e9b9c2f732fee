package control

import (
	"math"
	"math/bits"
)

// hashKey hashes a user ID or a client address with a salt. The result is uniform over 64 bits, and
// must be the same on every gateway and in every version of the gateway. It uses FNV-1a, which is
// fast for short keys, and then calls mix to improve FNV's weak high bits. The hash need not be
// cryptographic, because it only selects the upstream that serves a caller, and a caller gains
// nothing by influencing that choice.
func hashKey(salt uint64, key string) uint64 {
	h := 0xcbf29ce484222325 ^ mix(salt)
	for i := range len(key) {
		h = (h ^ uint64(key[i])) * 0x100000001b3
	}
	return mix(h)
}

// mix is the finalizer of SplitMix64 (Steele et al., 2014).
func mix(h uint64) uint64 {
	h ^= h >> 30
	h *= 0xbf58476d1ce4e5b9
	h ^= h >> 27
	h *= 0x94d049bb133111eb
	return h ^ h>>31
}

// A share is a weight in hundredths of a percent, from 0 to weightSteps.
type share uint64

func shareOf(percent float64) share { return share(math.Round(percent * weightSteps / maxPercent)) }

// includes reports whether a hash is in the lowest s/weightSteps of all hashes. An included hash
// therefore stays included when the share grows.
func (s share) includes(hash uint64) bool {
	// The high word of the product scales the hash to the range [0, weightSteps).
	step, _ := bits.Mul64(hash, weightSteps)
	return step < uint64(s)
}
