package store

import (
	"encoding/json"
	"fmt"

	"dongne/full/internal/wait"
	"dongne/full/internal/wire"
	"dongne/full/logs/split"
)

// maxUnsealedBlocks is the number of blocks that can wait to be compressed (sealed). If the queue
// is full, the writer goroutine waits.
const maxUnsealedBlocks = 16

// generation holds the lines that will be published as one split.
type generation struct {
	// The generation covers the journal slots from after+1 up to and including upto. Its line
	// numbers start at first and end just before next.
	after, upto uint64
	first, next uint64
	blocks      []*memoryBlock
	lines       int64
	bytes       int64
	startTime   int64 // arrival of its first line, in Unix ns
	closed      bool  // it accepts no more lines
}

// memoryBlock is a block that accepts no more lines. Exactly one of the fields open and sealed is
// set: open before the block is compressed, and sealed afterward.
type memoryBlock struct {
	generation *generation
	open       *split.Open
	sealed     *split.Sealed
}

// currentGeneration returns the generation that receives new lines. The caller must hold mu.
func (s *Store) currentGeneration() *generation { return s.generations[len(s.generations)-1] }

// closedGenerations returns the number of generations that are waiting to be published.
func (s *Store) closedGenerations() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.generations) - 1
}

// applySlot adds a slot's IDs and idempotency keys to the dedupSet. If the slot is unpublished,
// applySlot also adds the slot's lines to memory, which makes them searchable.
func (s *Store) applySlot(decoded *slot, unpublished bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ids := decoded.ids; len(ids) > 0; ids = ids[dedupEntryBytes:] {
		s.dedup.add(readDedupEntry(ids), decoded.arrival)
	}
	g := s.currentGeneration()
	if g.lines == 0 {
		g.startTime = decoded.arrival
	}
	s.nextLine = decoded.firstLine
	s.untimedLines = s.untimedLines[:0]
	for lines := wire.NewReader(decoded.lines); lines.Len() > 0; {
		raw := lines.Bytes()
		if unpublished && s.nextLine > s.lastPublishedLine {
			if s.builder.Full() {
				s.finishBlock(g)
			}
			s.addLine(raw, decoded.arrival)
			g.lines++
			g.bytes += int64(len(raw))
		}
		s.nextLine++
	}
	g.upto, g.next = s.lastSlot, s.nextLine
	if g.lines == 0 {
		g.first = s.nextLine
	}
	s.notifyChanged()
}

// notifyChanged wakes the goroutines that wait for new or published lines. The caller must hold mu.
func (s *Store) notifyChanged() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// addLine adds a line to the open block. The line was validated before it was written to the
// journal, but possibly by a less strict version of the service. If this version rejects the line,
// addLine stores a substitute that has the original line in "msg" and the reason in "error".
func (s *Store) addLine(raw []byte, arrival int64) {
	hasTimestamp, err := s.builder.Add(s.writerID, s.nextLine, raw, arrival)
	if !hasTimestamp {
		s.untimedLines = append(s.untimedLines, s.nextLine)
	}
	if err == nil {
		return
	}
	text, _ := json.Marshal(map[string]string{"msg": string(raw), "error": err.Error()})
	if _, err := s.builder.Add(s.writerID, s.nextLine, text, arrival); err != nil {
		panic(fmt.Sprintf("store: line %d: %v", s.nextLine, err))
	}
}

// finishBlock queues the open block for compression. The caller must hold mu, which finishBlock
// releases while it waits for space in the queue.
func (s *Store) finishBlock(g *generation) {
	block := &memoryBlock{generation: g, open: s.builder.Take()}
	g.blocks = append(g.blocks, block)
	s.mu.Unlock()
	s.sealQueue <- block
	s.mu.Lock()
}

// sealLoop compresses the queued blocks until the queue is closed.
func (s *Store) sealLoop() {
	sealer := split.NewSealer()
	var current *generation
	for block := range s.sealQueue {
		if block.generation != current {
			sealer.Next()
			current = block.generation
		}
		sealed := sealer.Seal(block.open)
		sealed.ID = s.lastBlockID.Add(1)
		s.mu.Lock()
		block.open, block.sealed = nil, sealed
		s.mu.Unlock()
		wait.Wake(s.publishDue)
	}
}

// isOverdue reports whether a generation's first line arrived at least PublishAfter ago. It also
// returns true if the clock was set back, because the line's age is then unknown.
func (s *Store) isOverdue(g *generation, now int64) bool {
	return g.lines > 0 && (now-g.startTime >= int64(s.options.PublishAfter) || now < g.startTime)
}

// publishWhenDue closes the current generation and wakes the publisher in these cases:
//   - The generation is large enough.
//   - The group contains a request without entries, which is a request to publish.
//   - No other generation is waiting to be published, and either the current one is overdue or the
//     disk is full. Publishing frees space in the journal.
//
// Only the writer goroutine calls it, between slots.
func (s *Store) publishWhenDue(group []*request, now int64, diskFull bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if diskFull {
		wait.Wake(s.publishDue)
	}
	g := s.currentGeneration()
	noneWaiting := len(s.generations) == 1
	due := g.bytes >= s.options.PublishBytes || noneWaiting && (diskFull || s.isOverdue(g, now))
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
