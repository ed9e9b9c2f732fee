package store

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"dongne/full/internal/wait"
	"dongne/full/logs/catalog"
	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

const (
	maxDeletionQueryBytes = 4 << 10

	// deletionPropagationTime is how long it can take until a new deletion is enforced everywhere.
	// Two things must happen in that time. Other processes must load the new manifest, and batches
	// that Check accepted before the deletion must reach the journal.
	deletionPropagationTime = 5 * pollInterval
)

// Deletion describes a request to delete the lines that match a query. It stays active until it is
// withdrawn. While it is active, new lines that match the query are rejected.
type Deletion struct {
	Number   uint64
	Query    string
	From, To int64 // the time range of the lines in Unix ns, To exclusive
	At       int64 // when it was requested, in Unix ns
	Splits   int   // the number of splits that the deletion has not been applied to yet
}

// Deletions returns the active deletions.
func (s *Store) Deletions() []Deletion {
	m := s.currentManifest()
	all := make([]Deletion, 0, len(m.Deletions))
	for _, d := range m.Deletions {
		all = append(all, deletionOf(m, d))
	}
	return all
}

func deletionOf(m *catalog.Manifest, d catalog.Deletion) Deletion {
	pending := 0
	for i := range m.Splits {
		if m.Splits[i].Deletions < d.Number {
			pending++
		}
	}
	return Deletion{
		Number: d.Number,
		Query:  d.Query,
		From:   d.From,
		To:     d.To,
		At:     d.At,
		Splits: pending,
	}
}

// activeDeletions holds a manifest's deletions, and the filter for each of them.
type activeDeletions struct {
	deletions []catalog.Deletion
	filters   []split.Filter
}

// activateDeletions makes Check reject new lines that match the manifest's deletions. Matching
// lines that are already in memory are removed when they are published, so activateDeletions also
// makes poll publish them early. The caller must hold mu.
//
// If a deletion's query cannot be parsed, Check accepts new lines. They then wait in the journal,
// and the publisher reports the error.
func (s *Store) activateDeletions() {
	filters, _ := deletionFilters(s.manifest, 0, math.MinInt64, math.MaxInt64)
	s.active.Store(&activeDeletions{s.manifest.Deletions, filters})
	if filters != nil {
		s.recheckUntil = s.options.Now().Add(deletionPropagationTime).UnixNano()
	}
}

// Delete stores a deletion of the lines that match q in the time range [from, to), in Unix ns. When
// Delete returns, those lines are gone from the splits and from this process's memory, and Check
// rejects new ones. Other processes apply the deletion when they load the new manifest. If ctx is
// canceled after the deletion is stored, the work continues in the background.
func (s *Store) Delete(ctx context.Context, q *query.Query, from, to int64) (Deletion, error) {
	text, err := deletionText(q)
	if err != nil {
		return Deletion{}, err
	}
	d, err := s.catalog.Delete(ctx, catalog.Deletion{
		Query: text,
		From:  from,
		To:    to,
		At:    s.options.Now().UnixNano(),
	})
	if errors.Is(err, catalog.ErrDeletions) {
		err = fmt.Errorf("%w: %w", ErrLimitExceeded, err)
	}
	if err != nil {
		return Deletion{}, err
	}
	s.installManifest()
	err = s.publishAll(ctx) // publishing applies the deletion to the lines in memory
	if err == nil {
		err = s.cleanSplits(ctx)
	}
	return deletionOf(s.catalog.Manifest(), d), err
}

// Withdraw removes a deletion, so that matching lines are accepted again. It fails with
// catalog.ErrUnfinished if a split may still have lines that the deletion covers.
func (s *Store) Withdraw(ctx context.Context, number uint64) error {
	if s.options.Remote {
		// The other processes need time to apply a recent deletion to their unpublished lines.
		wait.Sleep(ctx, deletionPropagationTime)
	}
	if err := s.publishAll(ctx); err != nil { // in case Delete was interrupted before it published
		return err
	}
	err := s.catalog.Withdraw(ctx, number)
	s.installManifest()
	if err == nil && s.options.Remote {
		wait.Sleep(ctx, 2*pollInterval) // give the other processes time to see the withdrawal
	}
	return err
}

// deletionText returns the query as the text that the manifest stores. It fails if that text is too
// long, or if parsing the text would produce a different query.
func deletionText(q *query.Query) (string, error) {
	text := q.String()
	if len(text) > maxDeletionQueryBytes {
		return "", fmt.Errorf("%w: the query of a deletion may have at most %d bytes",
			ErrLimitExceeded, maxDeletionQueryBytes)
	}
	stored, err := query.Parse(text)
	if err != nil || stored.String() != text {
		return "", &query.Error{Column: 1, Text: fmt.Sprintf(
			`the query %s cannot be stored as a deletion; use a regular expression, ~"…", instead`, text)}
	}
	return text, nil
}

// deletionFilters returns a filter for each deletion that has a number greater than lastApplied and
// overlaps the inclusive time range [from, to].
func deletionFilters(
	m *catalog.Manifest, lastApplied uint64, from, to int64,
) (filters []split.Filter, err error) {
	for _, d := range m.Deletions {
		if d.Number <= lastApplied || to < d.From || from >= d.To {
			continue
		}
		q, err := query.Parse(d.Query)
		if err != nil {
			return nil, fmt.Errorf(
				"cannot read deletion %d, which a newer version may have written: %w", d.Number, err)
		}
		filters = append(filters, split.Filter{Root: q.Root, From: d.From, To: d.To})
	}
	return filters, nil
}

