package split

import (
	"context"
	"errors"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"dongne/full/logs/query"
)

// Source provides the bytes of a split.
type Source struct {
	// Get returns a part of the file.
	Get func(ctx context.Context, offset, length int64) ([]byte, error)
	// Gap is the maximum number of unneeded bytes between two parts that are read with one Get.
	Gap int64
	// Name identifies the file in error messages.
	Name string
	// ID identifies the file in the caches, and must be unique.
	ID     uint64
	Cache  *Cache // caches the decoded parts of blocks
	Shared *Cache // caches the footer, lexicons and index pages, which all blocks share
	// IgnoreIndex makes searches read the lines instead of the index and the filters of words.
	IgnoreIndex bool
}

// getFrom returns a Get for a file that is in memory.
func getFrom(data []byte) func(context.Context, int64, int64) ([]byte, error) {
	return func(_ context.Context, offset, length int64) ([]byte, error) {
		return data[offset : offset+length], nil
	}
}

// Cost counts the reads that a query makes from storage. It is safe for concurrent use.
type Cost struct {
	Gets, Bytes  atomic.Int64
	decodedBytes atomic.Int64 // the size of the parts of blocks that it has used, cached or not
}

type costKey struct{}

// WithCost returns a context that adds the reads made with it to c.
func WithCost(ctx context.Context, c *Cost) context.Context {
	return context.WithValue(ctx, costKey{}, c)
}

// costOf returns the Cost of a context, or a new one if it has none.
func costOf(ctx context.Context) *Cost {
	if c, ok := ctx.Value(costKey{}).(*Cost); ok {
		return c
	}
	return new(Cost)
}

func (s *Source) get(ctx context.Context, offset, length int64) ([]byte, error) {
	data, err := s.Get(ctx, offset, length)
	cost := costOf(ctx)
	cost.Gets.Add(1)
	cost.Bytes.Add(int64(len(data)))
	return data, err
}

// A Set is a list of blocks that are searched together.
type Set interface {
	// View returns block i, for i from 0 to Len()-1.
	View(i int) *BlockView
	Len() int
	// postings returns the blocks that may contain the word with the given hash.
	postings(ctx context.Context, hash uint32) ([]posting, error)
	// indexesPrefixes reports whether the index also contains word prefixes (query.Prefixes).
	indexesPrefixes() bool
}

// File is a stored split that is open for searching.
type File struct {
	*Split
	Source
}

// Len implements Set.
func (f *File) Len() int { return len(f.Blocks) }

// View implements Set.
func (f *File) View(i int) *BlockView {
	b := &f.Blocks[i]
	return &BlockView{Block: b, source: &f.Source, offset: b.offset, number: i, loadLexicon: f.lexicon}
}

// lexicon returns a field's lexicon from the cache or the file, or nil if the field has none.
func (f *File) lexicon(ctx context.Context, path string) (*lexicon, error) {
	section, ok := f.Split.lexiconSections[path]
	if !ok {
		return nil, nil
	}
	key := cacheKey{sourceID: f.ID, block: lexiconKey, part: int(section.offset)}
	l, _ := f.Shared.get(key).(*lexicon)
	if l != nil {
		return l, nil
	}
	data, err := f.get(ctx, section.offset, int64(section.bytes))
	if err == nil {
		data, err = verifyChecksum(data)
	}
	if err != nil {
		return nil, err
	}
	r := newReader(data)
	if f.isV1 {
		l = r.oldLexicon()
	} else {
		l = r.lexicon()
	}
	if r.Err() != nil {
		return nil, r.damageError()
	}
	f.Shared.add(key, l, len(l.texts.data)+12*l.texts.len()) // an estimate of the size
	return l, nil
}

func (f *File) indexesPrefixes() bool { return f.withPrefixes }

func (f *File) postings(ctx context.Context, hash uint32) ([]posting, error) {
	hash >>= f.droppedBits
	i, offset := findPage(f.pages, hash)
	if i < 0 {
		return nil, nil
	}
	key := cacheKey{sourceID: f.ID, block: indexPageKey, part: i}
	data, _ := f.Shared.get(key).([]byte)
	if data == nil {
		var err error
		if data, err = f.get(ctx, f.indexOffset+offset, int64(f.pages[i].bytes)); err != nil {
			return nil, err
		}
		f.Shared.add(key, data, len(data))
	}
	return lookup(data, f.pages[i].firstHash, hash, len(f.Blocks))
}

// Memory is a Set of unpublished blocks.
type Memory struct {
	Blocks []*Sealed
	Open   []*Open // uncompressed blocks, which follow Blocks and have no index
	Cache  *Cache
}

// Len implements Set.
func (m *Memory) Len() int { return len(m.Blocks) + len(m.Open) }

// View implements Set.
func (m *Memory) View(i int) *BlockView {
	if i >= len(m.Blocks) {
		return m.Open[i-len(m.Blocks)].view()
	}
	b := m.Blocks[i]
	loadLexicon := func(_ context.Context, path string) (*lexicon, error) { return b.lexicons[path], nil }
	return &BlockView{
		Block:       &b.Block,
		source:      &Source{Get: getFrom(b.data), ID: b.ID, Cache: m.Cache},
		loadLexicon: loadLexicon,
	}
}

func (m *Memory) indexesPrefixes() bool { return true }

func (m *Memory) postings(_ context.Context, hash uint32) (found []posting, err error) {
	for i, b := range m.Blocks {
		j, _ := slices.BinarySearch(b.wordEntries, uint64(hash)<<8)
		if j < len(b.wordEntries) && uint32(b.wordEntries[j]>>8) == hash {
			found = append(found, posting{i, uint8(b.wordEntries[j])})
		}
	}
	for i := range m.Open {
		found = append(found, posting{len(m.Blocks) + i, allGranules})
	}
	return found, nil
}

