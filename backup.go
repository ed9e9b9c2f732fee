// This file keeps a backup of the running system in one file. Journals only grow, so each second it
// appends their new records, and then a moment, which has the time and the journals' total bytes.
// As in a journal, each line starts with the CRC-32 of its remaining text:
//
//	CRC dongne-journals 1 ID
//	CRC pay/journal {"slot":12,…}
//	CRC moment 2027-01-02T18:04:30Z 5210
//
// The invariant is that the records before a moment are what the journals held at one instant. The
// system survives a kill at any instant, so it can start from a copy that is cut anywhere.
//
// Start reading at update, and continue with openBackup and restore.

package main

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	backupFormat   = "dongne-journals 1 " // its name and version
	backupInterval = time.Second
	maxUpdateTime  = 30 * time.Second
	maxWriteBytes  = 1 << 20
	idFile         = "backup-id" // A restore omits it, so that a drill cannot use the real backup.
	restoringFile  = "restoring" // It is in DATA_DIR until a restore is complete.
)

var errBackup = errors.New("cannot update BACKUP; fix the following cause, and start again")

type backup struct {
	path, dataDir, id string

	size      int64            // of the file, including an unfinished end
	end       int64            // of the last intact moment, or else of the first line
	moment    string           // that moment's time when the file was loaded, or empty
	copied    map[string]int64 // by directory: its journal's bytes at that moment
	isDamaged bool             // between end and a later moment
	total     int64            // the journals' bytes at the last moment, even after damage
}

// follow updates the backup before serve starts, while it runs, and after it has returned. The
// services must hold their locks all that time, or another gateway could write to the same file.
func (b *backup) follow(serve func() error, stop func(cause error)) error {
	if err := b.begin(); err != nil {
		return errors.Join(errBackup, err)
	}
	served := make(chan error)
	go func() { served <- serve() }()
	for {
		select {
		case <-time.After(backupInterval):
			if err := stopIfHung(b.update, stop); err != nil {
				stop(errBackup)
				<-served
				return errors.Join(errBackup, err)
			}
		case cause := <-served:
			if err := b.update(false); err != nil {
				return errors.Join(errBackup, err, cause)
			}
			return cause
		}
	}
}

// stopIfHung calls update, and stops the gateway if that takes too long. A disk can hang instead of
// failing, and the shop would then accept payouts that a restore would undo.
func stopIfHung(update func(force bool) error, stop func(cause error)) error {
	timer := time.AfterFunc(maxUpdateTime, func() {
		hung := fmt.Errorf("the disk of BACKUP or DATA_DIR has hung for %v", maxUpdateTime)
		fmt.Fprintln(os.Stderr, "stopping:", hung) // The exit and its error must wait for the disk.
		stop(errors.Join(errBackup, hung))
	})
	defer timer.Stop()
	return update(false)
}

// begin writes the ID and the first line if they are missing. It then adds a moment even without
// new records, so that a gateway that cannot write its backup accepts no request.
func (b *backup) begin() error {
	if b.id == "" {
		b.id = rand.Text()
		if err := createFile(filepath.Join(b.dataDir, idFile), []byte(b.id)); err != nil {
			return err
		}
	}
	if b.size == 0 {
		first := journalLine([]byte(backupFormat + b.id))
		b.size, b.end = int64(len(first)), int64(len(first))
		if err := createFile(b.path, first); err != nil {
			return err
		}
	}
	return b.update(true)
}

// update appends the journals' new records and a moment. After an error, do not call it again.
func (b *backup) update(force bool) error {
	id, err := readID(b.dataDir)
	if err != nil {
		return err
	}
	if fileSize(b.path) != b.size || id != b.id {
		return fmt.Errorf("another process has moved or changed %s or %s", b.path, b.dataDir)
	}
	sizes, err := b.journalSizes()
	if err != nil {
		return err
	}
	if maps.Equal(sizes, b.copied) && !force {
		return nil
	}
	now := time.Now().UTC().Format(time.RFC3339)
	if err := os.Truncate(b.path, b.end); err != nil { // A crash can leave an unfinished end.
		return err
	}
	out := bufio.NewWriterSize(appender(b.path), maxWriteBytes)
	for name, size := range sizes {
		if err := b.copyRecords(out, name, size); err != nil {
			return err
		}
	}
	// The records are synced first, or a power failure could leave a hole before the moment.
	if err := out.Flush(); err != nil {
		return err
	}
	moment := journalLine(fmt.Appendf(nil, "moment %s %d", now, b.total))
	b.end += int64(len(moment))
	b.size = b.end
	return appendFile(b.path, moment)
}

