package explain

import (
	"bytes"
	"strings"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// A value is an integer that a client broadcast or added to a set.
type value struct {
	n          int64
	index      int // its index in scanner.values
	sentAt     time.Duration
	invocation int    // index of the operation that sent it
	sentTo     uint64 // the nodes that were sent this integer, as a bit set; see nodeBit

	missingFrom  []string       // the nodes that lack it
	toExplain    bool           // the scanner fills in the next two fields only if this is set
	mentions     []mention      // in the order of their events
	lastReturned map[string]int // by node, the index of the last read that returned it
}

// A mention is an occurrence of a value's integer in a message between nodes or stores.
type mention struct {
	event int // the event in which the message was sent
	path  *bodyPath
}

// A bodyPath is a place in message bodies where integers appear. It consists of a message type
// followed by field names. An example is the field "value" of "gossip" messages. The paths form a
// tree.
//
// Nodes also send IDs and counts, so a 2 in a message need not be the client's value 2. The method
// holdsValues therefore decides from these fields whether the integers at a path are the clients'
// values.
type bodyPath struct {
	children    map[string]*bodyPath
	allColumns  *bodyPath // for one position of a tuple, the path that combines all positions
	integers    int       // how many integers appeared at this path
	nonValues   int       // how many of those integers no client had sent yet
	coincidence bool      // a node put a value at this path before the node could have learned it
	// seen is a bit set of the values that appeared at this path, indexed by value.index.
	seen    []uint64
	numSeen int // the number of set bits in seen
}

const maxChildren = 64 // per path; further children share the name overflowName

// The names of the path steps that are not fields.
const (
	overflowName  = "…"
	intFieldValue = "{}" // the value of a field whose name is an integer
	intFieldName  = "{"  // the name of such a field
	arrayElement  = "[]"
	embeddedJSON  = `""` // JSON inside a string
)

// columnNames has the names of the path steps for the positions of a tuple, such as [version,
// value]. A tuple is a short array inside another array. The outer index is the tuple's length, and
// the name "[0/2]" means position 0 of 2.
var columnNames = [][]string{
	1: {"[0/1]"},
	2: {"[0/2]", "[1/2]"},
	3: {"[0/3]", "[1/3]", "[2/3]"},
	4: {"[0/4]", "[1/4]", "[2/4]", "[3/4]"},
}

// child returns the path that extends p by one step, and creates it if necessary.
func (p *bodyPath) child(name string) *bodyPath {
	next := p.children[name]
	if next == nil && len(p.children) >= maxChildren {
		name = overflowName
		next = p.children[name]
	}
	if next == nil {
		if p.children == nil {
			p.children = map[string]*bodyPath{}
		}
		next = &bodyPath{}
		p.children[strings.Clone(name)] = next
	}
	return next
}

func (p *bodyPath) markSeen(v *value) {
	word, bit := v.index/64, uint64(1)<<(v.index%64)
	if word >= len(p.seen) {
		p.seen = append(p.seen, make([]uint64, word+1-len(p.seen))...)
	}
	if p.seen[word]&bit == 0 {
		p.seen[word] |= bit
		p.numSeen++
	}
}

// A certainty is how likely it is that the integers at a path are values.
type certainty uint8

const (
	notValues certainty = iota
	maybeValues
	certainlyValues
)

// holdsValues returns how certain it is that the integers at p are the clients' values. numValues
// is the number of values that clients sent.
//
//   - They are not values if a node sent one of them before it could have learned that value, or if
//     at least 1/5 of them had not been sent by a client.
//   - They certainly are values if clients had sent all of them, and if they include at least 3/5
//     of all values.
//   - Otherwise they might be values.
func (p *bodyPath) holdsValues(numValues int) certainty {
	hasMostValues := func(p *bodyPath) bool { return p != nil && 5*p.numSeen >= 3*numValues }
	switch {
	case p.coincidence, 5*p.nonValues >= p.integers: // also if the path has no integers
		return notValues
	case p.nonValues == 0 && (hasMostValues(p) || hasMostValues(p.allColumns)):
		return certainlyValues
	}
	return maybeValues
}

// anyHoldsValues reports whether p or a path under it certainly holds values.
func (p *bodyPath) anyHoldsValues(numValues int) bool {
	if p.holdsValues(numValues) == certainlyValues {
		return true
	}
	for _, next := range p.children {
		if next.anyHoldsValues(numValues) {
			return true
		}
	}
	return false
}

// A scanner finds the clients' values in message bodies.
type scanner struct {
	values   []*value
	byNumber []*value
	root     bodyPath

	event       int // the event that is being scanned
	now         time.Duration
	destBit     uint64 // the nodeBit of that message's receiver
	numMentions int    // the total number of recorded mentions
}

// maxMentions limits memory use in a run whose nodes keep sending each other all their values. Once
// the limit is reached, later messages are treated as if the journal had not recorded them.
const maxMentions = 1 << 20

func (s *scanner) add(v *value) {
	v.index = len(s.values)
	s.values = append(s.values, v)
	s.byNumber = append(s.byNumber, make([]*value, max(0, v.n+1-int64(len(s.byNumber))))...)
	s.byNumber[v.n] = v
}

// find returns the value n, or nil if no client sent it.
func (s *scanner) find(n int64) *value {
	if n < 0 || n >= int64(len(s.byNumber)) {
		return nil
	}
	return s.byNumber[n]
}

// scanBody scans the message that was sent in event i.
func (s *scanner) scanBody(i int, e *history.Event) {
	s.event, s.now = i, e.Time
	top := s.root.child(typeOf(e))
	withStore := isStore(e.Src) || isStore(e.Dest)
	for m := range rawjson.Members(e.Body) {
		if !isProtocolField(m.Name) && (!withStore || isStoredCollection(m)) {
			s.scan(m.Value, top.child(string(m.Name)), false)
		}
	}
}

// isStoredCollection reports whether m is an array or object that a node reads from a store or
// writes to it. m is a field of the request or of the reply. A single stored number does not count,
// because it might be a counter rather than a client's value.
func isStoredCollection(m rawjson.Member) bool {
	name := string(m.Name)
	return (name == "value" || name == "to") && bytes.ContainsAny(m.Value, "[{")
}

// scan scans a JSON value recursively.
func (s *scanner) scan(b []byte, path *bodyPath, inArray bool) {
	if len(b) == 0 {
		return
	}
	switch c := b[0]; {
	case c == '{':
		s.scanObject(b, path)
	case c == '[':
		s.scanArray(b, path, inArray)
	case c == '"' && len(b) > 2 && (b[1] == '{' || b[1] == '[' || isDigit(b[1])):
		if text, ok := rawjson.Text(b); ok {
			s.scan([]byte(text), path.child(embeddedJSON), inArray)
		}
	case c == '-' || isDigit(c):
		if n, ok := rawjson.Integer(b); ok {
			s.scanInteger(n, path)
		}
	}
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func (s *scanner) scanObject(b []byte, path *bodyPath) {
	for m := range rawjson.Members(b) {
		name := string(m.Name)
		if n, ok := rawjson.Integer(m.Name); ok {
			name = intFieldValue
			s.scanInteger(n, path.child(intFieldName))
		}
		s.scan(m.Value, path.child(name), false)
	}
}

// scanArray scans an array. A short array inside another array might be a tuple, so each of its
// positions gets its own path.
func (s *scanner) scanArray(b []byte, path *bodyPath, inArray bool) {
	allColumns := path.child(arrayElement)
	// A length of len(columnNames) means that the array is not a tuple.
	length := len(columnNames)
	if inArray {
		length = 0
		for range rawjson.Elements(b) {
			length++
			if length == len(columnNames) {
				break
			}
		}
	}
	i := 0
	for element := range rawjson.Elements(b) {
		elementPath := allColumns
		if length < len(columnNames) {
			elementPath = path.child(columnNames[length][i])
			elementPath.allColumns = allColumns
		}
		s.scan(element, elementPath, true)
		i++
	}
}

func (s *scanner) scanInteger(n int64, path *bodyPath) {
	path.integers++
	v := s.find(n)
	if v == nil || v.sentAt > s.now {
		path.nonValues++
		return
	}
	v.sentTo |= s.destBit
	path.markSeen(v)
	if path.allColumns != nil {
		path.allColumns.markSeen(v)
	}
	last := len(v.mentions) - 1
	if v.toExplain && (last < 0 || v.mentions[last] != mention{s.event, path}) {
		v.mentions = append(v.mentions, mention{s.event, path})
		s.numMentions++
	}
}