// allGranules is the bit mask of all granules of a block.
const allGranules = 1<<(BlockRows/GranuleRows) - 1

// runReads runs reads concurrently if the storage is remote, and sequentially otherwise.
func (s *Source) runReads(reads ...func() error) error {
	errs := make([]error, len(reads))
	if s.Gap < networkGap {
		for i, read := range reads {
			errs[i] = read()
		}
		return errors.Join(errs...)
	}
	var group sync.WaitGroup
	for i, read := range reads {
		group.Go(func() { errs[i] = read() })
	}
	group.Wait()
	return errors.Join(errs...)
}

// networkGap is the smallest Source.Gap that indicates remote storage.
const networkGap = 64 << 10

// prefetchPages loads the index pages of the given word hashes into the cache.
func (f *File) prefetchPages(ctx context.Context, words []uint32) error {
	var reads []func() error
	for _, hash := range words {
		reads = append(reads, func() error { _, err := f.postings(ctx, hash); return err })
	}
	return f.runReads(reads...)
}

// Candidates uses the index to find the granules that may contain matches. It returns a bit mask
// for each block of the set.
func Candidates(ctx context.Context, s Set, node *query.Node) ([]uint8, error) {
	f, isFile := s.(*File)
	if isFile && f.IgnoreIndex {
		return slices.Repeat([]uint8{allGranules}, s.Len()), nil
	}
	if isFile && f.Gap >= networkGap {
		if err := f.prefetchPages(ctx, appendWordHashes(node, f.withPrefixes, nil)); err != nil {
			return nil, err
		}
	}
	return candidateGranules(ctx, s, node)
}

// appendWordHashes appends the distinct hashes that a search for node looks up in the index.
func appendWordHashes(node *query.Node, withPrefixes bool, words []uint32) []uint32 {
	for _, hash := range slices.Concat(indexedWords(node, withPrefixes)...) {
		if !slices.Contains(words, hash) {
			words = append(words, hash)
		}
	}
	if node.Op != query.Not {
		for _, child := range node.Children {
			words = appendWordHashes(child, withPrefixes, words)
		}
	}
	return words
}

// candidateGranules is the recursive part of Candidates. For a negation, it returns all granules,
// because the index shows only that a granule contains a word, and not that every line does.
func candidateGranules(ctx context.Context, s Set, node *query.Node) ([]uint8, error) {
	if words := indexedWords(node, s.indexesPrefixes()); words != nil {
		granules := make([]uint8, s.Len())
		if f, ok := s.(*File); ok {
			f.addUnindexed(node.Leaf, granules)
		}
		return granules, wordCandidates(ctx, s, words, granules)
	}
	granules := slices.Repeat([]uint8{allGranules}, s.Len())
	if node.Op == query.Not {
		return granules, nil
	}
	if node.Op == query.Or {
		clear(granules)
	}
	for _, child := range node.Children {
		childGranules, err := candidateGranules(ctx, s, child)
		if err != nil {
			return nil, err
		}
		for i := range granules {
			if node.Op == query.Or {
				granules[i] |= childGranules[i]
			} else {
				granules[i] &= childGranules[i]
			}
		}
	}
	return granules, nil
}

// indexedWords returns the word hashes to look up for a term (see query.Leaf.Words). It returns nil
// if the index cannot narrow the search for the node.
func indexedWords(node *query.Node, withPrefixes bool) [][]uint32 {
	if node.Op != query.Term || isTime(node.Leaf.Path) {
		return nil
	}
	return node.Leaf.Words(withPrefixes)
}

// wordCandidates looks up alternatives, each of which is a list of word hashes. It finds the
// granules that have all words of at least one alternative, and sets their bits in the last
// argument, which has one mask for each block.
func wordCandidates(ctx context.Context, s Set, alternatives [][]uint32, granules []uint8) error {
	for _, words := range alternatives {
		var common []posting
		for i, hash := range words {
			found, err := s.postings(ctx, hash)
			if err != nil {
				return err
			}
			if i == 0 {
				common = found
			} else {
				common = intersect(common, found)
			}
			if len(common) == 0 {
				break
			}
		}
		for _, p := range common {
			granules[p.block] |= p.granules
		}
	}
	return nil
}

// intersect returns the granules that are in both a and b, which must be sorted by block. It reuses
// the memory of a.
func intersect(a, b []posting) []posting {
	out := a[:0]
	for _, p := range a {
		for len(b) > 0 && b[0].block < p.block {
			b = b[1:]
		}
		if len(b) > 0 && b[0].block == p.block && p.granules&b[0].granules != 0 {
			out = append(out, posting{p.block, p.granules & b[0].granules})
		}
	}
	return out
}

// lineSet is a bit set of a block's lines.
type lineSet [BlockRows / 64]uint64

func (l *lineSet) add(i int)      { l[i/64] |= 1 << (i % 64) }
func (l *lineSet) has(i int) bool { return l[i/64]>>(i%64)&1 == 1 }

// count returns the number of lines in the set.
func (l *lineSet) count() (n int) {
	for _, word := range l {
		n += bits.OnesCount64(word)
	}
	return n
}

// each calls visit with each line in ascending order.
func (l *lineSet) each(visit func(i int)) {
	for w, word := range l {
		for ; word != 0; word &= word - 1 {
			visit(64*w + bits.TrailingZeros64(word))
		}
	}
}
