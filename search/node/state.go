package node

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"dongne/internal/sharedlog"
	"dongne/internal/wire"
	"dongne/search/interpret"
	"dongne/search/segment"
	"dongne/search/shard"
)

// A command of the log begins with its kind:
//
//	w   a document as it is now; segment.Document.Append
//	x   the ID of a document that is deleted
//	k   an idempotency key: the first 16 bytes of its SHA-256 and of that of its request; the commands behind it are its writes
//	c   a change, as gzipped JSON
const (
	documentCommand = 'w'
	deleteCommand   = 'x'
	keyCommand      = 'k'
	changeCommand   = 'c'
)

// Bounds of the state.
const (
	keysMax        = 100_000
	plansMax       = 16
	changeBytesMax = 64 << 20 // unpacked
)

// change is what a command does to the state; one of these.
type change struct {
	Regions  *[]shard.Region `json:"regions,omitempty"`
	Synonyms *[][]string     `json:"synonyms,omitempty"`
	Plan     *shard.Plan     `json:"plan,omitempty"`
	Table    *shard.Table    `json:"table,omitempty"`    // begins to be prepared, in place of another that was
	Holds    string          `json:"holds,omitempty"`    // a node that holds all that the table of Version gives it
	Activate bool            `json:"activate,omitempty"` // the table of Version
	Drop     bool            `json:"drop,omitempty"`     // likewise
	Version  uint64          `json:"version,omitempty"`
	Base     *baseChange     `json:"base,omitempty"`
}

func (c *change) encode() []byte {
	var packed bytes.Buffer
	packed.WriteByte(changeCommand)
	w := gzip.NewWriter(&packed)
	if err := errors.Join(json.NewEncoder(w).Encode(c), w.Close()); err != nil {
		panic("search: cannot encode a change as JSON: " + err.Error())
	}
	return packed.Bytes()
}

func decodeChange(data []byte) (*change, error) {
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	c := &change{}
	return c, json.NewDecoder(io.LimitReader(r, changeBytesMax)).Decode(c)
}

// States of a table.
const (
	preparing = "preparing"
	active    = "active"
	old       = "old"
)

// table is one that is live, and how it stands.
type table struct {
	Table *shard.Table
	State string
	Since int64    // of State, or of the newest of Ready; Unix ns, by the log's time
	Ready []string // nodes, sorted

	keys []string // of the shards
}

// state is the little that every node knows of the whole collection. It depends on the log alone.
type state struct {
	Slot    uint64
	Log     string // tells this log from others; "": it began before logs were told apart
	Regions []shard.Region
	Extents []*extent     // of each region that ever had a document
	Plans   []*shard.Plan // the newest last
	Tables  []*table      // live, in the order of their versions; no more than one is preparing, and one active
	Before  *shard.Table  // the one that was active before
	Version uint64        // of the newest table ever
	Keys    keys
	Base    sharedBase

	Synonyms [][]string `json:",omitempty"` // that somebody gave

	clock    sharedlog.Clock
	centres  map[string]*shard.Region // by ID
	places   interpret.Places
	extents  map[string]*extent // by region
	synonyms interpret.Synonyms // Synonyms and the built-in groups
}

// extent is the box around all places that a region's documents ever had, in degrees.
type extent struct {
	Region                   string
	West, South, East, North float64
}

func newState() *state {
	return &state{extents: map[string]*extent{}, Keys: keys{by: map[digest]keyUse{}}, synonyms: interpret.NewSynonyms(nil)}
}

// apply applies the commands of a slot. It fails at the first one that it cannot decode.
func (s *state) apply(b *sharedlog.Batch) error {
	if s.Slot = b.Slot; b.Slot == 1 {
		s.Log = fmt.Sprintf("-%x", b.Writer[:8])
	}
	for i, c := range b.Commands {
		if err := s.applyCommand(b, c.Data); err != nil {
			s.Slot = b.Slot - 1 // so that no shard or base is built from this slot
			return fmt.Errorf("command %d: %w", i, err)
		}
	}
	return nil
}

func (s *state) applyCommand(b *sharedlog.Batch, command []byte) error {
	if len(command) == 0 {
		return errors.New("the command is empty")
	}
	s.Base.Since += int64(len(command))
	switch body := command[1:]; command[0] {
	case documentCommand:
		p, err := placeOf(body)
		if err != nil {
			return err
		}
		s.extend(p)
	case deleteCommand:
	case keyCommand:
		if len(body) != 2*len(digest{}) {
			return fmt.Errorf("an idempotency record has %d bytes", len(body))
		}
		s.Keys.add(digest(body[:16]), keyUse{digest(body[16:]), b.Slot})
	case changeCommand:
		c, err := decodeChange(body)
		if err != nil {
			return err
		}
		s.change(c, s.clock.TimeOfDay(b.Time))
	default:
		return fmt.Errorf("unknown command type %q", command[0])
	}
	return nil
}

