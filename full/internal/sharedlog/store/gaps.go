package store

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"dongne/full/internal/sharedlog"
)

const (
	// defaultMaxCountSlots is the largest range of slots that one request counts. It keeps the
	// request well within the timeout of the store's client.
	defaultMaxCountSlots = 50_000
	// maxGapRequests limits the requests that look for further gaps after the first gap is found.
	maxGapRequests = 200
)

// checkGaps fails with sharedlog.ErrDamaged if one of the service's logs lacks slots between its
// bounds. A replay cannot detect that, because it treats the first missing slot as the end of the
// log, and does not read the slots that a snapshot covers.
func (s *Store) checkGaps(ctx context.Context) error {
	logs, err := s.listLogs(ctx)
	if err != nil {
		return err
	}
	for _, log := range append(logs, MarkerLog(s.service)) {
		if err := s.checkLogGaps(ctx, log); err != nil {
			return err
		}
	}
	return nil
}

// checkLogGaps checks one log. Other processes may write to it and trim it in the meantime.
func (s *Store) checkLogGaps(ctx context.Context, log string) error {
	path := s.prefix + "/" + log
	bounds, err := s.boundsOf(ctx, log)
	if err != nil {
		return err
	}
	gaps, err := s.describeGaps(ctx, path, bounds)
	if err != nil || gaps == "" {
		return err
	}
	// The gap may be a false alarm if the log has changed. A trim raises the floor before it
	// deletes slots, and a log that was empty may have grown.
	current, err := s.boundsOf(ctx, log)
	if err != nil {
		return err
	}
	if current.First != bounds.First || current.Empty() != bounds.Empty() {
		return s.checkLogGaps(ctx, log)
	}
	return fmt.Errorf("%w: %s lacks %s. Keep DATA_DIR as it is, and put the missing slots back or "+
		`restore a backup; see "Missing slots" in docs/operate-stores.md`,
		sharedlog.ErrDamaged, path, gaps)
}

// describeGaps lists the slots that a log lacks, or returns "" if it is complete. It counts one
// range of slots after the other, and halves a range until all or none of its slots are missing.
func (s *Store) describeGaps(ctx context.Context, path string, bounds sharedlog.Bounds) (string, error) {
	if bounds.Last == 0 {
		// The log looks empty. However, DynamoDB records the end of a log in a single item. If slot
		// 1 exists, the log is not really empty, and that item has been lost.
		missing, err := s.remote.bulk().CountMissing(ctx, path, 1, 1)
		if err != nil || missing > 0 {
			return "", err
		}
		return "its last slot", nil
	}
	var gaps []sharedlog.Bounds
	maxSize := cmp.Or(s.kind.maxCountSlots, defaultMaxCountSlots)
	first, size := bounds.First, maxSize // the range to count next
	for requests := 0; first < bounds.Last; requests++ {
		if gaps == nil {
			requests = 0 // the limit applies only after the first gap
		} else if requests > maxGapRequests {
			return formatGaps(gaps) + ", and possibly more", nil
		}
		size = min(size, maxSize, bounds.Last-first)
		last := first + size - 1
		missing, err := s.remote.bulk().CountMissing(ctx, path, first, last)
		switch {
		case err != nil:
			return "", err
		case missing == 0:
		case missing < size:
			size /= 2
			continue
		case gaps != nil && gaps[len(gaps)-1].Last+1 == first:
			gaps[len(gaps)-1].Last = last
		default:
			gaps = append(gaps, sharedlog.Bounds{First: first, Last: last})
		}
		first = last + 1
		size *= 2
	}
	return formatGaps(gaps), nil
}

func formatGaps(gaps []sharedlog.Bounds) string {
	var texts []string
	for _, gap := range gaps {
		text := fmt.Sprintf("slots %d to %d", gap.First, gap.Last)
		if gap.First == gap.Last {
			text = fmt.Sprint("slot ", gap.First)
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}
