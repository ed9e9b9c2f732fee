package split

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"dongne/full/internal/wire"
)

// A split's index maps the hash of each word to the blocks and granules that contain it. It can
// have false positives, because two words may have the same hash, so a search always checks the
// lines.
//
// The index is sorted by hash and divided into pages. A page is a bit stream. For each hash, it has
// the difference from the previous hash, the number of blocks, and each block with its granules.
// The package comment describes the codes.

// pageEntries is the target number of postings on a page. A page can have more, because the
// postings of one hash are never divided between pages.
const pageEntries = 1024

// page describes an index page. Pages are stored consecutively.
type page struct {
	firstHash uint32
	bytes     int // its size, including the checksum
}

// posting records that some granules of a block may contain a word.
type posting struct {
	block    int
	granules uint8
}

// spareBits is the number of bits that a stored hash has in addition to the bits that are needed to
// number all words. A lookup of an absent word has a false positive with a probability of about
// 1/(1<<spareBits).
const spareBits = 3

// appendIndex appends the index pages of a split. blocks has each block's Sealed.wordEntries.
// appendIndex also returns the number of low bits that it dropped from the hashes.
func appendIndex(dst []byte, blocks [][]uint64) (out []byte, pages []page, droppedBits int) {
	total := 0
	for _, wordEntries := range blocks {
		total += len(wordEntries)
	}
	droppedBits = max(0, 32-spareBits-bits.Len(uint(total)))
	entries := make([]uint64, 0, total) // hash << 32 | block << 8 | granules
	for i, wordEntries := range blocks {
		first := len(entries)
		for _, wordEntry := range wordEntries {
			hash, granules := wordEntry>>8>>droppedBits, wordEntry&0xff
			entry := hash<<32 | uint64(i)<<8 | granules
			if last := len(entries) - 1; last >= first && entries[last]>>8 == entry>>8 {
				entries[last] |= entry // two words have the same shortened hash, so merge their granules
				continue
			}
			entries = append(entries, entry)
		}
	}
	radixSort(entries, 32)
	// Divide the entries into pages, and keep all entries of a hash on the same page.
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

// radixSort sorts entries stably by the 33 bits that start at lowestBit. It makes three passes of
// 11 bits.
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
	copy(entries, from) // after an odd number of passes, the result is in the temporary slice
}

// riceParameter returns a good Rice parameter for n numbers that add up to at most sum.
func riceParameter(sum uint64, n int) int { return max(0, bits.Len64(sum/uint64(n))-1) }

// appendPage encodes one page. Each entry is hash<<32 | block<<8 | granules, and blocks is the
// number of blocks in the split.
func appendPage(dst []byte, entries []uint64, blocks int) []byte {
	hashes := 1
	for i := range entries[1:] {
		if entries[i+1]>>32 != entries[i]>>32 {
			hashes++
		}
	}
	k := riceParameter(entries[len(entries)-1]>>32-entries[0]>>32, hashes)
	dst = append(binary.AppendUvarint(dst, uint64(hashes)), byte(k))
	w := bitWriter{dst: dst}
	previousHash := entries[0] >> 32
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
				previousBlock := entries[i-1] >> 8 & 0xffffff
				w.rice(block-previousBlock-1, blockK)
			}
			w.granules(uint8(e))
		}
		entries = entries[n:]
	}
	return w.close()
}

// granules writes the set of granules that contain a word. If there is only one, it writes a 0 bit
// and the granule's number in 3 bits. Otherwise it writes the code for "all granules". An exact
// mask would make searches faster, but not by enough to justify its space.
func (w *bitWriter) granules(granules uint8) {
	if bits.OnesCount8(granules) == 1 {
		w.write(uint64(bits.TrailingZeros8(granules))<<1, 4)
	} else {
		w.write(1, 2)
	}
}

// granules reads a set of granules as a bit mask. The package comment lists the three codes.
func (r *bitReader) granules() uint8 {
	switch {
	case r.read(1) == 0:
		return 1 << r.read(3)
	case r.read(1) == 0:
		return math.MaxUint8
	}
	return uint8(r.read(8))
}

// findPage returns the number of the only page that can contain a hash, and that page's byte offset
// from the first page. The number is -1 if the hash precedes all pages.
func findPage(pages []page, hash uint32) (i int, offset int64) {
	i, found := slices.BinarySearchFunc(pages, hash, func(p page, hash uint32) int {
		return cmp.Compare(p.firstHash, hash)
	})
	if !found {
		i--
	}
	for k := range max(0, i) {
		offset += int64(pages[k].bytes)
	}
	return i, offset
}

// walkPage calls visit with each hash of a page and its postings, until visit returns false. The
// postings are valid only during the call.
func walkPage(
	data []byte, firstHash uint32, blocks int, visit func(hash uint32, postings []posting) bool,
) error {
	data, err := verifyChecksum(data)
	if err != nil {
		return err
	}
	r := newReader(data)
	hashes, k := r.upTo(math.MaxUint32), int(r.Byte())
	b := bitReader{data: r.Next(r.Len())}
	hash := uint64(firstHash)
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

// lookup returns the postings of a hash from an encoded page. blocks is the number of blocks in the
// split.
func lookup(data []byte, firstHash, hash uint32, blocks int) (found []posting, err error) {
	err = walkPage(data, firstHash, blocks, func(h uint32, postings []posting) bool {
		if h == hash {
			found = slices.Clone(postings)
		}
		return h < hash
	})
	return found, err
}
