package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	maxActiveDeletions = 1000
	// deletionLifetime is how long a deletion stays active. It is long enough to catch lines that
	// arrive late, and lines in the journal of a writer that was down.
	deletionLifetime = 30 * 24 * time.Hour
)

// ErrDeletions means that the limit on active deletions is reached.
var ErrDeletions = errors.New("catalog: too many active deletions")

// ErrUnfinished means that a deletion has not been applied to every split yet.
var ErrUnfinished = errors.New("the deletion has not been applied to every split yet; retry later")

// Deletion describes lines that must be removed.
type Deletion struct {
	Number uint64 `json:"number"`
	Query  string `json:"query"`
	From   int64  `json:"from"` // the start of the lines' time range, in Unix ns
	To     int64  `json:"to"`   // exclusive
	At     int64  `json:"at"`   // when it was requested, in Unix ns
}

// Delete durably adds a deletion, and returns it with its number. The new deletion replaces each
// earlier one that has the same query and whose time range is within the new range.
func (c *Catalog) Delete(ctx context.Context, d Deletion) (Deletion, error) {
	err := c.swap(ctx, func(m *Manifest) error {
		for _, other := range m.Deletions {
			d.Number = other.Number // so that the comparison ignores the number
			if d == other {         // an earlier attempt succeeded, but its response was lost
				return errUnchanged
			}
		}
		m.Deletions = slices.DeleteFunc(m.Deletions, func(other Deletion) bool {
			return other.Query == d.Query && d.From <= other.From && other.To <= d.To
		})
		if len(m.Deletions) >= maxActiveDeletions {
			return fmt.Errorf("%w (the limit is %d)", ErrDeletions, maxActiveDeletions)
		}
		m.LastDeletion++
		d.Number = m.LastDeletion
		m.Format = formatDeletions
		m.Deletions = append(m.Deletions, d)
		return nil
	})
	return d, err
}

// Withdraw removes a deletion, if it exists. It fails with ErrUnfinished if the deletion has not
// been applied to every split yet.
func (c *Catalog) Withdraw(ctx context.Context, number uint64) error {
	return c.swap(ctx, func(m *Manifest) error {
		if slices.ContainsFunc(m.Splits, func(s Split) bool { return s.Deletions < number }) {
			return ErrUnfinished
		}
		m.Deletions = slices.DeleteFunc(m.Deletions, func(d Deletion) bool { return d.Number == number })
		return nil
	})
}

// MarkClean records that the given splits have no lines that match any deletion whose number is at
// most lastDeletion. It also removes expired deletions that have been applied to all splits.
func (c *Catalog) MarkClean(ctx context.Context, ids []string, lastDeletion uint64) error {
	clean := map[string]bool{}
	for _, id := range ids {
		clean[id] = true
	}
	return c.swap(ctx, func(m *Manifest) error {
		changed, appliedToAll := false, m.LastDeletion
		for i := range m.Splits {
			s := &m.Splits[i]
			if s.Deletions < lastDeletion && clean[s.ID] {
				s.Deletions = lastDeletion
				changed = true
			}
			appliedToAll = min(appliedToAll, s.Deletions)
		}
		before := len(m.Deletions)
		m.Deletions = slices.DeleteFunc(m.Deletions, func(d Deletion) bool {
			return d.Number <= appliedToAll && c.now().UnixNano()-d.At > int64(deletionLifetime)
		})
		if !changed && len(m.Deletions) == before {
			return errUnchanged
		}
		return nil
	})
}
