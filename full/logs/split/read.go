package split

import (
	"errors"
	"fmt"

	"dongne/full/internal/wire"
)

// ErrDamaged means that a split is corrupt or truncated.
var ErrDamaged = errors.New("damaged")

// verifyChecksum verifies the checksum at the end of a chunk, and returns the chunk without it.
func verifyChecksum(data []byte) ([]byte, error) {
	body, ok := wire.CutChecksum(data)
	if !ok {
		return nil, fmt.Errorf("%w: checksum mismatch", ErrDamaged)
	}
	return body, nil
}

// reader decodes the parts of a split. Each of its methods is declared next to the function that
// encodes the same part.
type reader struct{ wire.Reader }

func newReader(data []byte) *reader { return &reader{*wire.NewReader(data)} }

// upTo reads a number, and fails if it is greater than limit.
func (r *reader) upTo(limit int) int { return r.UvarintBelow(limit + 1) }

// damageError returns the first failure wrapped in ErrDamaged, or nil.
func (r *reader) damageError() error {
	if r.Err() != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, r.Err())
	}
	return nil
}
