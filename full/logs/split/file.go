package split

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"dongne/full/internal/wire"
)

// A split starts and ends with a magic string, whose last digit is the format version.
const (
	magic    = "dongneS2"
	oldMagic = "dongneS1"
)

// trailerBytes is the size of a split's trailer: the footer's length (4 bytes) and the magic.
const trailerBytes = 4 + len(magic)

// A Split is the decoded footer of a split file.
type Split struct {
	Blocks          []Block
	lexiconSections map[string]section // by field, the location of its lexicon (its templates)
	pages           []page
	indexOffset     int64 // the file offset of the first index page
	droppedBits     int   // the number of low bits that the index drops from hashes

	withPrefixes bool // the index also contains word prefixes
	isV1         bool // the file has format version 1
}

// section is a byte range of the file.
type section struct {
	offset int64
	bytes  int
}

// Write encodes blocks as a split file. The blocks must share their templates, so one Sealer must
// have sealed all of them, with no call of [Sealer.Next] in between. The result footer is the
// number of bytes at the end of the file that [Read] needs.
func Write(blocks []*Sealed) (data []byte, footer int64) {
	e := newEncoder()
	size := len(magic)
	wordEntries := make([][]uint64, len(blocks))
	for i, b := range blocks {
		size += len(b.data)
		wordEntries[i] = b.wordEntries
	}
	data = append(make([]byte, 0, size+size/4), magic...)
	out := Split{
		Blocks:          make([]Block, len(blocks)),
		lexiconSections: map[string]section{},
		withPrefixes:    true,
	}
	for _, path := range slices.Sorted(maps.Keys(blocks[0].templates)) {
		start := len(data)
		t := blocks[0].templates[path]
		data = binary.AppendUvarint(data, uint64(t.texts.len()))
		data = e.appendText(data, &t.texts)
		data = wire.AppendChecksum(data, start)
		out.lexiconSections[path] = section{int64(start), len(data) - start}
	}
	for i, b := range blocks {
		out.Blocks[i] = b.Block
		out.Blocks[i].offset = int64(len(data))
		data = append(data, b.data...)
	}
	out.indexOffset = int64(len(data))
	data, out.pages, out.droppedBits = appendIndex(data, wordEntries)
	start := len(data)
	data = wire.AppendChecksum(out.appendFooter(data, &e), start)
	data = binary.LittleEndian.AppendUint32(data, uint32(len(data)-start))
	data = append(data, magic...)
	return data, int64(len(data) - start)
}

// Read decodes a split's footer from tail, which is the end of its file. tail must be at least as
// long as the footer size that [Write] returned. Errors wrap [ErrDamaged].
func Read(tail []byte) (*Split, error) {
	version := string(tail[max(0, len(tail)-len(magic)):])
	if len(tail) < trailerBytes || version != magic && version != oldMagic {
		return nil, fmt.Errorf("%w: the file does not end with a split trailer", ErrDamaged)
	}
	tail = tail[:len(tail)-len(magic)]
	length := int(binary.LittleEndian.Uint32(tail[len(tail)-4:]))
	tail = tail[:len(tail)-4]
	if length > len(tail) {
		return nil, fmt.Errorf("%w: the footer has %d bytes, but only %d are present",
			ErrDamaged, length, len(tail))
	}
	data, err := verifyChecksum(tail[len(tail)-length:])
	if err != nil {
		return nil, fmt.Errorf("footer: %w", err)
	}
	if len(data) < 4 {
		return nil, fmt.Errorf("%w: the footer is too short (%d bytes)", ErrDamaged, len(data))
	}
	packed, size := data[:len(data)-4], binary.LittleEndian.Uint32(data[len(data)-4:])
	if data, err = inflate(packed, int(size)); err != nil {
		return nil, fmt.Errorf("footer: %w: %v", ErrDamaged, err)
	}
	r := newReader(data)
	s := r.footer()
	s.isV1 = version == oldMagic
	if s.isV1 {
		s.distrustIndex()
	}
	return s, r.damageError()
}

// nameTable numbers strings in the order of their first use.
type nameTable struct {
	ids  map[string]int
	list []string
}

func (n *nameTable) id(text string) uint64 {
	id, ok := n.ids[text]
	if !ok {
		id = len(n.ids)
		n.ids[text] = id
		n.list = append(n.list, text)
	}
	return uint64(id)
}

