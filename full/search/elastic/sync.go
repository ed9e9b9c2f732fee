package elastic

import (
	"context"
	"maps"
	"slices"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/search/interpret"
	"dongne/full/search/shard"
)

const (
	syncInterval = time.Second
	// maxSmallIndexListings is the largest number of listings for which every sync recounts all words.
	maxSmallIndexListings = 2000
	// After a full count of a larger index, the pause before the next count is recountPauseFactor
	// times as long as the count took.
	recountPauseFactor = 20
)

// snapshot is this process's copy of the data that is needed to interpret a query. It is immutable.
type snapshot struct {
	uuid      string
	indexName string // the index's actual name, never an alias
	// checkpoints[i] is the sequence number of the last write to shard i that the snapshot
	// includes.
	checkpoints []int64

	words    vocabulary
	recent   wordCounts // the counts that words.recent was built from
	inexact  bool       // the index has changed since the last full count
	regions  setting[[]shard.Region]
	centers  map[string]place // by region ID
	synonyms setting[[][]string]
	index    interpret.Index
}

func (s *snapshot) isSmall() bool { return s.words.Documents() <= maxSmallIndexListings }

// sync returns once the snapshot and the cluster's searches include all acknowledged writes.
func (e *Engine) sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	done := make(chan error, 1)
	select {
	case e.syncRequests <- done:
	case <-ctx.Done():
		return transportProblem(ctx.Err())
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return transportProblem(ctx.Err())
	}
}

// follow replaces the snapshot every syncInterval and whenever sync requests it, until ctx is done.
// Full counts of a large index run in a second goroutine, so that new words still become searchable
// during a count.
func (e *Engine) follow(ctx context.Context) {
	recounts := make(chan *snapshot)
	e.background.Go(func() { e.recount(ctx, recounts) })
	ticker := time.NewTicker(syncInterval)
	defer ticker.Stop()
	failing := false
	for {
		var waiting []chan<- error
		var recounted *snapshot
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case recounted = <-recounts:
		case done := <-e.syncRequests:
			waiting = append(e.pendingSyncRequests(), done)
		}
		writes := e.writes.Load()
		next, err := e.advance(ctx, e.snapshot.Load(), recounted)
		if err == nil {
			e.snapshot.Store(next)
			e.syncedWrites.Store(writes)
		} else if !failing && ctx.Err() == nil {
			e.logger.Warn("cannot read new words from the cluster", "error", err)
		}
		failing = err != nil
		for _, done := range waiting {
			done <- err
		}
	}
}

func (e *Engine) pendingSyncRequests() (pending []chan<- error) {
	for {
		select {
		case done := <-e.syncRequests:
			pending = append(pending, done)
		default:
			return pending
		}
	}
}

// recount runs until ctx is done. Whenever the snapshot's word counts are inexact, it sends a copy
// of the snapshot with exact counts to results. It pauses between counts, to limit the load on the
// cluster.
func (e *Engine) recount(ctx context.Context, results chan<- *snapshot) {
	pause := syncInterval
	for wait.Sleep(ctx, pause) == nil {
		pause = syncInterval
		next := *e.snapshot.Load()
		if !next.inexact {
			continue
		}
		start := time.Now()
		err := e.countFully(ctx, &next)
		pause += recountPauseFactor * time.Since(start)
		if err != nil {
			if ctx.Err() == nil {
				e.logger.Warn("cannot count the words in the cluster", "error", err)
			}
			continue
		}
		select {
		case results <- &next:
		case <-ctx.Done():
		}
	}
}

// countFully counts all words in the index, and stores them in s. All writes up to s.checkpoints
// must already be searchable.
func (e *Engine) countFully(ctx context.Context, s *snapshot) error {
	counted, err := e.countAllWords(ctx)
	if err != nil {
		return err
	}
	s.recent, s.inexact = wordCounts{counts: map[string]int64{}}, false
	s.words = vocabulary{counted: counted, recent: s.recent.lexicon()}
	s.index.Words = s.words
	return nil
}

