// This file stores the sales and your own features, each in a journal. As in a service's journal,
// a line has the CRC-32 of a record's JSON in hex, a space, and that JSON.
//
// The invariant is that the state in memory is what the next start would build from the file.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"path/filepath"
	"regexp"
)

// A featureJournal is not safe for concurrent use. Guard it and its state with one lock.
type featureJournal[T any] struct {
	path  string
	apply func(T) // adds a record to the state in memory
	size  int64   // after the last load or write
}

// openFeatureJournal reads or creates DATA_DIR/NAME/journal, which BACKUP covers, and calls apply
// for each record. It fails if the name is invalid or in use, or if the file is damaged. After a
// failed read, the name stays in use, because a second attempt would apply some records twice.
func openFeatureJournal[T any](g *gateway, name string, apply func(T)) (*featureJournal[T], error) {
	valid := regexp.MustCompile(`^[a-z][a-z0-9_-]*$`) // lowercase, because some disks ignore case
	if !valid.MatchString(name) {
		return nil, fmt.Errorf("the journal's name %q must match %s", name, valid)
	}
	_, isService := services[name]
	_, isOpen := g.featureJournals.LoadOrStore(name, true)
	if isService || isOpen || name == "shop" || name == idFile || name == restoringFile {
		return nil, fmt.Errorf("the journal's name %q is reserved or in use; choose another", name)
	}
	j := &featureJournal[T]{path: filepath.Join(g.dataDir, name, "journal"), apply: apply}
	if err := j.load(g); err != nil {
		return nil, err
	}
	return j, nil
}

// load reads or creates the file. It drops an incomplete last line, which was never acknowledged,
// and fails for any other damage.
func (j *featureJournal[T]) load(g *gateway) error {
	if err := createFile(j.path, nil); err != nil {
		return err
	}
	var end int64
	err := eachLine(j.path, 0, math.MaxInt64, func(line []byte) error {
		data := parseLine(line)
		var record T
		err := decodeStrictly(data, &record)
		if data == nil {
			err = errors.New("wrong checksum; keep this file, and put back its damaged lines from a copy")
		}
		if err != nil {
			return fmt.Errorf("cannot read the line %.8q in %s: %w", line, j.path, err)
		}
		j.apply(record)
		end += int64(len(line))
		return nil
	})
	if err != nil {
		return err
	}
	if g != nil { // A test's shop may have no gateway.
		g.log.Info("journal loaded", "file", j.path, "bytes", end, "dropped_bytes", fileSize(j.path)-end)
	}
	j.size = end
	return os.Truncate(j.path, end)
}

// append writes a record, and applies it as the next start would read it, so an unexported field
// is empty. After an error, it has done neither.
func (j *featureJournal[T]) append(record T) error {
	stored, err := j.write(record)
	if err != nil {
		return err
	}
	j.apply(stored)
	return nil
}

// write puts a record on disk, and returns it as decoded. It rejects one that load could not read.
// If the disk fails, it ends the process, because the file's content is then unknown.
func (j *featureJournal[T]) write(record T) (stored T, err error) {
	data, err := json.Marshal(record)
	if err != nil {
		return stored, fmt.Errorf("cannot encode a record for %s: %w", j.path, err)
	}
	if err := decodeStrictly(data, &stored); err != nil {
		return stored, fmt.Errorf("the next start could not read a record in %s: %w", j.path, err)
	}
	j.exitIfChanged()
	line := journalLine(data)
	if err := appendFile(j.path, line); err != nil {
		fmt.Fprintf(os.Stderr, "%v; check the disk, and start again\n", err)
		os.Exit(1)
	}
	j.size += int64(len(line))
	return stored, nil
}

// exitIfChanged ends the process if the file is gone or shorter, because a new record would hide
// the loss. Each write opens the file by its name, so a complete copy may replace it.
func (j *featureJournal[T]) exitIfChanged() {
	info, err := os.Stat(j.path)
	if err == nil && info.Size() < j.size {
		err = fmt.Errorf("%s was shortened", j.path)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "the journal changed while in use: %v; check it, and start again\n", err)
		os.Exit(1)
	}
}

func journalLine(data []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(data), data)
}

// createFile is like appendFile, but also creates the directory, and makes both names durable.
func createFile(path string, data []byte) error {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	err := appendFile(path, data)
	for _, name := range []string{dir, filepath.Dir(dir)} {
		if dir, err := os.Open(name); err == nil {
			dir.Sync() // Windows does not support this.
			dir.Close()
		}
	}
	return err
}

func appendFile(path string, data []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err := file.Write(data); err != nil {
		return err
	}
	return file.Sync()
}
