package check

import "encoding/json"

// Missing is a value that a read of a set or a counter should have returned, but did not.
type Missing struct {
	Node string
	// Value is the missing element. For a counter, it is the missing amount: the nearest correct
	// sum minus the value that the read returned.
	Value json.RawMessage
	Read  int // index in the history of the read's completion
}

// addMissing records a missing value for Results.Missing. The caller must also record a violation.
func (j *judge) addMissing(m Missing) { j.missing = append(j.missing, m) }