// copyRecords writes the complete records in a journal's first size bytes that are not yet copied.
func (b *backup) copyRecords(out io.Writer, name string, size int64) error {
	path := b.journalPath(name)
	if size < b.copied[name] {
		return fmt.Errorf("%s has lost records", path)
	}
	if size == b.copied[name] {
		return nil
	}
	// This syncs the journal, or a power failure could leave it shorter than its backup.
	if err := appendFile(path, nil); err != nil {
		return err
	}
	return eachLine(path, b.copied[name], size, func(line []byte) error {
		record := parseLine(line)
		if record == nil {
			return fmt.Errorf("%s is damaged", path)
		}
		n, err := out.Write(journalLine(fmt.Appendf(nil, "%s/journal %s", name, record)))
		b.end += int64(n)
		b.copied[name] += int64(len(line))
		b.total += int64(len(line))
		return err
	})
}

// journalSizes returns the sizes of the journals that are not empty, or are in the backup. Journals
// only grow, so two equal readings show their sizes at one instant.
func (b *backup) journalSizes() (map[string]int64, error) {
	var previous map[string]int64
	for {
		entries, err := os.ReadDir(b.dataDir)
		if err != nil && !errors.Is(err, os.ErrNotExist) { // The caller reports missing journals.
			return nil, err
		}
		sizes := map[string]int64{}
		for name := range b.copied {
			sizes[name] = 0
		}
		for _, entry := range entries {
			if size := fileSize(b.journalPath(entry.Name())); size > 0 {
				sizes[entry.Name()] = size
			}
		}
		if previous != nil && maps.Equal(sizes, previous) {
			return sizes, nil
		}
		previous = sizes
	}
}

// openBackup fails unless the journals are intact, and have every record of the backup. It changes
// nothing. Call it before the services start, because they would take a short journal for an
// interrupted write, and a missing one for their first start.
func openBackup(path, dataDir string) (*backup, error) {
	ownID, err := readID(dataDir)
	if err != nil {
		return nil, err
	}
	b := &backup{path: path, dataDir: dataDir, id: ownID, copied: map[string]int64{}}
	info, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		_, err = os.Stat(filepath.Dir(path)) // If this is missing, its disk may not be mounted.
	} else if err != nil || info.Size() > 0 || ownID == "" { // A crash can leave a new file empty.
		err = b.load()
	}
	if err == nil {
		err = b.compare()
	}
	if err == nil && b.isDamaged {
		err = fmt.Errorf("%s is damaged, but the journals are complete, so rename it", path)
	} else if b.id != ownID && (err == nil || fileSize(b.journalPath("auth")) > 0) {
		const advice = "for a drill, unset BACKUP, and after a recovery, rename that file"
		err = errors.Join(fmt.Errorf("%s belongs to another DATA_DIR; %s", path, advice), err)
	}
	if err == nil {
		return b, nil
	}
	const end = "%w.\nThe backup's last intact moment: %s. See Recover in docs/deploy.md"
	return nil, fmt.Errorf(end, err, cmp.Or(b.moment, "none"))
}

