package stream

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
)

// A Topic is a name that streams subscribe to. The hub does not interpret it.
type Topic string

// Event is one frame for all subscribers of Topic. Frame is a complete SSE event (see sse.Append).
// The subscribers share the slice, so it must not change after Publish.
type Event struct {
	Topic Topic
	Frame []byte
}

// subscriptions is the part of the hub that does no I/O. It records which streams subscribe to each
// topic, and the frames that were published since the last flush (the window). The cost of
// publishing does not depend on the number of subscribers, because a frame is only appended to its
// topic's batch. Only takeWindow and planDeliveries iterate over the subscribers, once per window.
//
// A stream receives exactly the events that were published between its Subscribe and Unsubscribe
// calls, in the order of publication across all topics. To guarantee that, a subscription that
// starts or ends in the middle of a window records how many frames the batch had at that moment.
type subscriptions struct {
	topics  map[Topic]*topic
	dirty   []*topic      // topics with a batch
	directs []directFrame // frames that are addressed to a single stream
	seq     uint64        // sequence number of the latest entry
	bytes   int           // total size of the frames in the window
}

type topic struct {
	name          Topic
	subs          []member // current subscribers; their until field is always 0
	leavers       []member // unsubscribed in this window, but still get its earlier events
	hasLateJoiner bool     // a member of subs subscribed during this window
	batch         *batch   // nil if nothing was published in this window
}

// A member is one stream's subscription to a topic. The stream receives entries[since:until] of the
// topic's batch. An until of 0 means the end of the batch.
type member struct {
	conn         *Conn
	since, until uint32
}

// A link is a Conn's record of one subscription. It holds the position of the matching member in
// the topic's list, so that unsubscribing does not have to search that list.
type link struct {
	topic *topic
	index uint32 // index in topic.subs
}

// A directFrame is addressed to a single stream instead of a topic. It carries a frame, an
// instruction to close the stream, or both.
type directFrame struct {
	conn  *Conn
	batch *batch // has at most one entry
	end   bool
}

// A batch holds the frames that were published to one topic in one window.
type batch struct {
	entries []entry
	joined  []byte // the concatenated frames; set by freeze
	id      uint32 // unique within the window; set by freeze
}

type entry struct {
	seq   uint64 // order of publication across all topics
	frame []byte
}

func newSubscriptions() subscriptions { return subscriptions{topics: map[Topic]*topic{}} }

func (s *subscriptions) empty() bool { return len(s.dirty) == 0 && len(s.directs) == 0 }

func (c *Conn) findLink(name Topic) (int, bool) {
	return slices.BinarySearchFunc(c.links, name, func(l link, name Topic) int {
		return strings.Compare(string(l.topic.name), string(name))
	})
}

func (s *subscriptions) subscribe(c *Conn, name Topic) {
	i, found := c.findLink(name)
	if found {
		return
	}
	t := s.topics[name]
	if t == nil {
		t = &topic{name: name}
		s.topics[name] = t
	}
	m := member{conn: c}
	if t.batch != nil {
		m.since = uint32(len(t.batch.entries))
		t.hasLateJoiner = true
	}
	c.links = slices.Insert(c.links, i, link{topic: t, index: uint32(len(t.subs))})
	t.subs = append(t.subs, m)
}

// unsubscribe removes a subscription. Events that were published earlier are still delivered by the
// next flush.
func (s *subscriptions) unsubscribe(c *Conn, name Topic) {
	i, found := c.findLink(name)
	if !found {
		return
	}
	l := c.links[i]
	c.links = slices.Delete(c.links, i, i+1)
	s.removeMember(l)
}

// unsubscribeAll removes every subscription of c.
func (s *subscriptions) unsubscribeAll(c *Conn) {
	for _, l := range c.links {
		s.removeMember(l)
	}
	c.links = nil
}