// appendFooter appends the deflated footer, followed by its uncompressed length. The package
// comment describes the format.
func (s *Split) appendFooter(dst []byte, e *encoder) []byte {
	names := nameTable{ids: map[string]int{}}
	var body []byte
	put := func(v uint64) { body = binary.AppendUvarint(body, v) }
	previousMin := int64(0)
	put(uint64(len(s.Blocks)))
	for _, b := range s.Blocks {
		put(uint64(len(b.Runs)))
		for _, run := range b.Runs {
			put(names.id(string(binary.LittleEndian.AppendUint64(nil, run.Writer))))
			put(run.First)
			put(uint64(run.Lines))
		}
		body = binary.AppendVarint(body, b.Min-previousMin)
		previousMin = b.Min
		put(uint64(b.Max - b.Min))
		put(uint64(b.Bytes))
		put(uint64(b.timesBytes))
		put(uint64(b.shapesBytes))
		put(uint64(len(b.columns)))
		for i := range b.columns {
			body = b.columns[i].append(body, &names)
		}
	}
	put(uint64(len(s.lexiconSections)))
	for _, path := range slices.Sorted(maps.Keys(s.lexiconSections)) {
		put(names.id(path))
		put(uint64(s.lexiconSections[path].bytes))
	}
	put(uint64(s.droppedBits))
	put(uint64(len(s.pages)))
	previousHash := uint32(0)
	for _, p := range s.pages {
		put(uint64(p.firstHash - previousHash))
		put(uint64(p.bytes))
		previousHash = p.firstHash
	}
	put(boolToBit(s.withPrefixes))
	head := binary.AppendUvarint(nil, uint64(len(names.list)))
	for _, name := range names.list {
		head = wire.AppendString(head, name)
	}
	head = append(head, body...)
	return binary.LittleEndian.AppendUint32(append(dst, e.compress(head)...), uint32(len(head)))
}

// append appends a column's footer entry, which starts with the column's name, flags, size and
// letters. For a full column, the number of lines with each value follows. For any other column,
// the number of cells follows.
func (c *Column) append(dst []byte, names *nameTable) []byte {
	flags := boolToBit(c.usesTemplates)<<3 | uint64(c.form)<<1 | boolToBit(c.full)
	dst = binary.AppendUvarint(dst, names.id(c.path)<<4|flags)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(c.bytes)), uint64(c.letters))
	if !c.full {
		return binary.AppendUvarint(dst, uint64(c.cells))
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.counts)))
	for _, count := range c.counts {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, names.id(count.text)), uint64(count.lines))
	}
	return dst
}

func boolToBit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

// footer decodes the uncompressed output of appendFooter.
func (r *reader) footer() *Split {
	names := make([]string, r.Count(1))
	for i := range names {
		names[i] = r.Text()
	}
	name := func(id uint64) string {
		if id >= uint64(len(names)) {
			r.Failf("name %d is out of range (%d names)", id, len(names))
			return ""
		}
		return names[id]
	}
	s := &Split{Blocks: make([]Block, r.Count(1))}
	previousMin := int64(0)
	for i := range s.Blocks {
		b := &s.Blocks[i]
		b.Runs = make([]Run, r.Count(1))
		for k := range b.Runs {
			writer := name(r.Uvarint())
			if len(writer) != 8 {
				r.Failf("invalid writer ID of %d bytes", len(writer))
				return s
			}
			b.Runs[k] = Run{
				Writer: binary.LittleEndian.Uint64([]byte(writer)),
				First:  r.Uvarint(),
				Lines:  r.upTo(BlockRows),
			}
			b.Lines += b.Runs[k].Lines
		}
		if b.Lines > BlockRows {
			r.Failf("a block has too many lines (%d)", b.Lines)
		}
		previousMin += r.Varint()
		b.Min, b.Max = previousMin, previousMin+int64(r.Uvarint())
		b.Bytes = int64(r.Uvarint())
		b.timesBytes = r.upTo(math.MaxInt32)
		b.shapesBytes = r.upTo(math.MaxInt32)
		b.columns = make([]Column, r.upTo(maxColumnsPerBlock+1))
		for k := range b.columns {
			b.columns[k] = r.columnEntry(b.Lines, name)
		}
		b.addLevelColumn()
	}
	s.lexiconSections = map[string]section{}
	offset := int64(len(magic))
	for range r.Count(1) {
		path, bytes := name(r.Uvarint()), r.upTo(math.MaxInt32)
		s.lexiconSections[path] = section{offset, bytes}
		offset += int64(bytes)
	}
	for i := range s.Blocks {
		s.Blocks[i].offset = offset
		offset += s.Blocks[i].size()
	}
	s.indexOffset = offset
	s.droppedBits = r.upTo(32)
	s.pages = make([]page, r.Count(1))
	firstHash := uint32(0)
	for i := range s.pages {
		firstHash += uint32(r.Uvarint())
		s.pages[i] = page{firstHash: firstHash, bytes: r.upTo(math.MaxInt32)}
	}
	s.withPrefixes = r.Len() > 0 && r.Uvarint() == 1 // older files end before this flag
	return s
}

