package store

import (
	"encoding/json"
	"fmt"

	"dongne/internal/wait"
	"dongne/internal/wire"
	"dongne/logs/split"
)

// unsealedMax is how many blocks may wait to be compressed before the writer does.
const unsealedMax = 16

// generation is what will be published at once: the lines of the journal's slots after one and up to another.
type generation struct {
	after, upto uint64
	first, next uint64 // numbers of its first line, and of the one behind its last
	parts       []*part
	lines       int64
	bytes       int64
	began       int64 // when its first line came, Unix ns
	closed      bool  // it takes no more
}

// part is a block that takes no more lines: open until it is sealed.
type part struct {
	of     *generation
	open   *split.Open
	sealed *split.Sealed
}

// last returns the generation that takes lines. It needs mu.
func (s *Store) last() *generation { return s.generations[len(s.generations)-1] }

func (s *Store) unpublished() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.generations) - 1
}

// takeIn makes a slot's IDs known, and its lines, unless they are in a split already, such that they can be found.
func (s *Store) takeIn(b *slot, keep bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ids := b.ids; len(ids) > 0; ids = ids[rememberedBytes:] {
		s.seen.add(readRemembered(ids), b.arrival)
	}
	g := s.last()
	if g.lines == 0 {
		g.began = b.arrival
	}
	s.next, s.untimed = b.first, s.untimed[:0]
	for lines := wire.NewReader(b.lines); lines.Len() > 0; {
		raw := lines.Bytes()
		if keep && s.next > s.numbers {
			if s.builder.Full() {
				s.take(g)
			}
			s.add(raw, b.arrival)
			g.lines, g.bytes = g.lines+1, g.bytes+int64(len(raw))
		}
		s.next++
	}
	g.upto, g.next = s.tail, s.next
	if g.lines == 0 {
		g.first = s.next
	}
	s.announce()
}

// announce wakes those who wait for lines, or for what is published. It needs mu.
func (s *Store) announce() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// add puts one line into the open block. It was checked before it was written; should this program ever be stricter than the one that
// did that, the line is kept as text.
func (s *Store) add(raw []byte, arrival int64) {
	timed, err := s.builder.Add(s.writer, s.next, raw, arrival)
	if !timed {
		s.untimed = append(s.untimed, s.next)
	}
	if err == nil {
		return
	}
	text, _ := json.Marshal(map[string]string{"msg": string(raw), "error": err.Error()})
	if _, err := s.builder.Add(s.writer, s.next, text, arrival); err != nil {
		panic(fmt.Sprintf("store: line %d: %v", s.next, err))
	}
}

// take ends the open block and has it compressed. It needs mu, and gives it back for as long as too many blocks wait.
func (s *Store) take(g *generation) {
	p := &part{of: g, open: s.builder.Take()}
	g.parts = append(g.parts, p)
	s.mu.Unlock()
	s.sealing <- p
	s.mu.Lock()
}

// seal compresses blocks until there are no more.
func (s *Store) seal() {
	sealer := split.NewSealer()
	var of *generation
	for p := range s.sealing {
		if p.of != of {
			sealer.Next()
			of = p.of
		}
		sealed := sealer.Seal(p.open)
		sealed.ID = s.blocks.Add(1)
		s.mu.Lock()
		p.open, p.sealed = nil, sealed
		s.mu.Unlock()
		wait.Wake(s.wake)
	}
}

// isOld says whether a generation has waited for as long as a line may, or the clock was set back, so that nobody knows.
func (s *Store) isOld(g *generation, now int64) bool {
	return g.lines > 0 && (now-g.began >= int64(s.options.PublishAfter) || now < g.began)
}

// publishWhenDue closes the generation that takes lines if it is large enough, or somebody in the group asked for that. If no other waits
// to be published, it is also due by its age, or when the journal has no room left, for then that makes some. Only the writer calls it,
// between two slots.
func (s *Store) publishWhenDue(group []*request, now int64, full bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if full {
		wait.Wake(s.wake)
	}
	g := s.last()
	due := g.bytes >= s.options.PublishBytes || len(s.generations) == 1 && (full || s.isOld(g, now))
	for _, r := range group {
		due = due || len(r.entries) == 0
	}
	if !due || g.lines == 0 {
		return
	}
	if s.builder.Lines() > 0 {
		s.take(g)
	}
	g.closed = true
	s.generations = append(s.generations, &generation{after: g.upto, first: s.next, next: s.next})
	wait.Wake(s.wake)
}
