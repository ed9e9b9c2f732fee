package room

import (
	"iter"
	"slices"
	"sort"
)

// maxBlockIDs is the size at which a block of sortedIDs is split.
const maxBlockIDs = 1024

// sortedIDs holds distinct IDs in ascending order. Shards are replayed one after another, so IDs
// arrive out of order. They are stored in blocks so that an insertion moves only one block's IDs.
type sortedIDs struct {
	blocks [][]ID // no block is empty
}

// find returns the position at which id would be inserted, as a block number and an index within
// that block. The position is after any equal ID. s must not be empty.
func (s *sortedIDs) find(id ID) (block, i int) {
	block = sort.Search(len(s.blocks)-1, func(b int) bool { return s.blocks[b+1][0] > id })
	ids := s.blocks[block]
	return block, sort.Search(len(ids), func(i int) bool { return ids[i] > id })
}

func (s *sortedIDs) add(id ID) {
	if len(s.blocks) == 0 {
		s.blocks = [][]ID{{id}}
		return
	}
	block, i := s.find(id)
	ids := slices.Insert(s.blocks[block], i, id)
	s.blocks[block] = ids
	if len(ids) == maxBlockIDs {
		const half = maxBlockIDs / 2
		s.blocks = slices.Replace(s.blocks, block, block+1, ids[:half], slices.Clone(ids[half:]))
	}
}

// after returns the IDs that are greater than id, in ascending order.
func (s *sortedIDs) after(id ID) iter.Seq[ID] {
	return func(yield func(ID) bool) {
		if len(s.blocks) == 0 {
			return
		}
		block, start := s.find(id)
		for _, ids := range s.blocks[block:] {
			for _, next := range ids[start:] {
				if !yield(next) {
					return
				}
			}
			start = 0
		}
	}
}