// columnEntry decodes the output of Column.append, for a block with the given number of lines.
// lookUpName returns the entry with a given number from the footer's list of names.
func (r *reader) columnEntry(lines int, lookUpName func(uint64) string) Column {
	// Bit 0 of the header is set for a full column, bits 1 and 2 are the form, bit 3 is set if the
	// column uses templates, and the higher bits are the number of the field's name.
	header := r.Uvarint()
	c := Column{
		field:         field{lookUpName(header >> 4), form(header >> 1 & 3)},
		full:          header&1 == 1,
		usesTemplates: header>>3&1 == 1,
		cells:         lines,
		bytes:         r.upTo(math.MaxInt32),
		letters:       uint32(r.Uvarint()),
	}
	if !c.full {
		c.cells = r.upTo(BlockRows * maxCellsPerLine)
		return c
	}
	c.counts = make([]valueCount, r.upTo(maxCountedValues))
	for i := range c.counts {
		c.counts[i] = valueCount{lookUpName(r.Uvarint()), r.upTo(lines)}
	}
	return c
}

// OpenFile opens a split by reading its footer, unless the footer is cached. The parameter size is
// the length of the file, and footer is the footer size that [Write] returned.
func OpenFile(ctx context.Context, source Source, size, footer int64) (*File, error) {
	key := cacheKey{sourceID: source.ID, block: footerKey}
	s, _ := source.Shared.get(key).(*Split)
	if s == nil {
		tail, err := source.get(ctx, size-footer, footer)
		if err != nil {
			return nil, err
		}
		if s, err = Read(tail); err != nil {
			return nil, err
		}
		source.Shared.add(key, s, 16*len(tail)) // an estimate of the decoded size
	}
	return &File{s, source}, nil
}

// lexiconCacheBytes is the size of the lexicon cache of a file that is opened with OpenBytes.
const lexiconCacheBytes = 8 << 20

// OpenBytes opens a split that is completely in memory. It fails if the footer is damaged.
func OpenBytes(data []byte) (*File, error) {
	s, err := Read(data)
	source := Source{Get: getFrom(data), Gap: int64(len(data)), Shared: NewCache(lexiconCacheBytes)}
	return &File{s, source}, err
}

// Verify checks all checksums of a complete split file.
func Verify(data []byte) error {
	s, err := Read(data)
	if err != nil {
		return err
	}
	offset := int64(len(magic))
	checkChunk := func(bytes int) {
		if err != nil {
			return
		}
		if end := offset + int64(bytes); end > int64(len(data)) {
			err = fmt.Errorf("%w: the file is truncated at byte %d", ErrDamaged, len(data))
		} else if _, err = verifyChecksum(data[offset:end]); err != nil {
			err = fmt.Errorf("byte %d: %w", offset, err)
		}
		offset += int64(bytes)
	}
	for _, path := range slices.Sorted(maps.Keys(s.lexiconSections)) {
		checkChunk(s.lexiconSections[path].bytes)
	}
	for _, b := range s.Blocks {
		checkChunk(b.timesBytes)
		checkChunk(b.shapesBytes)
		for _, c := range b.columns {
			if !c.derived {
				checkChunk(c.bytes)
			}
		}
	}
	for _, p := range s.pages {
		checkChunk(p.bytes)
	}
	return err
}