// index makes what a snapshot need not have.
func (s *state) index() {
	s.centres = make(map[string]*shard.Region, len(s.Regions))
	for i := range s.Regions {
		s.centres[s.Regions[i].ID] = &s.Regions[i]
	}
	s.places = interpret.NewPlaces(s.Regions)
	for _, e := range s.Extents {
		s.extents[e.Region] = e
	}
	s.synonyms = interpret.NewSynonyms(s.Synonyms)
	for _, t := range s.Tables {
		if t.keys == nil {
			t.keys = t.Table.Keys()
		}
	}
}

func (s *state) extend(p place) {
	if !p.placed {
		return
	}
	e := s.extents[string(p.region)]
	if e == nil {
		e = &extent{string(p.region), p.lon, p.lat, p.lon, p.lat}
		s.extents[e.Region] = e
		s.Extents = append(s.Extents, e)
	}
	e.West, e.East = min(e.West, p.lon), max(e.East, p.lon)
	e.South, e.North = min(e.South, p.lat), max(e.North, p.lat)
}

// place is where an encoded document belongs.
type place struct {
	id, region []byte
	placed     bool
	lon, lat   float64
}

// placeOf reads that of a document without the rest.
func placeOf(data []byte) (p place, err error) {
	r := wire.NewReader(data)
	p.id = r.Bytes()
	for range 3 { // title, body, category
		r.Bytes()
	}
	p.region = r.Bytes()
	r.Uvarint() // price
	if r.Byte() != 0 {
		p.lon, p.lat = math.Float64frombits(r.Uint64()), math.Float64frombits(r.Uint64())
		p.placed = math.Abs(p.lon) <= 180 && math.Abs(p.lat) <= 90
	}
	if r.Err() != nil {
		return p, segment.ErrDocument
	}
	return p, nil
}

// change applies a change; one that no longer fits, as another node was quicker, does nothing.
func (s *state) change(c *change, now int64) {
	t := s.table(c.Version)
	switch {
	case c.Base != nil:
		s.Base.change(c.Base)
	case c.Regions != nil:
		s.Regions = *c.Regions
		s.index()
	case c.Synonyms != nil:
		s.Synonyms = *c.Synonyms
		s.index()
	case c.Plan != nil:
		s.Plans = slices.DeleteFunc(s.Plans, func(p *shard.Plan) bool { return p.ID == c.Plan.ID })
		s.Plans = append(s.Plans, c.Plan)
		s.Plans = s.Plans[max(0, len(s.Plans)-plansMax):]
	case c.Table != nil:
		s.Version = c.Table.Version
		s.Tables = slices.DeleteFunc(s.Tables, func(t *table) bool { return t.State == preparing })
		s.Tables = append(s.Tables, &table{Table: c.Table, State: preparing, Since: now})
		s.index()
	case t == nil:
	case c.Holds != "" && !slices.Contains(t.Ready, c.Holds):
		t.Ready, t.Since = append(slices.Clone(t.Ready), c.Holds), now
		slices.Sort(t.Ready)
	case c.Activate && t.State == preparing:
		if was := s.active(); was != nil {
			was.State, was.Since, s.Before = old, now, was.Table
		}
		t.State, t.Since = active, now
	case c.Drop && t.State == old:
		s.Tables = slices.DeleteFunc(s.Tables, func(o *table) bool { return o == t })
	}
}

func (s *state) table(version uint64) *table {
	for _, t := range s.Tables {
		if t.Table.Version == version {
			return t
		}
	}
	return nil
}

func (s *state) in(which string) *table {
	for _, t := range s.Tables {
		if t.State == which {
			return t
		}
	}
	return nil
}

// active is the table by which searches go; nil before there is any.
func (s *state) active() *table { return s.in(active) }

// digest is the first half of a SHA-256.
type digest [16]byte

// keys are the idempotency keys of late.
type keys struct {
	order []digest // the oldest first
	by    map[digest]keyUse
}

type keyUse struct {
	request digest
	slot    uint64
}

func (k *keys) add(key digest, use keyUse) {
	if len(k.order) == keysMax {
		delete(k.by, k.order[0])
		k.order = k.order[1:]
	}
	k.order = append(k.order, key)
	k.by[key] = use
}

// MarshalJSON writes key, request and slot of each, one behind the other, in base64.
func (k keys) MarshalJSON() ([]byte, error) {
	var data []byte
	for _, key := range k.order {
		use := k.by[key]
		data = append(append(data, key[:]...), use.request[:]...)
		data = binary.LittleEndian.AppendUint64(data, use.slot)
	}
	return json.Marshal(data)
}

// UnmarshalJSON reads what MarshalJSON wrote.
func (k *keys) UnmarshalJSON(text []byte) error {
	var data []byte
	if err := json.Unmarshal(text, &data); err != nil || len(data)%40 != 0 {
		return errors.Join(errors.New("search: invalid idempotency keys in the snapshot"), err)
	}
	*k = keys{by: map[digest]keyUse{}}
	for one := range slices.Chunk(data, 40) {
		k.add(digest(one[:16]), keyUse{digest(one[16:32]), binary.LittleEndian.Uint64(one[32:])})
	}
	return nil
}
