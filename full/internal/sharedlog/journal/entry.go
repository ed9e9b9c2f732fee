package journal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/wire"
)

const (
	skipVar    = "JOURNAL_SKIP"
	skipPrefix = "skip "
)

var entryIDPattern = regexp.MustCompile(`^[0-9]+\.[0-9]+-[0-9a-f]{8}$`)

// An entry is a stored change.
type entry struct {
	slot    uint64
	index   int   // position in the slot
	time    int64 // the slot's time, in Unix nanoseconds
	data    []byte
	skipped bool

	outcome  byte // accepted or rejected, once this process has applied the entry
	recorded byte // the outcome according to the log, once a record has arrived
}

// id returns the ID that identifies the entry in messages and skip records. The ID includes a
// checksum of the entry. A JOURNAL_SKIP value therefore matches nothing if it was meant for another
// service, or is still set after a backup has been restored.
func (e *entry) id() string {
	sum := crc32.Checksum(binary.LittleEndian.AppendUint64(nil, uint64(e.time)), wire.Castagnoli)
	sum = crc32.Update(sum, wire.Castagnoli, e.data)
	return fmt.Sprintf("%d.%d-%08x", e.slot, e.index, sum)
}

// parseSkipVar returns the set of IDs in the value of JOURNAL_SKIP.
func parseSkipVar(value string) (map[string]bool, error) {
	ids := map[string]bool{}
	for id := range strings.FieldsSeq(strings.ReplaceAll(value, ",", " ")) {
		if !entryIDPattern.MatchString(id) {
			return nil, fmt.Errorf("%s: %q is not an entry ID; copy the ID, such as 17.0-9f3a2c1b, "+
				"from the error that names the entry", skipVar, id)
		}
		ids[id] = true
	}
	return ids, nil
}

// skipSetting returns the setting to suggest to the operator, in the form "JOURNAL_SKIP=ID,ID". It
// lists the current IDs and then the given ID. The current IDs must be repeated, because a failed
// start does not record them in the log.
func skipSetting(current map[string]bool, id string) string {
	ids := append(slices.Sorted(maps.Keys(current)), id)
	return skipVar + "=" + strings.Join(ids, ",")
}

// encodeSkipRecord returns the command that discards entries.
func encodeSkipRecord(ids []string) []byte { return []byte(skipPrefix + strings.Join(ids, " ")) }

// decodeSkipRecord returns the IDs in a skip record, or false if the command is an entry.
func decodeSkipRecord(command []byte) ([]string, bool) {
	ids, ok := bytes.CutPrefix(command, []byte(skipPrefix))
	if !ok {
		return nil, false
	}
	return strings.Fields(string(ids)), true
}
