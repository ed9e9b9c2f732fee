package backup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"dongne/full/internal/history/header"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/wire"
)

// This file checks that a service's directory has all the files that the service needs. The gateway
// does not contain the services' code, so it repeats their few rules about the files around a log.
// TestBackupWithMissingFiles in test/system compares the result with the real services.

const writerIDBytes = 8 // the size of the logs service's file journal/writer

// A historyEnd is the last slot of a log that a service's history files include.
type historyEnd struct {
	dir, log string // the directory of the history, and the name of the log
	slot     uint64
}

// errMissingAfter describes a log that ends at the given slot, before its history does.
func (h historyEnd) errMissingAfter(last uint64) error {
	return fmt.Errorf("its *.log files lack slots %d to %d, which %s includes", last+1, h.slot, h.dir)
}

// readHistoryEnds returns the ends of chat's and pay's histories, by service. A history is not backed
// up, but it shows how long its log must be. Call readHistoryEnds before the logs are captured,
// because a running service extends both. It ignores a history that it cannot read.
func (p dataLocation) readHistoryEnds(shared sources) map[string][]historyEnd {
	ends := map[string][]historyEnd{}
	for _, service := range []string{"chat", "pay"} {
		if shared[service] != nil {
			continue
		}
		root := filepath.Join(p.dirOf(service), header.DirName)
		entries, _ := os.ReadDir(root)
		for _, entry := range entries {
			dir, log := filepath.Join(root, entry.Name()), logOfHistory(service, entry.Name())
			h, err := header.Read(dir)
			if err == nil && log != "" && len(h.Logs) == 1 {
				ends[service] = append(ends[service], historyEnd{dir, log, h.Logs[0].Slot})
			}
		}
	}
	return ends
}

// logOfHistory returns the log from which the named history is derived. It returns "" for a history
// that the service does not load at its start, such as the copy "shard-0.2" of a second process.
func logOfHistory(service, name string) string {
	switch {
	case service == "chat" && name == "chat":
		return "log"
	case service == "pay" && strings.HasPrefix(name, "shard-") && !strings.Contains(name, "."):
		return name
	}
	return ""
}

// checkComplete fails if one of the logs cannot be opened, or is shorter than its history. dir is
// the service's directory.
func (s *scan) checkComplete(dir string, histories []historyEnd, isShared bool) error {
	incomplete := func(log string, cause error) error {
		return fmt.Errorf("%s is incomplete: %w. Keep your last backup, and put the missing files back "+
			`or restore that backup; see "Missing files" in docs/operate-backups.md`,
			filepath.Join(dir, log), cause)
	}
	lastSlots := map[string]uint64{}
	for _, log := range s.directories() {
		if len(log.segments) == 0 && (isShared || !s.needsSegments(log) && !wasOpened(dir, log)) {
			continue
		}
		report, err := filelog.Verify(log.contents)
		if err == nil {
			err = checkCompanion(s.companion(log), log.contents, report)
		}
		if err == nil && len(log.segments) == 0 {
			err = errors.New("its *.log files are missing")
		}
		if err != nil {
			return incomplete(log.name, err)
		}
		lastSlots[log.name] = report.Tail
	}
	for _, history := range histories {
		if last := lastSlots[history.log]; last < history.slot {
			return incomplete(history.log, history.errMissingAfter(last))
		}
	}
	return nil
}

// needsSegments reports whether the other files in a directory show that it holds a log.
func (s *scan) needsSegments(log *fileLog) bool {
	// The logs service never opens a journal that it has replaced, or a topic that it is deleting.
	isDiscarded := strings.HasPrefix(log.name, "journal.damaged-") || log.name == "queue/topics/gone"
	hasFloor := log.floor != nil && filelog.IsFloor(log.floor.content())
	return !isDiscarded && (hasFloor || len(log.snapshots) > 0 || log.contents[s.companion(log)] != nil)
}

// mainLogName matches the directories of the logs that a service creates at its first start.
var mainLogName = regexp.MustCompile(`^(journal|log|realm|shard-\d+)$`)

// wasOpened reports whether a service has locked a log, and is not just creating its first segment.
func wasOpened(dir string, log *fileLog) bool {
	if !mainLogName.MatchString(log.name) || log.contents[fmt.Sprintf("%020d.log.tmp", 1)] != nil {
		return false
	}
	_, err := os.Stat(filepath.Join(dir, log.name, lockName))
	return err == nil
}

func (s *scan) companion(log *fileLog) string { return companionOf(s.service + "/" + log.name) }

// companionOf returns the name of the file that a service stores next to the segments of a log, and
// cannot rebuild. It returns "" if there is none.
func companionOf(log string) string {
	return map[string]string{"search/log": "base", "logs/journal": "writer"}[log]
}

// checkCompanion fails if the named companion is needed but missing from a log's files, or damaged.
func checkCompanion(name string, files map[string]*io.SectionReader, report filelog.Report) error {
	isNeeded := name == "base" && report.First > 1 || name == "writer" && report.Tail > 0
	switch {
	case isNeeded && files[name] == nil:
		return fmt.Errorf("the file %s is missing", name)
	case isNeeded && name == "writer" && files[name].Size() != writerIDBytes,
		name == "base" && files[name] != nil && !isIntactBase(files[name]):
		return fmt.Errorf("the file %s is damaged", name)
	}
	return nil
}

// isIntactBase reports whether search's base ends with an empty block, and all blocks match their
// checksums. Package search/base describes the format.
func isIntactBase(file *io.SectionReader) bool {
	content := io.NewSectionReader(file, 0, file.Size())
	var magic [8]byte
	_, err := io.ReadFull(content, magic[:])
	if err != nil || string(magic[:]) != "dongneB1" {
		return false
	}
	for {
		var head [16]byte
		if _, err := io.ReadFull(content, head[:]); err != nil {
			return false
		}
		sum := crc32.New(wire.Castagnoli)
		sum.Write(head[:4])
		sum.Write(head[8:])
		size, err := io.CopyN(sum, content, int64(binary.LittleEndian.Uint32(head[:])))
		if err != nil || sum.Sum32() != binary.LittleEndian.Uint32(head[4:]) {
			return false
		}
		if size == 0 {
			_, err := content.Read(head[:])
			return err == io.EOF
		}
	}
}
