package queue

import (
	"math"
	"slices"
	"sort"

	"dongne/full/internal/sharedlog"
)

// State is the result of applying all requests so far.
type State struct {
	position             sharedlog.Position
	clock                sharedlog.Clock
	steady               sharedlog.Steady
	config               Config
	partitions           map[string]*partition
	commits              map[commitKey]commitRecord
	appliedByID          map[string]*appliedRequest
	appliedOrder         []*appliedRequest // oldest first
	spans                []span            // sorted by slot; the last one is still growing
	bytes                int64             // the total size of the spans
	addedAndDroppedBytes int64             // all bytes ever added, plus all bytes ever dropped
}

type partition struct {
	next int64 // offset of the next message
	runs []Run // sorted by offset; the elements are immutable
}

// commitKey identifies a consumer group's position in one partition.
type commitKey struct{ group, partition string }

type commitRecord struct{ offset, time int64 }

// appliedRequest stores the result of a request with an ID, for deduplication.
type appliedRequest struct {
	id          string
	fingerprint uint64
	time        int64
	placed      []Placement
}

// span is a range of slots whose messages are dropped together.
type span struct {
	slot                uint64 // the first slot
	firstTime, lastTime int64  // times of its first and last slots
	bytes               int64
}

const (
	// spansPerRetention sets the precision of retention: a span covers 1/64 of the size limit or
	// the age limit.
	spansPerRetention = 64
	slotOverheadBytes = 96 // size of a slot without its commands
)

// NewState returns the state before slot 1.
func NewState() *State {
	return &State{
		partitions:  map[string]*partition{},
		commits:     map[commitKey]commitRecord{},
		appliedByID: map[string]*appliedRequest{},
	}
}

// replay returns the result for a request whose ID was already used, and true. It returns false if
// the ID is new or empty.
func (s *State) replay(id string, fingerprint uint64) (result Result, known bool) {
	earlier := s.appliedByID[id]
	switch {
	case id == "" || earlier == nil:
		return Result{}, false
	case earlier.fingerprint != fingerprint:
		return Result{Refused: IDReused}, true
	}
	return Result{Replayed: true, Placed: earlier.placed}, true
}

// apply applies a command. offset is the command's byte offset in its slot.
func (s *State) apply(at sharedlog.Position, offset int, c *command) (result Result) {
	if result, known := s.replay(c.id, c.fingerprint); known {
		return result
	}
	if refused := s.checkLimits(at, c); refused != "" {
		return Result{Refused: refused}
	}
	for _, send := range c.sends {
		p := s.partitions[send.partition]
		if p == nil {
			p = &partition{}
			s.partitions[send.partition] = p
		}
		result.Placed = append(result.Placed,
			Placement{Partition: send.partition, Offset: p.next, Messages: send.messageCount})
		p.runs = append(p.runs, Run{
			First: p.next,
			Slot:  at.Slot,
			At:    uint32(offset + send.byteOffset),
			Bytes: uint32(send.size),
		})
		p.next += int64(send.messageCount)
	}
	for _, commit := range c.commits {
		key := commitKey{c.group, commit.Partition}
		if previous, ok := s.commits[key]; ok && !c.allowRewind {
			commit.Offset = max(commit.Offset, previous.offset)
		}
		s.commits[key] = commitRecord{commit.Offset, at.Time}
	}
	if c.config != nil {
		s.config = *c.config
	}
	if c.id != "" {
		applied := &appliedRequest{c.id, c.fingerprint, at.Time, result.Placed}
		s.appliedByID[c.id] = applied
		s.appliedOrder = append(s.appliedOrder, applied)
	}
	return result
}

// checkLimits returns the reason to reject a command that would exceed a limit, or "" if the
// command can be applied. If there would be too many commits, it first drops the expired ones.
func (s *State) checkLimits(at sharedlog.Position, c *command) RejectionReason {
	partitions, commits := len(s.partitions), len(s.commits)
	for _, send := range c.sends {
		if s.partitions[send.partition] == nil {
			partitions++
		}
	}
	for _, commit := range c.commits {
		if _, ok := s.commits[commitKey{c.group, commit.Partition}]; !ok {
			commits++
		}
	}
	if partitions > MaxPartitions {
		return TooManyPartitions
	}
	addsCommits := commits > len(s.commits)
	if commits <= MaxCommits || !addsCommits {
		return ""
	}
	for key, commit := range s.commits {
		if commit.time < at.Time-commitRetention {
			delete(s.commits, key)
			commits--
		}
	}
	if commits > MaxCommits {
		return TooManyCommits
	}
	return ""
}

