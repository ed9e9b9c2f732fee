package store

import (
	"encoding/json"
	"fmt"

	"dongne/internal/wait"
	"dongne/internal/wire"
	"dongne/logs/split"
)

// maxUnsealedBlocks is how many blocks may wait to be compressed before the writer does.
const maxUnsealedBlocks = 16

// generation is what will be published at once: the lines of the journal's slots after one and up to another.
type generation struct {
	after, upto uint64
	first, next uint64 // numbers of its first line, and of the one behind its last
	blocks      []*memoryBlock
	lines       int64
	bytes       int64
	startTime   int64 // when its first line came, Unix ns
	closed      bool  // it takes no more
}

// memoryBlock is a block that takes no more lines: open until it is sealed.
type memoryBlock struct {
	generation *generation
	open       *split.Open
	sealed     *split.Sealed
}

// currentGeneration returns the generation that takes lines. It needs mu.
func (s *Store) currentGeneration() *generation { return s.generations[len(s.generations)-1] }

func (s *Store) closedGenerations() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.generations) - 1
}

// applySlot makes a slot's IDs known, and its lines, unless they are in a split already, such that they can be found.
func (s *Store) applySlot(b *slot, unpublished bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ids := b.ids; len(ids) > 0; ids = ids[dedupEntryBytes:] {
		s.dedup.add(readDedupEntry(ids), b.arrival)
	}
	g := s.currentGeneration()
	if g.lines == 0 {
		g.startTime = b.arrival
	}
	s.nextLine, s.untimed = b.first, s.untimed[:0]
	for lines := wire.NewReader(b.lines); lines.Len() > 0; {
		raw := lines.Bytes()
		if unpublished && s.nextLine > s.lastPublishedLine {
			if s.builder.Full() {
				s.finishBlock(g)
			}
			s.addLine(raw, b.arrival)
			g.lines, g.bytes = g.lines+1, g.bytes+int64(len(raw))
		}
		s.nextLine++
	}
	g.upto, g.next = s.lastSlot, s.nextLine
	if g.lines == 0 {
		g.first = s.nextLine
	}
	s.notifyChanged()
}

// notifyChanged wakes those who wait for lines, or for what is published. It needs mu.
func (s *Store) notifyChanged() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// addLine puts one line into the open block. It was checked before it was written; should this program ever be stricter than the one that
// did that, the line is kept as text.
func (s *Store) addLine(raw []byte, arrival int64) {
	timed, err := s.builder.Add(s.writerID, s.nextLine, raw, arrival)
	if !timed {
		s.untimed = append(s.untimed, s.nextLine)
	}
	if err == nil {
		return
	}
	text, _ := json.Marshal(map[string]string{"msg": string(raw), "error": err.Error()})
	if _, err := s.builder.Add(s.writerID, s.nextLine, text, arrival); err != nil {
		panic(fmt.Sprintf("store: line %d: %v", s.nextLine, err))
	}
}

// finishBlock ends the open block and has it compressed. It needs mu, and gives it back for as long as too many blocks wait.
func (s *Store) finishBlock(g *generation) {
	p := &memoryBlock{generation: g, open: s.builder.Take()}
	g.blocks = append(g.blocks, p)
	s.mu.Unlock()
	s.sealQueue <- p
	s.mu.Lock()
}

// sealLoop compresses blocks until there are no more.
func (s *Store) sealLoop() {
	sealer := split.NewSealer()
	var current *generation
	for p := range s.sealQueue {
		if p.generation != current {
			sealer.Next()
			current = p.generation
		}
		sealed := sealer.Seal(p.open)
		sealed.ID = s.lastBlockID.Add(1)
		s.mu.Lock()
		p.open, p.sealed = nil, sealed
		s.mu.Unlock()
		wait.Wake(s.publishDue)
	}
}

// isOverdue says whether a generation has waited for as long as a line may, or the clock was set back, so that nobody knows.
func (s *Store) isOverdue(g *generation, now int64) bool {
	return g.lines > 0 && (now-g.startTime >= int64(s.options.PublishAfter) || now < g.startTime)
}

// publishWhenDue closes the generation that takes lines if it is large enough, or somebody in the group asked for that. If no other waits
// to be published, it is also due by its age, or when the journal has no room left, for then that makes some. Only the writer calls it,
// between two slots.
func (s *Store) publishWhenDue(group []*request, now int64, full bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if full {
		wait.Wake(s.publishDue)
	}
	g := s.currentGeneration()
	due := g.bytes >= s.options.PublishBytes || len(s.generations) == 1 && (full || s.isOverdue(g, now))
	for _, r := range group {
		due = due || len(r.entries) == 0
	}
	if !due || g.lines == 0 {
		return
	}
	if s.builder.Lines() > 0 {
		s.finishBlock(g)
	}
	g.closed = true
	s.generations = append(s.generations, &generation{after: g.upto, first: s.nextLine, next: s.nextLine})
	wait.Wake(s.publishDue)
}