// advance returns a snapshot that includes all writes that were acknowledged before the call. It
// starts from the recounted snapshot if there is one, and otherwise from the current snapshot. If
// the index has not changed, it sends only one request.
func (e *Engine) advance(ctx context.Context, current, recounted *snapshot) (*snapshot, error) {
	stats, err := e.readStats(ctx, e.index)
	if err != nil {
		return nil, err
	}
	next := *current
	if recounted != nil && recounted.uuid == current.uuid {
		next = *recounted
	}
	replaced := next.isReplacedBy(stats)
	if replaced {
		next, err = e.emptySnapshot(ctx)
		if err != nil {
			return nil, err
		}
	}
	if len(stats.shards) != len(next.checkpoints) {
		return nil, errShardsUnavailable
	}

	previous := next.checkpoints
	next.checkpoints = slices.Clone(previous)
	// changed maps the number of each changed shard to its previous checkpoint.
	changed := map[int]int64{}
	for number, primary := range stats.shards {
		if primary.SeqNo.Max != previous[number] {
			changed[number] = previous[number]
			next.checkpoints[number] = primary.SeqNo.Checkpoint
		}
	}
	if len(changed) == 0 && !replaced {
		return &next, nil
	}

	if err := e.refresh(ctx, e.index); err != nil {
		return nil, err
	}
	if replaced || next.isSmall() {
		err = e.countFully(ctx, &next)
	} else {
		err = e.countRecent(ctx, &next, changed)
	}
	if err != nil {
		return nil, err
	}
	if err := e.loadSettings(ctx, &next); err != nil {
		return nil, err
	}
	return &next, nil
}

// isReplacedBy reports whether stats describe a different index than the one that s was read from.
// That happens if the index was created again or restored from a backup, or if s is still empty.
func (s *snapshot) isReplacedBy(stats indexStats) bool {
	if s.uuid == "" || stats.uuid != "" && stats.uuid != s.uuid {
		return true
	}
	for number, checkpoint := range s.checkpoints {
		if primary, ok := stats.shards[number]; ok && primary.SeqNo.Max < checkpoint {
			return true
		}
	}
	return false
}

// emptySnapshot returns a snapshot of the index before its first write, without a vocabulary.
func (e *Engine) emptySnapshot(ctx context.Context) (snapshot, error) {
	info, err := e.describeIndex(ctx, e.index)
	if err != nil {
		return snapshot{}, err
	}
	return snapshot{
		uuid:        info.setting("uuid"),
		indexName:   info.name,
		checkpoints: slices.Repeat([]int64{-1}, info.shards()),
		index:       interpret.Index{Synonyms: interpret.NewSynonyms(nil)},
	}, info.checkUsable()
}

// countRecent adds the words of new listings to s. The map includedUpTo has an entry for each
// changed shard, with the last sequence number that s already includes.
func (e *Engine) countRecent(ctx context.Context, s *snapshot, includedUpTo map[int]int64) error {
	s.recent.counts = maps.Clone(s.recent.counts)
	for number, seqNo := range includedUpTo {
		if err := e.addWordsSince(ctx, &s.recent, number, seqNo); err != nil {
			return err
		}
	}
	s.words.recent, s.inexact = s.recent.lexicon(), true
	s.index.Words = s.words
	return nil
}

// loadSettings updates the regions and synonyms of s.
func (e *Engine) loadSettings(ctx context.Context, s *snapshot) error {
	regions, err := loadSetting(ctx, e.cluster, e.index, regionsID, s.regions)
	if err != nil {
		return err
	}
	if regions.version != s.regions.version {
		s.regions, s.index.Places = regions, interpret.NewPlaces(regions.value)
		s.centers = map[string]place{}
		for _, region := range regions.value {
			s.centers[region.ID] = place{Lat: region.Lat, Lon: region.Lon}
		}
	}
	synonyms, err := loadSetting(ctx, e.cluster, e.index, synonymsID, s.synonyms)
	if err != nil {
		return err
	}
	if synonyms.version != s.synonyms.version {
		s.synonyms, s.index.Synonyms = synonyms, interpret.NewSynonyms(synonyms.value)
	}
	return nil
}
