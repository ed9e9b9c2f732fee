package history

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"math/bits"
	"slices"
	"testing"

	_ "dongne/full/internal/testsize" // fixes rapid's seed
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// testSalt is the salt of the stores that the tests load. Its value is arbitrary.
const testSalt = 7

// memoryDisk is a Disk in memory.
type memoryDisk struct {
	files map[string]*memoryFile
	err   error // if set, Write writes the data and then returns this error
}

type memoryFile struct{ data []byte }

func (f *memoryFile) WriteAt(b []byte, offset int64) (int, error) {
	missing := int(offset) + len(b) - len(f.data)
	f.data = append(f.data, make([]byte, max(0, missing))...)
	return copy(f.data[offset:], b), nil
}

func newDisk() *memoryDisk { return &memoryDisk{files: map[string]*memoryFile{}} }

func (d *memoryDisk) Write(name string, fill func(io.WriterAt) (int, error)) ([]byte, error) {
	if d.files[name] == nil {
		d.files[name] = &memoryFile{}
	}
	size, err := fill(d.files[name])
	return d.files[name].data[:size], errors.Join(err, d.err)
}

// parts is a store with one part of each type.
type parts struct {
	store *Store
	table *Table
	blobs *Blobs
	index *Index
}

// declare declares a table with rows of 3 bytes, a blob list, and an index with values of 2 bytes.
func declare(s *Store) parts {
	return parts{s, s.Table("rows", 3), s.Blobs("blobs"), s.Index("index", 2)}
}

func (p parts) flush(t testcheck.T, disk Disk) []File {
	f := p.store.Freeze()
	testcheck.NoError(t, f.Write(disk))
	f.Commit()
	return f.Files()
}

func (p parts) mergeAll(t testcheck.T, disk Disk) {
	for m := p.store.PlanMerge(); m != nil; m = p.store.PlanMerge() {
		testcheck.NoError(t, m.Write(disk))
		m.Commit()
	}
}

// model is a naive implementation of the table, blob list and index in parts.
type model struct {
	rows  []string
	blobs map[uint64]string
	index map[Key]string
}

func (m model) clone() model {
	return model{slices.Clone(m.rows), maps.Clone(m.blobs), maps.Clone(m.index)}
}

// scan returns the entries that Ascend (up) and Descend (down) must return for a key.
func (m model) scan(from Key) (up, down []string) {
	var items []uint64
	for key := range m.index {
		if key.Group == from.Group {
			items = append(items, key.Item)
		}
	}
	slices.Sort(items)
	for _, item := range items {
		line := fmt.Sprint(item, m.index[Key{from.Group, item}])
		if item >= from.Item {
			up = append(up, line)
		}
		if item <= from.Item {
			down = slices.Insert(down, 0, line)
		}
	}
	return up, down
}

// check compares the content of the store with the model, and also the scans that start at the
// given key.
func (m model) check(t *rapid.T, p parts, key Key) {
	got := model{blobs: map[uint64]string{}, index: map[Key]string{}}
	for i := range p.table.Len() {
		got.rows = append(got.rows, string(p.table.Row(i)))
	}
	for ref := range m.blobs {
		got.blobs[ref] = string(p.blobs.Get(ref))
	}
	for _, k := range append(slices.Collect(maps.Keys(m.index)), key) {
		value, found := p.index.Get(k)
		if found {
			got.index[k] = string(value)
		}
	}
	if diff := cmp.Diff(m, got, cmp.AllowUnexported(model{})); diff != "" {
		t.Fatalf("content (-want +got):\n%s", diff)
	}

	var up, down []string
	for item, value := range p.index.Ascend(key) {
		up = append(up, fmt.Sprint(item, string(value)))
	}
	for item, value := range p.index.Descend(key) {
		down = append(down, fmt.Sprint(item, string(value)))
	}
	wantUp, wantDown := m.scan(key)
	if !slices.Equal(up, wantUp) || !slices.Equal(down, wantDown) {
		t.Fatalf("Ascend and Descend from %v = %q and %q, want %q and %q", key, up, down, wantUp, wantDown)
	}
}