// load reads the backup. A bad line is damage if a moment follows, and otherwise an unfinished end.
func (b *backup) load() error {
	b.size = fileSize(b.path)
	first, err := firstRecord(b.path)
	id, isBackup := strings.CutPrefix(string(first), backupFormat)
	if !isBackup {
		const reason = "%s is another file, or is damaged: a backup's first line is \"CRC %sID\""
		return cmp.Or(err, fmt.Errorf(reason, b.path, backupFormat))
	}
	b.id, b.end = id, int64(len(journalLine(first)))
	offset, total, sizes, hasBadLine := b.end, int64(0), map[string]int64{}, false
	return eachLine(b.path, offset, b.size, func(line []byte) error {
		offset += int64(len(line))
		text := parseLine(line)
		name, record, isRecord := bytes.Cut(text, []byte("/journal "))
		if isRecord && filepath.IsLocal(string(name)) {
			size := int64(len(line) - len(text) + len(record))
			sizes[string(name)] += size
			total += size
		} else if fields := strings.Fields(string(text)); len(fields) == 3 && fields[0] == "moment" {
			b.total, _ = strconv.ParseInt(fields[2], 10, 64) // It differs if a line is missing.
			b.isDamaged = b.isDamaged || hasBadLine || b.total != total
			if !b.isDamaged {
				b.end, b.moment = offset, fields[1]
				maps.Copy(b.copied, sizes)
			}
		} else {
			hasBadLine = true
		}
		return nil
	})
}

// compare fails if a journal is damaged or lacks a record of the backup. Its error then says what a
// restore would lose.
func (b *backup) compare() error {
	var faults, losses []string
	var total int64
	sizes, err := b.journalSizes()
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(sizes)) {
		c, err := b.compareJournal(name, sizes[name])
		if err != nil {
			return err
		}
		if c.fault != "" {
			faults = append(faults, b.journalPath(name)+" "+c.fault)
		}
		if c.newer > 0 {
			losses = append(losses, fmt.Sprintf("%d in %s", c.newer, b.journalPath(name)))
		}
		total += c.end
	}
	if faults == nil && total < b.total {
		const advice = "restore a newer copy, or rename it to give up those records"
		return fmt.Errorf("%s is damaged, and had records that the journals lack; %s", b.path, advice)
	} else if faults == nil {
		return nil
	}
	advice := "The backup has every intact record, so restore it"
	if losses != nil {
		advice = "A restore would lose all payouts, bans and passwords since the backup's last " +
			"moment, and these intact records: " + strings.Join(losses, ", ")
	}
	return fmt.Errorf("%s.\n%s", strings.Join(faults, "; "), advice)
}

// A comparison describes a journal in relation to the backup.
type comparison struct {
	fault string // empty if there is none
	newer int    // the number of intact records that only the journal has
	end   int64  // of its last complete line; a zeroed end has lost its records, but not its size
}

func (b *backup) compareJournal(name string, size int64) (c comparison, err error) {
	file, err := os.Open(b.journalPath(name))
	if errors.Is(err, os.ErrNotExist) {
		return comparison{fault: "is missing"}, nil
	} else if err != nil {
		return c, err
	}
	defer file.Close()
	journal, previous := bufio.NewReader(file), byte('\n')
	backupErr := b.eachRecord(name, func(line []byte) {
		found := make([]byte, len(line))
		io.ReadFull(journal, found) // The next loop reports a read error.
		if !bytes.Equal(found, line) {
			c.fault = "lacks records of the backup"
		} else if previous == '\n' || previous == 0 {
			c.newer-- // The next loop counts this record.
		}
		previous = found[len(found)-1]
	})
	number := 0
	err = eachLine(file.Name(), 0, size, func(line []byte) error {
		number++
		c.end += int64(len(line))
		record := parseLine(line)
		if record == nil {
			c.fault = fmt.Sprint("is damaged in line ", number)
			record = parseLine(line[bytes.LastIndexByte(line, 0)+1:]) // Zeros can hide a line end.
		}
		if record != nil {
			c.newer++
		}
		return nil
	})
	return c, errors.Join(backupErr, err)
}

