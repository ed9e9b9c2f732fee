package loki

import "sync"

// maxMemoBytes limits the total length of the arguments that memoize remembers for a predicate.
const maxMemoBytes = 64 << 10

// memoize returns a predicate that caches the results of test, and is safe for concurrent use. The
// store calls such predicates on the field paths and line shapes (lines with blank values) of every
// block. Most blocks have the same paths and shapes, so most calls hit the cache.
func memoize[T string | []byte](test func(T) bool) func(T) bool {
	var mu sync.Mutex
	results, bytes := map[string]bool{}, 0
	return func(text T) bool {
		mu.Lock()
		defer mu.Unlock()
		result, ok := results[string(text)]
		if ok {
			return result
		}
		result = test(text)
		if bytes+len(text) <= maxMemoBytes {
			results[string(text)] = result
			bytes += len(text)
		}
		return result
	}
}