// finishSlot adds an applied slot to the retained size of the log, and drops the request IDs and
// messages that have expired.
func (s *State) finishSlot(at sharedlog.Position, b *sharedlog.Batch) {
	s.position = at
	// Nothing expires by age right after the clock has jumped, since the new time may be wrong.
	clockIsSteady := s.steady.At(at.Time)
	for len(s.appliedOrder) > 0 {
		expired := clockIsSteady && s.appliedOrder[0].time < at.Time-idRetention
		if len(s.appliedOrder) <= maxIDs && !expired {
			break
		}
		delete(s.appliedByID, s.appliedOrder[0].id)
		s.appliedOrder[0] = nil
		s.appliedOrder = s.appliedOrder[1:]
	}
	size := int64(slotOverheadBytes)
	for _, c := range b.Commands {
		size += int64(len(c.Data))
	}

	// Add the slot to the last span, or start a new span if that one is full.
	maxBytes, maxAge := s.config.limits()
	n := len(s.spans)
	if n == 0 || s.spans[n-1].bytes >= maxBytes/spansPerRetention ||
		at.Time-s.spans[n-1].firstTime >= maxAge/spansPerRetention {
		s.spans = append(s.spans, span{slot: b.Slot, firstTime: at.Time})
	}
	current := &s.spans[len(s.spans)-1]
	current.lastTime = at.Time
	current.bytes += size
	s.bytes += size
	s.addedAndDroppedBytes += size

	// Drop the oldest spans that exceed a limit, but never the current one.
	dropped := 0
	for _, oldest := range s.spans[:len(s.spans)-1] {
		expired := clockIsSteady && oldest.lastTime < at.Time-maxAge
		if s.bytes <= maxBytes && !expired {
			break
		}
		s.bytes -= oldest.bytes
		s.addedAndDroppedBytes += oldest.bytes
		dropped++
	}
	s.spans = s.spans[dropped:]
	if dropped > 0 {
		s.dropRunsBefore(s.spans[0].slot)
	}
}

// clampTimes replaces each stored time that is later than now with now. Such times came from a
// clock that was ahead.
func (s *State) clampTimes(now int64) {
	for _, applied := range s.appliedOrder {
		applied.time = min(applied.time, now)
	}
	for i := range s.spans {
		s.spans[i].firstTime = min(s.spans[i].firstTime, now)
		s.spans[i].lastTime = min(s.spans[i].lastTime, now)
	}
	for key, c := range s.commits {
		s.commits[key] = commitRecord{c.offset, min(c.time, now)}
	}
}

// limits returns the retention limits, with math.MaxInt64 for a limit that is not set.
func (c *Config) limits() (maxBytes, maxAge int64) {
	maxBytes, maxAge = c.RetainBytes, c.RetainFor
	if maxBytes <= 0 {
		maxBytes = math.MaxInt64
	}
	if maxAge <= 0 {
		maxAge = math.MaxInt64
	}
	return maxBytes, maxAge
}

// dropRunsBefore drops the messages in all slots before the given one.
func (s *State) dropRunsBefore(slot uint64) {
	for _, p := range s.partitions {
		p.runs = p.runs[sort.Search(len(p.runs), func(i int) bool { return p.runs[i].Slot >= slot }):]
	}
}

// Config returns the current settings.
func (s *State) Config() Config { return s.config }

// Partitions returns the names of the partitions, sorted.
func (s *State) Partitions() []string { return sortedKeys(s.partitions) }

// Bounds returns the offset of a partition's oldest retained message, and the offset that its next
// message will get.
func (s *State) Bounds(name string) (first, next int64) {
	p := s.partitions[name]
	switch {
	case p == nil:
		return 0, 0
	case len(p.runs) == 0:
		return p.next, p.next
	}
	return p.runs[0].First, p.next
}

// Committed returns a group's committed offset in a partition, or false if it has none.
func (s *State) Committed(group, partition string) (offset int64, ok bool) {
	commit, ok := s.commits[commitKey{group, partition}]
	return commit.offset, ok
}

// Find returns the runs that contain the messages of the named partition. It starts at the given
// offset, or at the oldest retained message if that is later. It stops as soon as the runs contain
// maxMessages messages or maxBytes bytes. The result stays valid when the State changes.
func (s *State) Find(name string, offset int64, maxMessages, maxBytes int) []Run {
	p := s.partitions[name]
	if p == nil || offset >= p.next || len(p.runs) == 0 || maxMessages <= 0 {
		return nil
	}
	// Start with the last run that begins at or before offset, or else with the oldest run.
	start := max(0, sort.Search(len(p.runs), func(i int) bool { return p.runs[i].First > offset })-1)
	offset = max(offset, p.runs[start].First)
	end := start
	for ; end < len(p.runs) && maxBytes > 0 && p.runs[end].First-offset < int64(maxMessages); end++ {
		maxBytes -= int(p.runs[end].Bytes)
	}
	return slices.Clip(p.runs[start:end])
}

// Floor returns the first slot that has retained messages. If there are no messages, it returns the
// next slot. Once a snapshot has been saved, the slots before the result can be trimmed from the
// log.
func (s *State) Floor() uint64 {
	floor := s.position.Slot + 1
	for _, p := range s.partitions {
		if len(p.runs) > 0 {
			floor = min(floor, p.runs[0].Slot)
		}
	}
	return floor
}

// Due reports whether some messages have exceeded the age limit. To drop those messages, apply any
// slot, even an empty one.
func (s *State) Due(now int64) bool {
	_, maxAge := s.config.limits()
	return len(s.spans) > 0 && s.spans[0].lastTime < now-maxAge && s.Floor() <= s.position.Slot
}

// Size returns the retained size of the log in bytes, and the total of all bytes that were ever
// added or dropped.
func (s *State) Size() (bytes, addedAndDroppedBytes int64) { return s.bytes, s.addedAndDroppedBytes }
