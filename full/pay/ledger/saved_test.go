package ledger

import (
	"io"
	"iter"
	"slices"

	"dongne/full/internal/history"
)

// savedState is a checkpoint in memory.
type savedState struct {
	shard, shards int
	files         []history.File
	live          []byte
}

// save moves the history of s to files in memory, as a service does, and returns the checkpoint.
func save(s *State) savedState {
	for merge := s.store.PlanMerge(); merge != nil; merge = s.store.PlanMerge() {
		mustSucceed(merge.Write(memoryDisk{}))
		merge.Commit()
	}
	flush := s.store.Freeze()
	disk := memoryDisk{}
	for _, f := range flush.Files() {
		disk[f.Name()] = f.Content
	}
	mustSucceed(flush.Write(disk))
	files := flush.Files()
	flush.Commit()
	return savedState{s.shard, s.shards, files, s.Capture()()}
}

// load returns a new state with the content of the checkpoint.
func (c savedState) load() *State {
	s, err := Load(c.shard, c.shards, history.Load(0, c.files), c.live)
	mustSucceed(err)
	return s
}

func mustSucceed(err error) {
	if err != nil {
		panic(err)
	}
}

// memoryDisk is a fake disk for history files. It maps each file name to the content that the file
// had before the current save. Its Write method returns the new content as a copy, and leaves the
// map unchanged.
type memoryDisk map[string][]byte

func (d memoryDisk) Write(name string, fill func(io.WriterAt) (int, error)) ([]byte, error) {
	file := memoryFile(slices.Clone(d[name]))
	size, err := fill(&file)
	return file[:size], err
}

type memoryFile []byte

func (f *memoryFile) WriteAt(data []byte, offset int64) (int, error) {
	missing := max(0, int(offset)+len(data)-len(*f))
	*f = append(*f, make([]byte, missing)...)
	return copy((*f)[offset:], data), nil
}

// allPayments returns the open and closed payments in the order of their records.
func allPayments(s *State) iter.Seq2[uint32, *payment] {
	return func(yield func(uint32, *payment) bool) {
		for rec := range s.nextRecord() {
			if p := s.findPayment(rec); p != nil && !yield(rec, p) {
				return
			}
		}
	}
}

// outcomeOf returns the outcome of a record.
func outcomeOf(s *State, rec uint32) outcome {
	r := s.record(rec)
	return s.outcome(&r)
}

// The remaining functions corrupt a state in ways that the ledger's own methods cannot.

// editPayment changes an open or closed payment.
func editPayment(s *State, rec uint32, edit func(p *payment)) {
	p := s.findPayment(rec)
	edit(p)
	s.payments[rec] = p
	s.savePayment(rec, p)
}

// editKeys changes the entries of all idempotency keys.
func editKeys(s *State, edit func(e *keyEntry)) {
	edited := map[history.Key]keyEntry{}
	for key, value := range s.keys.All() {
		entry := decodeKeyEntry(value)
		edit(&entry)
		edited[key] = entry
	}
	for key, entry := range edited {
		value := entry.encode()
		s.keys.Put(key, value[:])
	}
}

// editRecord changes a record in a copy of the table.
func editRecord(s *State, rec uint32, edit func(r *record)) {
	r := s.record(rec)
	edit(&r)
	row := r.encode()
	s.records = copyTable(s.records)
	copy(s.records.Row(int(rec)), row[:])
}

// editPosting changes a posting in a copy of the table.
func editPosting(s *State, n uint32, edit func(p *posting)) {
	p := s.posting(n)
	edit(&p)
	row := p.encode()
	s.postings = copyTable(s.postings)
	copy(s.postings.Row(int(n)), row[:])
}

// copyTable returns an unsaved copy of a table. Unlike saved rows, its rows can be changed or
// truncated.
func copyTable(table *history.Table) *history.Table {
	clone := history.New().Table("copy", len(table.Row(0)))
	for n := range table.Len() {
		clone.Append(table.Row(n))
	}
	return clone
}

// emptyIndex returns an index that belongs to no state.
func emptyIndex(valueBytes int) *history.Index { return history.New().Index("empty", valueBytes) }

// indexWithout returns a copy of an index that lacks one key.
func indexWithout(index *history.Index, valueBytes int, removed history.Key) *history.Index {
	clone := emptyIndex(valueBytes)
	for key, value := range index.All() {
		if key != removed {
			clone.Put(key, value)
		}
	}
	return clone
}
