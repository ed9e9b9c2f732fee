package segment

import "math/bits"

// An idIndex finds versions by the hash of their listing's ID.
type idIndex struct {
	hashes []uint32 // indexed by version number
	// table is a hash table of version numbers plus 1, in which 0 marks a free slot. It uses open
	// addressing, its size is a power of two, and it is at most half full.
	table []uint32
}

// hashID returns the 32-bit FNV-1a hash of id.
func hashID(id string) uint32 {
	sum := uint32(2166136261)
	for i := range len(id) {
		sum = (sum ^ uint32(id[i])) * 16777619
	}
	return sum
}

// newIDIndex indexes versions by their ID hashes. A listing's newest version has the lowest number,
// so it is inserted first and found first.
func newIDIndex(hashes []uint32) idIndex {
	table := make([]uint32, 1<<bits.Len(uint(2*len(hashes))))
	for n, hash := range hashes {
		slot := int(hash) & (len(table) - 1)
		for table[slot] != 0 {
			slot = (slot + 1) & (len(table) - 1)
		}
		table[slot] = uint32(n + 1)
	}
	return idIndex{hashes, table}
}

// Find returns the number of the newest version of the listing with the given ID. It fails if a
// document cannot be read.
func (s *Segment) Find(id string) (n uint32, ok bool, err error) {
	hash, table := hashID(id), s.ids.table
	for slot := int(hash) & (len(table) - 1); table[slot] != 0; slot = (slot + 1) & (len(table) - 1) {
		n := table[slot] - 1
		if s.ids.hashes[n] != hash {
			continue
		}
		v, err := s.Version(n)
		if err != nil {
			return 0, false, err
		}
		if v.Document.ID == id {
			return n, true, nil
		}
	}
	return 0, false, nil
}