// TestModel runs random actions: writes, single steps of flushes and merges, failed flushes, and
// restarts. After each action, it compares the store with the model.
func TestModel(t *testing.T) {
	number := rapid.OneOf(rapid.Uint64Range(0, 6), rapid.Just[uint64](math.MaxUint64))
	keys := rapid.Custom(func(t *rapid.T) Key {
		return Key{number.Draw(t, "group"), number.Draw(t, "item")}
	})
	bytesOf := func(t *rapid.T, minLength, maxLength int) []byte {
		return rapid.SliceOfN(rapid.Byte(), minLength, maxLength).Draw(t, "bytes")
	}
	rapid.Check(t, func(t *rapid.T) {
		disk := newDisk()
		p := declare(Load(testSalt, nil))
		want := model{blobs: map[uint64]string{}, index: map[Key]string{}}
		// saved is the model at the last successful flush, and frozen is the model at the start of
		// the flush in progress.
		saved, frozen := want.clone(), want.clone()
		var savedFiles []File
		var flush *Flush
		var merge *Merge
		t.Repeat(map[string]func(*rapid.T){
			"write": func(t *rapid.T) {
				row, blob := bytesOf(t, 3, 3), bytesOf(t, 0, 200)
				p.table.Append(row)
				want.rows = append(want.rows, string(row))
				want.blobs[p.blobs.Append(blob)] = string(blob)
				for _, key := range rapid.SliceOfN(keys, 1, 8).Draw(t, "keys") {
					value := bytesOf(t, 2, 2)
					p.index.Put(key, value)
					want.index[key] = string(value)
				}
			},
			"undo": func(t *rapid.T) {
				rows, size := p.table.Len(), p.blobs.Size()
				p.table.Append([]byte("xyz"))
				p.blobs.Append([]byte("undone"))
				p.table.Truncate(rows)
				p.blobs.Truncate(size)
			},
			// The "flush" and "merge" actions each take two calls. The first call starts the work
			// and the second finishes it, so other actions can run in between.
			"flush": func(t *rapid.T) {
				if flush == nil {
					flush = p.store.Freeze()
					frozen = want.clone()
					return
				}
				disk.err = rapid.SampledFrom([]error{nil, nil, io.ErrShortWrite}).Draw(t, "error")
				err := flush.Write(disk)
				disk.err = nil
				if err == nil {
					flush.Commit()
					saved, savedFiles = frozen, flush.Files()
				}
				flush = nil
			},
			"merge": func(t *rapid.T) {
				if merge == nil {
					merge = p.store.PlanMerge()
					return
				}
				testcheck.NoError(t, merge.Write(disk))
				merge.Commit()
				merge = nil
			},
			"restart": func(t *rapid.T) {
				// Restart only one time in four, so that unsaved data can accumulate.
				if rapid.IntRange(0, 3).Draw(t, "chance") != 3 {
					return
				}
				for _, f := range savedFiles {
					f.Verify(testSalt)
				}
				p = declare(Load(testSalt, savedFiles))
				want = saved.clone()
				flush, merge = nil, nil
			},
			// rapid runs the action with the empty name after every other action.
			"": func(t *rapid.T) { want.check(t, p, keys.Draw(t, "key")) },
		})
	})
}

func TestIndexScalesToManyGroups(t *testing.T) {
	const flushes, groupsPerFlush = 50, 400
	disk := newDisk()
	p := declare(New())
	for i := range uint64(flushes * groupsPerFlush) {
		p.index.Put(Key{Group: i}, []byte{byte(i), byte(i >> 8)})
		if (i+1)%groupsPerFlush == 0 {
			p.flush(t, disk)
			p.mergeAll(t, disk)
		}
	}
	if unsaved := p.store.UnsavedBytes(); unsaved != 0 {
		t.Errorf("UnsavedBytes() = %d after a flush, want 0", unsaved)
	}
	if runs := len(p.index.runs); runs > bits.Len(flushes) {
		t.Errorf("%d runs after %d flushes, want a logarithmic number", runs, flushes)
	}
	falsePositives := 0
	for i := range uint64(flushes * groupsPerFlush) {
		value, _ := p.index.Get(Key{Group: i})
		if !bytes.Equal(value, []byte{byte(i), byte(i >> 8)}) {
			t.Fatalf("Get(group %d) = %v, want the group's number", i, value)
		}
		start, end := p.index.runs[0].candidates(hashGroup(1<<32 + i)) // a group that was never added
		if start < end {
			falsePositives++
		}
	}
	if falsePositives > flushes*groupsPerFlush/100 {
		t.Errorf("the filter accepts %d unknown groups, want at most 1%%", falsePositives)
	}
}

