// This file has the group commit. A sync takes about as long for many records as for one, so the
// records that arrive during one sync share the next:
//
//	Add a     batch 1 has a, and its write starts
//	Add b, c  batch 2 has b and c, and waits for batch 1
//	Add d     batch 1 is on disk, so batch 2 is being written, and batch 3 has d
//
// Batches are written in order, so once the newest one is on disk, all are.

package journal

import (
	"errors"
	"fmt"
	"os"
	"sync"
)

// A batch is a run of lines for one file.
type batch struct {
	file  *os.File
	lines []byte
}

// enqueue adds the line for a file's offset to the open batch, or opens one.
func (d *Dir) enqueue(file *os.File, offset int64, line []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.openBatch != nil && d.openBatch.file == file {
		d.openBatch.lines = append(d.openBatch.lines, line...)
		return
	}

	opened, commitEarlier := &batch{file, line}, d.commitAll
	d.openBatch = opened
	d.commitAll = sync.OnceFunc(func() {
		commitEarlier()
		d.commit(opened, offset)
	})
	go d.commitAll() // No response may be waiting, as for an event from a peer.
}

// Sync returns when all records from [Journal.Add] are on disk, or when a journal has failed.
func (d *Dir) Sync() error {
	d.mu.Lock()
	commitAll := d.commitAll
	d.mu.Unlock()
	commitAll()
	return d.Err()
}

// commit closes a batch, and writes it. An error fails the directory, so Sync returns it.
func (d *Dir) commit(b *batch, offset int64) {
	d.mu.Lock()
	if d.openBatch == b {
		d.openBatch = nil
	}
	d.mu.Unlock()

	if err := d.checkFile(b.file, offset); err != nil {
		return // The directory has failed.
	}
	if err := writeAndSync(b.file, b.lines); err != nil {
		d.fail(fmt.Errorf("%w; check the disk, and start again", err))
		return
	}
	d.Syncs.Add(1)
	d.WrittenBytes.Add(int64(len(b.lines)))
}

// checkFile fails if an earlier write has failed, or if a file has lost its name or its end. For
// example, sed -i replaces a file, and no start would then find the lines that are appended to the
// old one.
func (d *Dir) checkFile(file *os.File, size int64) error {
	if err := d.Err(); err != nil {
		return err
	}
	opened, openedErr := file.Stat()
	named, namedErr := os.Stat(file.Name())
	err := errors.Join(openedErr, namedErr)
	if err == nil && (!os.SameFile(opened, named) || opened.Size() < size) {
		err = fmt.Errorf("%s was replaced or shortened", file.Name())
	}
	if err != nil {
		const format = "the journal changed while in use: %w; check it, and start again"
		return d.fail(fmt.Errorf(format, err))
	}
	return nil
}
