package index

import (
	"bytes"
	"io"
	"math"
	"slices"

	"dongne/search/segment"
)

// How many segments there may be that could be fewer, and how large they get.
const (
	segmentsMax     = 8
	quietMax        = 1  // after a while without writes
	smallMax        = 4  // of those that can be merged at once, while a search waits
	waitingMax      = 64 // beyond that, Apply waits for merges
	smallBytesMax   = 128 << 10
	segmentBytesMax = 64 << 20
	versionsMax     = 500_000 // of a segment
	rottenShare     = 3
	unsavedBytesMax = 16 << 20 // beyond that, a checkpoint comes by itself
	largeTimes      = 8        // from so many times smallBytes on, a merged segment is written to a file at once
)

// choose returns neighbours to merge into a segment of at most so many bytes, if there are more than most that could be merged: those of which the
// largest has the smallest share, so that every document moves to a much larger segment. Then it moves seldom.
func choose(parts []*part, most int, bytesMax int64) (from, to int) {
	count, best := 1, math.Inf(1)
	for i := range parts {
		total, largest, versions := int64(0), int64(0), 0
		for j := i; j < len(parts) && !parts[j].busy; j++ {
			total, largest, versions = total+parts[j].bytes, max(largest, parts[j].bytes), versions+parts[j].Len()
			if total > bytesMax || versions > versionsMax {
				break
			}
			if j == i+1 {
				count++
			}
			if share := float64(largest) / float64(total); j > i && share < best {
				from, to, best = i, j+1, share
			}
		}
	}
	if count <= most {
		return 0, 0
	}
	return from, to
}

// rotten returns a part of which a third or more can be forgotten.
func rotten(parts []*part, forgotten uint64) (from, to int) {
	for i, p := range parts {
		if p.busy || rottenShare*p.deaths.Len() < p.Len() {
			continue
		}
		gone := 0
		for _, died := range p.deaths.All {
			if died <= forgotten {
				gone++
			}
		}
		if rottenShare*gone >= p.Len() {
			return i, i + 1
		}
	}
	return 0, 0
}

// merge is one segment that is made of several.
type merge struct {
	parts []*part
	made  *part      // nil: nothing is left
	moved [][]uint32 // of each version of each part, its number in made, or segment.None
	bad   *part      // could not be read
}

// merged makes one of several parts, without what can be forgotten. turn is held if they are large.
func (x *Index) merged(parts []*part) merge {
	m, left, size, forgotten := merge{parts: parts}, uint32(0), int64(0), x.forgotten.Load()
	segments := make([]*segment.Segment, len(parts))
	for i, p := range parts {
		moved := make([]uint32, p.Len())
		for n := range moved {
			if died := p.deaths.DeletedAt(uint32(n)); died != 0 && died <= forgotten {
				moved[n] = segment.Dropped
				continue
			}
			moved[n] = left
			left++
		}
		segments[i], m.moved, size = p.Segment, append(m.moved, moved), size+p.bytes
	}
	if left == 0 {
		return m
	}
	write := func(to io.Writer) error {
		bad, err := segment.Merge(to, segments, m.moved)
		if bad >= 0 {
			m.bad = parts[bad]
			x.damage(m.bad, err)
		}
		return err
	}
	if size >= largeTimes*x.smallBytes {
		f, err := x.create(write)
		if err == nil {
			m.made, err = openFile(f)
		}
		if err == nil || m.bad != nil {
			return m
		}
		x.logger.Warn("cannot write the merged segment to disk; merging in memory instead", "dir", x.dir, "error", err)
	}
	data := bytes.NewBuffer(make([]byte, 0, size))
	if write(data) == nil {
		m.made = newPart(data.Bytes())
	}
	return m
}

// finish puts a merged part in the place of those of which it was made. Of these, some versions may have died meanwhile. work is held.
func (x *Index) finish(m merge) {
	spoilt := false
	for _, p := range m.parts {
		p.busy = p == m.bad || p.doubt.Load() != nil // for ever
		spoilt = spoilt || p.busy
	}
	if spoilt {
		return
	}
	for i, p := range m.parts {
		for n, died := range p.deaths.All {
			if to := m.moved[i][n]; to != segment.Dropped {
				m.made.deaths.MarkDeleted(to, died)
			}
		}
	}
	from := slices.Index(*x.parts.Load(), m.parts[0])
	x.replace(from, from+len(m.parts), m.made)
	x.merges.Add(1)
}

// mergeSmall merges small parts while there are more than so many. work is held.
func (x *Index) mergeSmall(most int) {
	for {
		parts := *x.parts.Load()
		from, to := choose(parts, most, x.smallBytes)
		if from == to {
			return
		}
		x.finish(x.merged(parts[from:to]))
	}
}

// take returns the neighbours that need a merge most, if any do. They are busy until finish.
func (x *Index) take() []*part {
	x.work.Lock()
	defer x.work.Unlock()
	parts := *x.parts.Load()
	from, to := rotten(parts, x.forgotten.Load())
	if from == to {
		most := segmentsMax
		if x.quiet.Load() {
			most = quietMax
		}
		from, to = choose(parts, most, segmentBytesMax)
	}
	parts = parts[from:to]
	for _, p := range parts {
		p.busy = true
	}
	return parts
}

// mergeNext merges what most needs it; false: nothing does.
func (x *Index) mergeNext() bool {
	x.turn.Lock()
	defer x.turn.Unlock()
	parts := x.take()
	if len(parts) == 0 {
		return false
	}
	m := x.merged(parts)
	x.work.Lock()
	x.finish(m)
	x.work.Unlock()
	x.logger.Debug("segments merged", "dir", x.dir, "segments", len(parts), "left", len(*x.parts.Load()))
	x.tidy()
	return true
}

// tend does what waits to be done.
func (x *Index) tend() {
	x.mu.Lock()
	many := len(x.gathered) >= gatheredWritesMax || x.bytes >= gatheredBytesMax
	x.mu.Unlock()
	if many {
		x.settle(x.Position())
	}
	for x.closed.Err() == nil && x.mergeNext() {
	}
	if x.Stats().MemoryBytes > unsavedBytesMax {
		if _, err := x.Checkpoint(); err != nil {
			x.logger.Warn("cannot write a checkpoint", "dir", x.dir, "error", err)
		}
	}
}

// run tends when there may be something to do.
func (x *Index) run() {
	for {
		select {
		case <-x.wake:
			x.tend()
		case <-x.closed.Done():
			return
		}
	}
}
