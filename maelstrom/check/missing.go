package check

import "encoding/json"

// Missing is a value that a read of a set or a counter should have returned, but did not.
type Missing struct {
	Node string
	// Value is the missing element. For a counter, it is the nearest correct sum minus the result.
	Value json.RawMessage
	Read  int // index in the history of the read's completion
}

// addMissing notes a missing value; the reasons say the same in words.
func (j *judge) addMissing(m Missing) { j.missing = append(j.missing, m) }
