package queue

import (
	"math"
	"slices"
	"sort"

	"dongne/internal/sharedlog"
)

// State is what all requests so far have made.
type State struct {
	position     sharedlog.Position
	clock        sharedlog.Clock
	steady       sharedlog.Steady
	config       Config
	partitions   map[string]*partition
	commits      map[commitKey]commitRecord
	appliedByID  map[string]*appliedRequest
	appliedOrder []*appliedRequest // as they came
	spans        []span            // of the log, by slot: those that may hold messages, and the present one
	bytes        int64             // of the spans
	turnover     int64             // bytes that came, and that were let go
}

type partition struct {
	next int64 // offset of the next message
	runs []Run // by offset; elements never change
}

// commitKey is a group of consumers, of a partition.
type commitKey struct{ group, partition string }

type commitRecord struct{ offset, time int64 }

// appliedRequest is a request that had an ID.
type appliedRequest struct {
	id          string
	fingerprint uint64
	time        int64
	placed      []Placed
}

// span is a stretch of the log whose messages are let go together.
type span struct {
	slot        uint64 // the first
	first, last int64  // slot times
	bytes       int64
}

const (
	spansPerRetention = 64 // spans in what is retained, of bytes and of time: so precisely it is kept to
	slotOverheadBytes = 96 // of a slot beside its commands
)

// NewState returns the state before slot 1.
func NewState() *State {
	return &State{partitions: map[string]*partition{}, commits: map[commitKey]commitRecord{}, appliedByID: map[string]*appliedRequest{}}
}

// replay answers a request whose ID was used.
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

// apply does what a command says that stands at an offset of its slot.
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
		result.Placed = append(result.Placed, Placed{send.partition, p.next, send.messages})
		p.runs = append(p.runs, Run{p.next, at.Slot, uint32(offset + send.at), uint32(send.bytes)})
		p.next += int64(send.messages)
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
		d := &appliedRequest{c.id, c.fingerprint, at.Time, result.Placed}
		s.appliedByID[c.id], s.appliedOrder = d, append(s.appliedOrder, d)
	}
	return result
}

// checkLimits says what is against a command.
func (s *State) checkLimits(at sharedlog.Position, c *command) Refused {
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
	if commits <= MaxCommits || commits == len(s.commits) {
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

// finishSlot accounts for a slot that was applied, and lets go what is no longer to be kept.
func (s *State) finishSlot(at sharedlog.Position, b *sharedlog.Batch) {
	s.position = at
	steady := s.steady.At(at.Time)
	for len(s.appliedOrder) > 0 && (len(s.appliedOrder) > maxIDs || steady && s.appliedOrder[0].time < at.Time-idRetention) {
		delete(s.appliedByID, s.appliedOrder[0].id)
		s.appliedOrder[0] = nil
		s.appliedOrder = s.appliedOrder[1:]
	}
	size := int64(slotOverheadBytes)
	for _, c := range b.Commands {
		size += int64(len(c.Data))
	}
	maxBytes, maxAge := s.config.limits()
	if n := len(s.spans); n == 0 || s.spans[n-1].bytes >= maxBytes/spansPerRetention || at.Time-s.spans[n-1].first >= maxAge/spansPerRetention {
		s.spans = append(s.spans, span{slot: b.Slot, first: at.Time})
	}
	present := &s.spans[len(s.spans)-1]
	present.last, present.bytes = at.Time, present.bytes+size
	s.bytes, s.turnover = s.bytes+size, s.turnover+size
	gone := 0
	for ; gone < len(s.spans)-1 && (s.bytes > maxBytes || steady && s.spans[gone].last < at.Time-maxAge); gone++ {
		s.bytes, s.turnover = s.bytes-s.spans[gone].bytes, s.turnover+s.spans[gone].bytes
	}
	s.spans = s.spans[gone:]
	if gone > 0 {
		s.dropRunsBefore(s.spans[0].slot)
	}
}

// clampTimes takes back what a clock that was ahead has put off.
func (s *State) clampTimes(now int64) {
	for _, d := range s.appliedOrder {
		d.time = min(d.time, now)
	}
	for i := range s.spans {
		s.spans[i].first, s.spans[i].last = min(s.spans[i].first, now), min(s.spans[i].last, now)
	}
	for key, c := range s.commits {
		s.commits[key] = commitRecord{c.offset, min(c.time, now)}
	}
}

// limits are those that are set, or such as nothing reaches.
func (c *Config) limits() (bytes, time int64) {
	bytes, time = c.RetainBytes, c.RetainFor
	if bytes <= 0 {
		bytes = math.MaxInt64
	}
	if time <= 0 {
		time = math.MaxInt64
	}
	return bytes, time
}

// dropRunsBefore lets go the messages that stand before a slot.
func (s *State) dropRunsBefore(slot uint64) {
	for _, p := range s.partitions {
		p.runs = p.runs[sort.Search(len(p.runs), func(i int) bool { return p.runs[i].Slot >= slot }):]
	}
}

// Config returns what was set last.
func (s *State) Config() Config { return s.config }

// Partitions returns the names of the partitions, sorted.
func (s *State) Partitions() []string { return sortedKeys(s.partitions) }

// Bounds returns the offset of the first message that a partition still has, and that of its next one.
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

// Committed returns how far a group has come in a partition, as it said; false if it has not.
func (s *State) Committed(group, partition string) (offset int64, ok bool) {
	commit, ok := s.commits[commitKey{group, partition}]
	return commit.offset, ok
}

// Find returns where the messages of a partition stand, from an offset or its first one on: as few runs as hold so many
// messages or bytes, or all. They stay valid when the State changes.
func (s *State) Find(name string, offset int64, messages, bytes int) []Run {
	p := s.partitions[name]
	if p == nil || offset >= p.next || len(p.runs) == 0 || messages <= 0 {
		return nil
	}
	start := max(0, sort.Search(len(p.runs), func(i int) bool { return p.runs[i].First > offset })-1)
	offset = max(offset, p.runs[start].First)
	end := start
	for ; end < len(p.runs) && bytes > 0 && p.runs[end].First-offset < int64(messages); end++ {
		bytes -= int(p.runs[end].Bytes)
	}
	return slices.Clip(p.runs[start:end])
}

// Floor returns the first slot that holds messages still to be read: the log may be trimmed up to there, behind a snapshot.
func (s *State) Floor() uint64 {
	floor := s.position.Slot + 1
	for _, p := range s.partitions {
		if len(p.runs) > 0 {
			floor = min(floor, p.runs[0].Slot)
		}
	}
	return floor
}

// Due says whether messages are older than they are to become. Any slot, also one without a command, lets them go.
func (s *State) Due(now int64) bool {
	_, maxAge := s.config.limits()
	return len(s.spans) > 0 && s.spans[0].last < now-maxAge && s.Floor() <= s.position.Slot
}

// Size returns the bytes of the log that hold what is kept, and how many came and were let go since slot 1.
func (s *State) Size() (bytes, turnover int64) { return s.bytes, s.turnover }
