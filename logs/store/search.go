package store

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"dongne/logs/catalog"
	"dongne/logs/query"
	"dongne/logs/split"
)

const (
	pageBytesMax = 32 << 20 // a page ends early after this many bytes

	widthMax      = 64      // places that a search reads in one round
	remoteGap     = 1 << 20 // unneeded bytes that may be read to save a network request
	remoteAtATime = 32      // concurrent network requests for one query
	localGap      = 16 << 10
)

// look is a running query. It holds a snapshot of the store, and records what has been read.
type look struct {
	store    *Store
	memory   *split.Memory
	splits   []catalog.Split
	cost     split.Cost
	atATime  int
	question split.Question
	share    *share // the query's share of the turns for memory
	far      *share // its share of the turns for splits

	mu       sync.Mutex
	coverage Coverage // guarded by mu
}

func (s *Store) begin(root *query.Node, from, to int64) *look {
	l := &look{store: s, atATime: runtime.GOMAXPROCS(0), question: split.Question{Root: root, From: from, To: to}}
	if from == 0 && to == 0 {
		l.question.From, l.question.To = math.MinInt64, math.MaxInt64
	}
	if s.options.Remote {
		l.atATime = remoteAtATime
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	l.memory = s.inMemory(s.generations)
	l.splits = s.manifest.Splits
	l.coverage = Coverage{Splits: len(l.splits), Failed: append([]Failure{}, s.lost...)}
	return l
}

// inMemory returns the blocks of some generations, and the open block. The caller must hold mu.
func (s *Store) inMemory(generations []*generation) *split.Memory {
	m := &split.Memory{Cache: s.cache}
	for _, g := range generations {
		for _, p := range g.parts {
			if p.sealed != nil {
				m.Blocks = append(m.Blocks, p.sealed)
			} else {
				m.Open = append(m.Open, p.open)
			}
		}
	}
	if s.builder.Lines() > 0 {
		m.Open = append(m.Open, s.builder.Peek())
	}
	return m
}

// open opens a split.
func (s *Store) open(ctx context.Context, about *catalog.Split) (*split.File, error) {
	source := split.Source{Name: about.ID, ID: 1<<63 | maphash.String(s.seed, about.ID), Cache: s.cache, Shared: s.shared, Gap: localGap,
		Get: func(ctx context.Context, offset, length int64) ([]byte, error) {
			return s.catalog.Read(ctx, about.ID, offset, length)
		}}
	if s.options.Remote {
		source.Gap = remoteGap
	}
	return split.OpenFile(ctx, source, about.Bytes, about.Footer)
}

// fail records that a split is missing from the result.
func (l *look) fail(id string, err error) {
	id = cmp.Or(id, "memory")
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.ContainsFunc(l.coverage.Failed, func(f Failure) bool { return f.Split == id }) {
		l.coverage.Failed = append(l.coverage.Failed, Failure{id, err.Error()})
	}
}

func (l *look) searched(pruned bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if pruned {
		l.coverage.Pruned++
	} else {
		l.coverage.Searched++
	}
}

// done returns the query's coverage.
func (l *look) done(ctx context.Context) Coverage {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.coverage.Gets, l.coverage.BytesRead = l.cost.Gets.Load(), l.cost.Bytes.Load()
	l.coverage.Complete = len(l.coverage.Failed) == 0 && ctx.Err() == nil
	return l.coverage
}

// place is an unopened split or a block that may contain matches.
type place struct {
	min, max int64
	split    *catalog.Split // has no ID for a block in memory
	piece    *split.Piece   // nil for an unopened split
	granules uint8
}

// places returns the blocks in memory and the splits that may contain matches.
func (l *look) places(ctx context.Context) ([]place, error) {
	if err := over(ctx); err != nil {
		return nil, err
	}
	places, err := l.blocks(ctx, l.memory, &catalog.Split{})
	for i := range l.splits {
		about := &l.splits[i]
		if about.Max < l.question.From || about.Min >= l.question.To {
			l.searched(true)
			continue
		}
		places = append(places, place{min: about.Min, max: about.Max, split: about})
	}
	return places, err
}

// blocks returns the blocks of a set that may contain matches.
func (l *look) blocks(ctx context.Context, set split.Set, of *catalog.Split) (places []place, err error) {
	candidates, err := split.Candidates(ctx, set, l.question.Root)
	if err != nil {
		return nil, err
	}
	for i, granules := range candidates {
		if granules == 0 {
			continue
		}
		if p := set.Piece(i); p.Max >= l.question.From && p.Min < l.question.To {
			places = append(places, place{p.Min, p.Max, of, p, granules})
		}
	}
	return places, nil
}

// expand opens a split and returns its blocks.
func (l *look) expand(ctx context.Context, p place) []place {
	file, err := l.store.open(ctx, p.split)
	if err == nil {
		var places []place
		if places, err = l.blocks(ctx, file, p.split); err == nil {
			l.searched(len(places) == 0)
			return places
		}
	}
	l.fail(p.split.ID, err)
	return nil
}

// Search returns a page of matching lines. It reads blocks in time order, and stops when the page
// cannot change any more.
func (s *Store) Search(ctx context.Context, q Search) (Found, error) {
	l, ctx, end := s.ask(ctx, q.Query.Root, q.From, q.To)
	defer end()
	f := finder{look: l, limit: q.Limit, ascending: q.Ascending, accept: q.Accept}
	if q.Cursor != "" {
		after, err := readCursor(q.Cursor)
		if err != nil {
			return Found{}, err
		}
		f.after = after
		if q.Ascending {
			l.question.From = max(l.question.From, after.Time)
		} else {
			l.question.To = min(l.question.To, after.Time+1)
		}
	}
	var err error
	if f.places, err = l.places(ctx); err != nil {
		return Found{}, cmp.Or(over(ctx), err)
	}
	for f.step(ctx) {
	}
	if err := over(ctx); err != nil {
		return Found{}, err
	}
	var found Found
	source := "" // stays empty if the entire page is in memory
	for i := range f.rows {
		source = cmp.Or(source, f.rows[i].Source())
	}
	err = l.do(context.WithoutCancel(ctx), source, func() { found = f.page(ctx) })
	if err = cmp.Or(err, over(ctx)); err != nil {
		return Found{}, err
	}
	found.Coverage = l.done(ctx)
	return found, nil
}

// finder finds the first lines in the requested order.
type finder struct {
	*look
	limit     int
	ascending bool
	accept    func(time int64, raw []byte) bool // nil accepts all lines
	after     *split.Row                        // the last line of the previous page, or nil
	places    []place                           // not read yet
	sorted    bool                              // places is sorted by first
	rows      []split.Row
	rounds    int
}

// compare compares rows in the requested order.
func (f *finder) compare(a, b *split.Row) int {
	if f.ascending {
		return a.Compare(b)
	}
	return b.Compare(a)
}

// first returns a sort key that puts places in the requested order.
func (f *finder) first(p *place) int64 {
	if f.ascending {
		return p.min
	}
	return -p.max
}

// step reads the next few places concurrently. It returns false if the page cannot change any more.
func (f *finder) step(ctx context.Context) bool {
	if len(f.places) == 0 || ctx.Err() != nil {
		return false
	}
	if !f.sorted {
		slices.SortFunc(f.places, func(a, b place) int { return cmp.Compare(f.first(&a), f.first(&b)) })
		f.sorted = true
	}
	n := 0
	for n < len(f.places) && n < f.width(&f.places[n]) && f.wanted(&f.places[n]) {
		n++
	}
	if n == 0 {
		return false
	}
	now := f.places[:n]
	f.places = f.places[n:]
	found := make([][]split.Row, n)
	inside := make([][]place, n)
	look := func(i int) {
		if now[i].piece == nil {
			inside[i] = f.expand(ctx, now[i])
			return
		}
		rows, err := now[i].piece.Find(ctx, &f.question, now[i].granules, true)
		if err == nil && f.accept != nil {
			rows, err = split.Filter(ctx, rows, f.accept)
		}
		if err != nil {
			f.fail(now[i].split.ID, err)
		}
		found[i] = rows
	}
	together(f.atATime, n, func(_, i int) { f.do(ctx, now[i].split.ID, func() { look(i) }) })
	for i := range now {
		if len(inside[i]) > 0 {
			f.places, f.sorted = append(f.places, inside[i]...), false
		}
	}
	f.add(slices.Concat(found...))
	f.rounds++
	return true
}

// width returns how many places to read in this round. It starts small, because the page may fill
// soon. Remote splits are opened together, because each round costs a round trip.
func (f *finder) width(p *place) int {
	if p.piece == nil && f.store.options.Remote {
		return widthMax
	}
	return min(widthMax, 2<<min(f.rounds, 8))
}

// together calls do for each i from 0 to n-1, on at most the given number of goroutines, which
// are numbered from 0.
func together(workers, n int, do func(worker, i int)) {
	var next atomic.Int64
	work := func(worker int) {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			do(worker, i)
		}
	}
	var group sync.WaitGroup
	for worker := 1; worker < min(workers, n); worker++ {
		group.Go(func() { work(worker) })
	}
	work(0)
	group.Wait()
}

