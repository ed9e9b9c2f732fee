package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	maxActiveDeletions = 1000 // in force
	// deletionLifetime is how long a deletion is in force: for lines that come late, and writers that were away.
	deletionLifetime = 30 * 24 * time.Hour
)

// ErrDeletions: there are as many deletions as there may be.
var ErrDeletions = errors.New("catalog: too many active deletions")

// ErrUnfinished means that a deletion has not been applied to every split yet.
var ErrUnfinished = errors.New("the deletion has not been applied to every split yet; retry later")

// Deletion says which lines are to go.
type Deletion struct {
	Number uint64 `json:"number"`
	Query  string `json:"query"`
	From   int64  `json:"from"` // Unix ns of the lines
	To     int64  `json:"to"`   // exclusive
	At     int64  `json:"at"`   // when it was asked, Unix ns
}

// Delete adds a deletion, durably, and returns it with its number. It takes the place of those of the same query that it includes.
func (c *Catalog) Delete(ctx context.Context, d Deletion) (Deletion, error) {
	err := c.swap(ctx, func(m *Manifest) error {
		for _, other := range m.Deletions {
			if d.Number = other.Number; d == other { // by an attempt without an answer
				return errUnchanged
			}
		}
		m.Deletions = slices.DeleteFunc(m.Deletions, func(other Deletion) bool { return other.Query == d.Query && d.From <= other.From && other.To <= d.To })
		if len(m.Deletions) >= maxActiveDeletions {
			return fmt.Errorf("%w (the limit is %d)", ErrDeletions, maxActiveDeletions)
		}
		m.LastDeletion++
		d.Number, m.Format = m.LastDeletion, formatDeletions
		m.Deletions = append(m.Deletions, d)
		return nil
	})
	return d, err
}

// Withdraw removes a deletion, if it exists. It fails with ErrUnfinished if a split still needs it.
func (c *Catalog) Withdraw(ctx context.Context, number uint64) error {
	return c.swap(ctx, func(m *Manifest) error {
		if slices.ContainsFunc(m.Splits, func(s Split) bool { return s.Deletions < number }) {
			return ErrUnfinished
		}
		m.Deletions = slices.DeleteFunc(m.Deletions, func(d Deletion) bool { return d.Number == number })
		return nil
	})
}

// MarkClean notes that nothing in some splits matches the deletions up to a number, and forgets the deletions that are too old, if all
// splits are clean of them.
func (c *Catalog) MarkClean(ctx context.Context, ids []string, upto uint64) error {
	clean := map[string]bool{}
	for _, id := range ids {
		clean[id] = true
	}
	return c.swap(ctx, func(m *Manifest) error {
		changed, appliedToAll := false, m.LastDeletion
		for i := range m.Splits {
			s := &m.Splits[i]
			if s.Deletions < upto && clean[s.ID] {
				s.Deletions, changed = upto, true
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