// detectsDamage reports whether f panics with a *DamageError.
func detectsDamage(f func()) (detected bool) {
	defer func() { _, detected = recover().(*DamageError) }()
	f()
	return false
}

// TestEveryDamagedByteIsDetected changes each byte of each file in turn. Both Verify and ordinary
// reads must detect the change.
func TestEveryDamagedByteIsDetected(t *testing.T) {
	p := declare(Load(testSalt, nil))
	var refs []uint64
	for i := range uint64(4) {
		p.table.Append([]byte{0, 0, byte(i)})
		refs = append(refs, p.blobs.Append(make([]byte, 50*i)))
		p.index.Put(Key{Group: 1, Item: i}, []byte{0, 0})
	}
	files := p.flush(t, newDisk())
	read := func(salt uint32) {
		p := declare(Load(salt, files))
		for i, ref := range refs {
			p.table.Row(i)
			p.blobs.Get(ref)
			p.index.Get(Key{Group: 1, Item: uint64(i)})
		}
	}
	read(testSalt)
	if !detectsDamage(func() { read(testSalt + 1) }) {
		t.Error("reading the files with another store's salt succeeded, want a DamageError")
	}
	for _, f := range files {
		for offset := range f.Content {
			f.Content[offset] ^= 0x81
			if !detectsDamage(func() { f.Verify(testSalt) }) ||
				!detectsDamage(func() { read(testSalt) }) {
				t.Errorf("damage in %s at byte %d is not detected", f.Name(), offset)
			}
			f.Content[offset] ^= 0x81
		}
	}
}

// A full disk can make flushes fail for days. Lookups must not get slower with each failed flush,
// and the flush that finally succeeds must not write a separate file for each failed one.
func TestManyFailedFlushes(t *testing.T) {
	disk := newDisk()
	disk.err = errors.New("the disk is full")
	p := declare(New())
	for i := range uint64(100) {
		p.index.Put(Key{Group: i}, []byte{0, 0})
		p.index.Put(Key{Group: 0}, []byte{0, byte(i)})
		if p.store.Freeze().Write(disk) == nil {
			t.Fatal("Write to a full disk succeeded, want an error")
		}
	}
	disk.err = nil
	files := p.flush(t, disk)
	if len(files) != 1 || files[0].Rows != 100 {
		t.Fatalf("the flush wrote %d files, and the first has %d rows; want 1 file with 100 rows", len(files), files[0].Rows)
	}
	if value, _ := p.index.Get(Key{Group: 0}); !bytes.Equal(value, []byte{0, 99}) {
		t.Errorf("Get(group 0) = %v, want the newest value [0 99]", value)
	}
}

// An extent covers all bytes that a read needs, and is outside the file until its data is saved.
func TestLocateCoversTheRead(t *testing.T) {
	p := declare(New())
	var refs []uint64
	sizes := []int{0, 1, 127, 128, 20_000}
	for i, size := range sizes {
		p.table.Append([]byte{byte(i), 1, 2})
		refs = append(refs, p.blobs.Append(bytes.Repeat([]byte{7}, size)))
	}
	p.flush(t, newDisk())
	// keepOnly returns a file in which all bytes outside the extent are zero.
	keepOnly := func(e Extent) []byte {
		content := make([]byte, len(e.Content))
		copy(content[e.Offset:], e.Content[e.Offset:min(e.Offset+e.Size, len(e.Content))])
		return content
	}
	for i, size := range sizes {
		table, blobs := *p.table.stream, *p.blobs.stream
		table.saved = keepOnly(p.table.Locate(i))
		blobs.saved = keepOnly(p.blobs.Locate(refs[i], size))
		damaged := detectsDamage(func() {
			(&Table{&table}).Row(i)
			(&Blobs{&blobs}).Get(refs[i])
		})
		if damaged {
			t.Errorf("reading row and blob %d needs bytes outside their extents", i)
		}
	}
	row := p.table.Locate(p.table.Append([]byte("new")))
	blob := p.blobs.Locate(p.blobs.Append([]byte("new")), 3)
	if row.Offset < len(row.Content) || blob.Offset < len(blob.Content) {
		t.Errorf("unsaved data is at bytes %d and %d, want offsets outside the files", row.Offset, blob.Offset)
	}
}
