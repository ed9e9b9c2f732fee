package realm

import (
	"bytes"
	"errors"
)

// captureCopy copies a state. The returned function fails if the copy, encoded at that later time,
// differs from a direct snapshot at the time of the copy.
func captureCopy(s *State) (check func() error) {
	want := s.Snapshot()
	c := NewCopy(1, 1, 1) // usually too small, as if the state had grown
	c.Capture(s)
	return func() error {
		if !bytes.Equal(c.Encode(), want) {
			return errors.New("the copy differs from the snapshot that was taken with it")
		}
		return nil
	}
}