// cleanSplits rewrites the splits that contain deleted or expired lines. It repeats until no split
// changes, and records in the manifest which splits have no deleted lines.
func (s *Store) cleanSplits(ctx context.Context) error {
	s.cleaning.Lock()
	defer s.cleaning.Unlock()
	for splitsChanged := true; splitsChanged; {
		m := s.currentManifest()
		splitsChanged = false
		var cleanIDs []string // splits that have no deleted lines
		appliedRules := map[string]int{}
		for i := range m.Splits {
			// Each process starts at a different split, so that they share the work.
			info := &m.Splits[(uint64(i)+s.writerID)%uint64(len(m.Splits))]
			filters, expiredRules, err := s.discardFilters(m, info)
			if err != nil {
				return err
			}
			found, err := s.splitHasDiscarded(ctx, info, filters)
			if found || err != nil { // if the split is damaged, the rewrite reports it
				rewritten, err := s.rewriteWithout(ctx, info.ID, filters)
				if err != nil {
					return err
				}
				splitsChanged = splitsChanged || rewritten
				continue
			}
			appliedRules[info.ID] = expiredRules
			if info.Deletions < m.LastDeletion {
				cleanIDs = append(cleanIDs, info.ID)
			}
		}
		s.appliedRules = appliedRules
		if len(m.Deletions) > 0 {
			if err := s.catalog.MarkClean(ctx, cleanIDs, m.LastDeletion); err != nil {
				return err
			}
			s.installManifest()
		}
	}
	return nil
}

// discardFilters returns the filters for the lines to remove from a split. It also returns the
// number of retention rules under which even the split's newest line is too old. The caller must
// hold s.cleaning.
func (s *Store) discardFilters(
	m *catalog.Manifest, info *catalog.Split,
) (filters []split.Filter, expiredRules int, err error) {
	if filters, err = deletionFilters(m, info.Deletions, info.Min, info.Max); err != nil {
		return nil, 0, err
	}
	expiredRules, expired := s.options.Retention.expiredFilter(info.Max, s.retentionTime.Load())
	if expiredRules > s.appliedRules[info.ID] {
		filters = append(filters, expired)
	}
	return filters, expiredRules, nil
}

// splitHasDiscarded reports whether a split has a line that must be discarded, that is, a line that
// matches one of the filters.
func (s *Store) splitHasDiscarded(
	ctx context.Context, info *catalog.Split, filters []split.Filter,
) (bool, error) {
	if len(filters) == 0 {
		return false, ctx.Err()
	}
	file, err := s.openSplit(ctx, info)
	if err != nil {
		return false, err
	}
	return s.hasDiscarded(ctx, file, filters)
}

// errNothingToDelete aborts the rewrite of a split that has no lines to remove.
var errNothingToDelete = errors.New("nothing to delete")

// rewriteWithout rewrites a split without the lines that match the filters. It reports whether the
// list of splits may have changed.
func (s *Store) rewriteWithout(ctx context.Context, id string, filters []split.Filter) (bool, error) {
	if s.options.Remote {
		if _, err := s.catalog.Refresh(ctx); err != nil {
			return false, err
		}
		s.installManifest()
	}
	withoutMatches := func(ctx context.Context, files [][]byte) ([]byte, int64, []*split.Sealed, error) {
		file, err := split.OpenBytes(files[0])
		if err != nil {
			return nil, 0, nil, err
		}
		file.IgnoreIndex = !s.catalog.IndexIsCurrent(id)
		blocks, removed, err := s.discardFrom(ctx, file, filters)
		if err == nil && removed == 0 {
			err = errNothingToDelete
		}
		if err != nil || len(blocks) == 0 {
			return nil, 0, nil, err
		}
		data, footer := split.Write(blocks)
		return data, footer, blocks, nil
	}
	changed, err := s.rewrite(ctx, withoutMatches, chooseByID(id))
	if errors.Is(err, errNothingToDelete) {
		return false, nil
	}
	// If the split is no longer listed, another goroutine or process has replaced it.
	hasID := func(o catalog.Split) bool { return o.ID == id }
	return changed || !slices.ContainsFunc(s.currentManifest().Splits, hasID), err
}

// applyDeletions returns the blocks without the lines that the manifest's deletions match, and the
// number of removed lines.
func (s *Store) applyDeletions(
	ctx context.Context, m *catalog.Manifest, blocks []*split.Sealed,
) (rest []*split.Sealed, removed int, err error) {
	info := newSplit(nil, 0, blocks) // only its time range is used
	filters, err := deletionFilters(m, 0, info.Min, info.Max)
	if err != nil {
		return nil, 0, err
	}
	memory := &split.Memory{Blocks: blocks, Cache: s.blockCache}
	if found, err := s.hasDiscarded(ctx, memory, filters); !found || err != nil {
		return blocks, 0, err
	}
	return s.discardFrom(ctx, memory, filters)
}