// restore fills an empty dataDir with the journals at the backup's last moment, and prints its time.
func restore(path, dataDir string, out io.Writer) error {
	if err := rejectFullData(dataDir); err != nil {
		return err
	}
	b := &backup{path: path, dataDir: dataDir, copied: map[string]int64{}}
	if err := b.load(); err != nil {
		return err
	}
	if b.moment == "" {
		return fmt.Errorf("%s is cut off or damaged before its first moment; use another copy", path)
	}
	if b.isDamaged {
		return fmt.Errorf("%s is damaged after its moment %s; use another copy, or cut a copy of "+
			"it to %d bytes, which loses all later changes", path, b.moment, b.end)
	}
	marker := filepath.Join(dataDir, restoringFile)
	_, markerErr := os.Stat(marker)
	entries, _ := os.ReadDir(dataDir) // createFile reports any error.
	for _, entry := range entries {
		isLeftOver := markerErr == nil && (entry.Name() == restoringFile || b.copied[entry.Name()] > 0)
		if !isLeftOver && entry.Name() != "lost+found" {
			return fmt.Errorf("DATA_DIR=%s is not empty; stop the shop, and rename it", dataDir)
		}
	}
	if err := createFile(marker, nil); err != nil {
		return err
	}
	for name := range b.copied {
		os.Remove(b.journalPath(name)) // Only a restore that has failed can have left one.
		journal := bufio.NewWriterSize(appender(b.journalPath(name)), maxWriteBytes)
		if err := createFile(b.journalPath(name), nil); err != nil {
			return err
		}
		err := b.eachRecord(name, func(line []byte) { journal.Write(line) })
		if err := errors.Join(err, journal.Flush()); err != nil {
			return err
		}
	}
	sizes, err := b.journalSizes()
	if err != nil {
		return err
	}
	if !maps.Equal(sizes, b.copied) || b.compare() != nil {
		return fmt.Errorf("another process has changed %s or %s; restore again", path, dataDir)
	}
	if err := os.Remove(marker); err != nil {
		return err
	}
	const result = "Restored %s to the moment %s, at byte %d of %d.\n"
	_, err = fmt.Fprintf(out, result, dataDir, b.moment, b.end, b.size)
	return err
}

// eachRecord calls visit for each line that a journal had at the backup's last intact moment.
func (b *backup) eachRecord(name string, visit func(line []byte)) error {
	if b.copied[name] == 0 { // The file may not exist yet.
		return nil
	}
	prefix := []byte(name + "/journal ")
	return eachLine(b.path, 0, b.end, func(line []byte) error {
		if _, text, _ := bytes.Cut(line, []byte(" ")); bytes.HasPrefix(text, prefix) {
			visit(journalLine(bytes.TrimPrefix(parseLine(line), prefix)))
		}
		return nil
	})
}

func (b *backup) journalPath(name string) string { return filepath.Join(b.dataDir, name, "journal") }

// readID returns the ID of a data directory, or "" if it has none.
func readID(dataDir string) (string, error) {
	id, err := os.ReadFile(filepath.Join(dataDir, idFile))
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	return strings.TrimSpace(string(id)), err
}

// An appender is a file's path. Its writes return when they are on disk.
type appender string

func (a appender) Write(data []byte) (int, error) { return len(data), appendFile(string(a), data) }

// parseLine returns the data in a line from journalLine, or nil if its checksum is wrong.
func parseLine(line []byte) []byte {
	sum, data, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte(" "))
	if string(sum) != fmt.Sprintf("%08x", crc32.ChecksumIEEE(data)) {
		return nil
	}
	return data
}

// firstRecord returns the data in a file's first line, or nil if that line is not intact.
func firstRecord(path string) (record []byte, err error) {
	err = eachLine(path, 0, maxWriteBytes, func(line []byte) error {
		record = parseLine(line)
		return io.EOF
	})
	return record, err
}

// fileSize returns 0 for a file that is missing.
func fileSize(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// eachLine calls visit for each complete line between two offsets of a file, until that fails.
// An io.EOF from visit ends the loop without an error.
func eachLine(path string, start, end int64, visit func(line []byte) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	reader := bufio.NewReaderSize(io.NewSectionReader(file, start, end-start), 64<<10)
	for {
		line, err := reader.ReadBytes('\n')
		if err == nil {
			err = visit(line)
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}
