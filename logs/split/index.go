package split

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"dongne/internal/wire"
)

// The index of a split says for each word's hash in which granules of which blocks it is. What it says is a hint that can be wrong in
// one way: two words may have one hash. Whoever looks for a word reads the lines.
//
// It is cut into pages, sorted by hash. A page is a stream of bits, lowest first: for each hash the difference to the one before
// (Rice code), how many blocks have the word less one (Rice, k 0), each block (the first as it is, then differences less one as Rice
// code), and after each block its granules: 0 and a number of 3 bits for one; 1 0 for all; 1 1 and 8 bits for some.

// pageEntries is from how many blocks of words on a page ends.
const pageEntries = 1024

// page is where a page of the index stands; the next one begins where it ends.
type page struct {
	first uint32 // hash
	bytes int    // with the sum
}

// posting says that a block may have a word.
type posting struct {
	block    int
	granules uint8
}

// spareBits is how many more bits a hash has than it takes to count the words: a word that is nowhere is looked for in one of 1<<spareBits cases.
const spareBits = 3

// appendIndex writes the pages of an index over blocks of sorted tokens. cut is how many of the lowest bits hashes have lost.
func appendIndex(dst []byte, blocks [][]uint64) (out []byte, pages []page, droppedBits int) {
	total := 0
	for _, tokens := range blocks {
		total += len(tokens)
	}
	droppedBits = max(0, 32-spareBits-bits.Len(uint(total)))
	entries := make([]uint64, 0, total) // hash << 32 | block << 8 | granules
	for i, tokens := range blocks {
		first := len(entries)
		for _, token := range tokens {
			entry := token>>8>>droppedBits<<32 | uint64(i)<<8 | token&0xff
			if last := len(entries) - 1; last >= first && entries[last]>>8 == entry>>8 {
				entries[last] |= entry // two words with one hash
				continue
			}
			entries = append(entries, entry)
		}
	}
	radixSort(entries, 32)
	for len(entries) > 0 {
		n := min(pageEntries, len(entries))
		for n < len(entries) && entries[n]>>32 == entries[n-1]>>32 {
			n++
		}
		start := len(dst)
		dst = wire.AppendChecksum(appendPage(dst, entries[:n], len(blocks)), start)
		pages = append(pages, page{uint32(entries[0] >> 32), len(dst) - start})
		entries = entries[n:]
	}
	return dst, pages, droppedBits
}

// radixSort sorts by 33 bits from the lowest one given on; what is equal there stays in order. It is a radix sort with digits of 11 bits.
func radixSort(entries []uint64, lowestBit int) {
	const digitBits = 11
	from, to := entries, make([]uint64, len(entries))
	for shift := lowestBit; shift < lowestBit+3*digitBits; shift += digitBits {
		var starts [1 << digitBits]int
		for _, e := range from {
			starts[e>>shift&(1<<digitBits-1)]++
		}
		offset := 0
		for i, n := range starts {
			starts[i] = offset
			offset += n
		}
		for _, e := range from {
			d := e >> shift & (1<<digitBits - 1)
			to[starts[d]] = e
			starts[d]++
		}
		from, to = to, from
	}
	copy(entries, from) // an odd number of passes
}

// riceParameter returns the k that suits n numbers up to most in all.
func riceParameter(sum uint64, n int) int { return max(0, bits.Len64(sum/uint64(n))-1) }

func appendPage(dst []byte, entries []uint64, blocks int) []byte {
	hashes := 1
	for i := range entries[1:] {
		if entries[i+1]>>32 != entries[i]>>32 {
			hashes++
		}
	}
	k := riceParameter(entries[len(entries)-1]>>32-entries[0]>>32, hashes)
	dst = append(binary.AppendUvarint(dst, uint64(hashes)), byte(k))
	w, previousHash := bitWriter{dst: dst}, entries[0]>>32
	for len(entries) > 0 {
		hash, n := entries[0]>>32, 1
		for n < len(entries) && entries[n]>>32 == hash {
			n++
		}
		w.rice(hash-previousHash, k)
		previousHash = hash
		w.gamma(uint64(n))
		blockK := riceParameter(uint64(blocks), n)
		for i, e := range entries[:n] {
			block := e >> 8 & 0xffffff
			if i == 0 {
				w.write(block, bits.Len(uint(blocks-1)))
			} else {
				w.rice(block-entries[i-1]>>8&0xffffff-1, blockK)
			}
			w.granules(uint8(e))
		}
		entries = entries[n:]
	}
	return w.close()
}

// granules writes the one granule that a word is in, or else that it may be in all of the block: some would take more room than they spare time.
func (w *bitWriter) granules(granules uint8) {
	if bits.OnesCount8(granules) == 1 {
		w.write(uint64(bits.TrailingZeros8(granules))<<1, 4)
	} else {
		w.write(1, 2)
	}
}

func (r *bitReader) granules() uint8 {
	switch {
	case r.read(1) == 0:
		return 1 << r.read(3)
	case r.read(1) == 0:
		return math.MaxUint8
	}
	return uint8(r.read(8))
}

// findPage returns the page that a hash is in if it is in any, and where it begins behind the first; -1: none.
func findPage(pages []page, hash uint32) (i int, offset int64) {
	i, found := slices.BinarySearchFunc(pages, hash, func(p page, hash uint32) int { return cmp.Compare(p.first, hash) })
	if !found {
		i--
	}
	for k := range max(0, i) {
		offset += int64(pages[k].bytes)
	}
	return i, offset
}

// walkPage calls do with every word of a page, until it returns false. The postings are valid during the call.
func walkPage(data []byte, first uint32, blocks int, visit func(hash uint32, postings []posting) bool) error {
	data, err := verifyChecksum(data)
	if err != nil {
		return err
	}
	r := newReader(data)
	hashes, k := r.upTo(math.MaxUint32), int(r.Byte())
	b := bitReader{data: r.Next(r.Len())}
	hash := uint64(first)
	var postings []posting
	for i := 0; i < hashes && r.Err() == nil; i++ {
		hash += b.rice(k)
		n := b.gamma()
		if n > uint64(blocks) || hash > math.MaxUint32 {
			r.Failf("invalid index entry: a word is in %d of %d blocks", n, blocks)
			break
		}
		postings = postings[:0]
		blockK := riceParameter(uint64(blocks), int(n))
		block := b.read(bits.Len(uint(blocks - 1)))
		for j := range n {
			if j > 0 {
				block += b.rice(blockK) + 1
			}
			if block >= uint64(blocks) {
				r.Failf("invalid index entry: block %d is out of range (%d blocks)", block, blocks)
				break
			}
			postings = append(postings, posting{int(block), b.granules()})
		}
		if r.Err() == nil && !visit(uint32(hash), postings) {
			break
		}
	}
	return r.damageError()
}

// lookup returns the blocks that may have a word, from its page.
func lookup(data []byte, first, hash uint32, blocks int) (found []posting, err error) {
	err = walkPage(data, first, blocks, func(h uint32, postings []posting) bool {
		if h == hash {
			found = slices.Clone(postings)
		}
		return h < hash
	})
	return found, err
}
