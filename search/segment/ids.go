package segment

import "math/bits"

// idIndex finds versions by the sums of their documents' IDs.
type idIndex struct {
	hashes []uint32 // by version
	table  []uint32 // of versions, + 1; 0: free. Open addressing; a power of two, at most half full
}

// hashID is FNV-1a.
func hashID(id string) uint32 {
	sum := uint32(2166136261)
	for i := range len(id) {
		sum = (sum ^ uint32(id[i])) * 16777619
	}
	return sum
}

// newIDIndex lists versions by their sums. Of one document the newest, which has the lowest number, is found first.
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

// Find returns the newest version of a document.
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