// removeMember removes the subscription that l points to. The caller removes the link itself.
func (s *subscriptions) removeMember(l link) {
	t := l.topic
	m := t.subs[l.index]
	// If frames are pending for this subscriber, keep it as a leaver until the next flush.
	if t.batch != nil && int(m.since) < len(t.batch.entries) {
		m.until = uint32(len(t.batch.entries))
		t.leavers = append(t.leavers, m)
	}
	// Move the last subscriber into the gap, and update its link.
	last := len(t.subs) - 1
	if int(l.index) != last {
		t.subs[l.index] = t.subs[last]
		moved := t.subs[l.index].conn
		i, found := moved.findLink(t.name)
		if !found {
			panic("stream: a subscriber has no link to its topic " + string(t.name))
		}
		moved.links[i].index = l.index
	}
	t.subs[last] = member{}
	t.subs = t.subs[:last]
	// Release the memory of a list that is mostly unused.
	if cap(t.subs) > 64 && len(t.subs) < cap(t.subs)/4 {
		t.subs = slices.Clip(slices.Clone(t.subs))
	}
	s.dropIfUnused(t)
}

// dropIfUnused deletes a topic that has neither subscribers nor pending frames.
func (s *subscriptions) dropIfUnused(t *topic) {
	if len(t.subs) == 0 && t.batch == nil {
		delete(s.topics, t.name)
	}
}

func (s *subscriptions) publish(name Topic, frame []byte) {
	t := s.topics[name]
	if t == nil || len(t.subs) == 0 || len(frame) == 0 {
		return
	}
	if t.batch == nil {
		t.batch = &batch{}
		s.dirty = append(s.dirty, t)
	}
	t.batch.entries = append(t.batch.entries, s.newEntry(frame))
}

// send queues a frame, which may be nil, for one stream. If end is set, the stream is closed after
// the frame.
func (s *subscriptions) send(c *Conn, frame []byte, end bool) {
	single := &batch{}
	if len(frame) > 0 {
		single.entries = []entry{s.newEntry(frame)}
	}
	s.directs = append(s.directs, directFrame{conn: c, batch: single, end: end})
}

func (s *subscriptions) newEntry(frame []byte) entry {
	s.seq++
	s.bytes += len(frame)
	return entry{s.seq, frame}
}

// A window holds everything that was published between two flushes, and the deliveries that are
// computed from it. Its memory is reused for the next flush.
type window struct {
	batches    []*batch
	members    []member // the members of all batches, concatenated
	memberEnds []int    // memberEnds[i] is the index in members after the last member of batches[i]
	directs    []directFrame
	deliveries []delivery
	bytes      int
}

// A delivery is the data that one stream receives in one flush. It nearly always has a single part.
type delivery struct {
	conn *Conn
	part part
	more []part
	end  bool // close the stream when everything is written
}

// A part is the range entries[from:to] of a batch.
type part struct {
	batch    *batch
	from, to uint32
}

// takeWindow moves the pending frames to w. The caller holds the hub's lock, which blocks
// publishers. To be quick, takeWindow only copies the subscriber lists (16 bytes per subscription)
// and leaves the remaining work to planDeliveries.
func (s *subscriptions) takeWindow(w *window) {
	for _, t := range s.dirty {
		w.batches = append(w.batches, t.batch)
		w.members = append(w.members, t.subs...)
		w.members = append(w.members, t.leavers...)
		w.memberEnds = append(w.memberEnds, len(w.members))
		t.batch = nil
		t.leavers = nil
		if t.hasLateJoiner {
			t.hasLateJoiner = false
			for i := range t.subs {
				t.subs[i].since = 0
			}
		}
		s.dropIfUnused(t)
	}
	w.directs = append(w.directs, s.directs...)
	w.bytes = s.bytes
	clear(s.dirty)
	clear(s.directs)
	s.dirty, s.directs, s.bytes = s.dirty[:0], s.directs[:0], 0
}

// planDeliveries groups the window's frames into one delivery per stream.
func (w *window) planDeliveries() {
	from := 0
	for i, batch := range w.batches {
		batch.freeze(uint32(i))
		n := uint32(len(batch.entries))
		for _, m := range w.members[from:w.memberEnds[i]] {
			if m.until == 0 {
				m.until = n
			}
			if m.since < m.until {
				w.addPart(m.conn, part{batch: batch, from: m.since, to: m.until}, false)
			}
		}
		from = w.memberEnds[i]
	}
	for i, d := range w.directs {
		d.batch.freeze(uint32(len(w.batches) + i))
		w.addPart(d.conn, part{batch: d.batch, to: uint32(len(d.batch.entries))}, d.end)
	}
	for i := range w.deliveries {
		w.deliveries[i].conn.deliveryNumber = 0
	}
}