// wanted reports whether a place may contain lines for the page.
func (f *finder) wanted(p *place) bool {
	if len(f.rows) <= f.limit {
		return true
	}
	last := f.rows[f.limit].Time
	if f.ascending {
		return p.min <= last
	}
	return p.max >= last
}

// add adds rows to the page. It retains one extra row, which shows that there is a next page.
func (f *finder) add(rows []split.Row) {
	for i := range rows {
		if f.after == nil || f.compare(&rows[i], f.after) > 0 {
			f.rows = append(f.rows, rows[i])
		}
	}
	slices.SortFunc(f.rows, func(a, b split.Row) int { return f.compare(&a, &b) })
	f.rows = f.rows[:min(len(f.rows), f.limit+1)]
}

// page reads the lines.
func (f *finder) page(ctx context.Context) (found Found) {
	bytes := 0
	for i := range f.rows {
		row := &f.rows[i]
		if i == f.limit || bytes > pageBytesMax {
			found.Next = cursorOf(&f.rows[i-1])
			break
		}
		raw, err := row.Line(ctx)
		if err != nil {
			f.fail(row.Source(), err)
			continue
		}
		bytes += len(raw)
		found.Hits = append(found.Hits, hitOf(row, raw))
	}
	return found
}

func hitOf(row *split.Row, raw []byte) Hit {
	return Hit{row.Time, fmt.Sprintf("%016x-%d", row.Writer, row.Number), raw}
}

// cursorOf returns the cursor of the page that starts after a row.
func cursorOf(row *split.Row) string {
	data := binary.BigEndian.AppendUint64(nil, uint64(row.Time))
	data = binary.BigEndian.AppendUint64(data, row.Writer)
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint64(data, row.Number))
}

func readCursor(text string) (*split.Row, error) {
	data, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(data) != 24 {
		return nil, fmt.Errorf("%w: %.40q", ErrCursor, text)
	}
	return &split.Row{Time: int64(binary.BigEndian.Uint64(data)), Writer: binary.BigEndian.Uint64(data[8:]), Number: binary.BigEndian.Uint64(data[16:])}, nil
}