// addPart adds p to the delivery for c, and creates that delivery if necessary. If end is set, the
// stream is closed after the delivery.
func (w *window) addPart(c *Conn, p part, end bool) {
	if c.deliveryNumber == 0 {
		w.deliveries = append(w.deliveries, delivery{conn: c, part: p, end: end})
		c.deliveryNumber = uint32(len(w.deliveries))
		return
	}
	d := &w.deliveries[c.deliveryNumber-1]
	d.more = append(d.more, p)
	d.end = d.end || end
}

// reset empties the window and keeps its memory, unless a burst made it much larger than usual.
func (w *window) reset() {
	if cap(w.members) > maxReusedMembers {
		*w = window{}
		return
	}
	clear(w.batches)
	clear(w.members)
	clear(w.directs)
	clear(w.deliveries)
	*w = window{
		batches:    w.batches[:0],
		members:    w.members[:0],
		memberEnds: w.memberEnds[:0],
		directs:    w.directs[:0],
		deliveries: w.deliveries[:0],
	}
}

// freeze prepares the batch for concurrent readers. The batch must not be modified afterwards.
func (b *batch) freeze(id uint32) {
	b.id = id
	b.joined = joinFrames(b.entries)
}

// joinFrames concatenates the frames of the entries. A single frame is returned without being
// copied.
func joinFrames(entries []entry) []byte {
	if len(entries) == 1 {
		return entries[0].frame
	}
	size := 0
	for _, e := range entries {
		size += len(e.frame)
	}
	joined := make([]byte, 0, size)
	for _, e := range entries {
		joined = append(joined, e.frame...)
	}
	return joined
}

// bytes returns the part's frames as a subslice of the batch's joined frames.
func (p part) bytes() []byte {
	if p.from == 0 && int(p.to) == len(p.batch.entries) {
		return p.batch.joined
	}
	from := 0
	for _, e := range p.batch.entries[:p.from] {
		from += len(e.frame)
	}
	to := from
	for _, e := range p.batch.entries[p.from:p.to] {
		to += len(e.frame)
	}
	return p.batch.joined[from:to:to]
}

// A merger merges the parts of a delivery in the order of publication. It caches the result for
// streams with the same parts, so a thousand members of the same eight rooms need only one merge
// per window.
type merger struct {
	merged  map[string][]byte
	bytes   int // total size of the values in merged
	key     []byte
	entries []entry
}

// render returns the bytes to write to d's stream, and the number of events in them.
func (m *merger) render(d *delivery) ([]byte, int) {
	n := int(d.part.to - d.part.from)
	if len(d.more) == 0 {
		return d.part.bytes(), n
	}
	m.key = appendPartKey(m.key[:0], d.part)
	for _, p := range d.more {
		m.key = appendPartKey(m.key, p)
		n += int(p.to - p.from)
	}
	if b, ok := m.merged[string(m.key)]; ok {
		return b, n
	}
	m.entries = append(m.entries[:0], d.part.batch.entries[d.part.from:d.part.to]...)
	for _, p := range d.more {
		m.entries = append(m.entries, p.batch.entries[p.from:p.to]...)
	}
	slices.SortFunc(m.entries, func(a, b entry) int { return cmp.Compare(a.seq, b.seq) })
	b := joinFrames(m.entries)
	if m.bytes+len(b) > maxMergedBytes {
		m.reset()
	}
	if m.merged == nil {
		m.merged = map[string][]byte{}
	}
	m.merged[string(m.key)] = b
	m.bytes += len(b)
	return b, n
}

func appendPartKey(key []byte, p part) []byte {
	key = binary.LittleEndian.AppendUint32(key, p.batch.id)
	key = binary.LittleEndian.AppendUint32(key, p.from)
	return binary.LittleEndian.AppendUint32(key, p.to)
}

// reset clears the cache, whose keys are valid for only one window.
func (m *merger) reset() {
	clear(m.merged)
	m.bytes = 0
	clear(m.entries[:cap(m.entries)])
}
