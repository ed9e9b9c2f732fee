package filelog_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
)

// For each kind of damage, Salvage reads all other slots and reports the position of the damage.
func TestSalvage(t *testing.T) {
	// The log has three segments with two slots each. A segment's header has 64 bytes, and a record
	// has 80. want lists the slots that Salvage reads, and then the damage in brackets.
	for name, c := range map[string]struct {
		damage func(files []string) error
		want   string
	}{
		"nothing": {func([]string) error { return nil }, "1 2 3 4 5 6 []"},
		"a record": {func(f []string) error { return flipBit(f[0], 64+80) },
			"1 3 4 5 6 [00000000000000000001.log from byte 144, slots 2 to 2]"},
		"the last record": {func(f []string) error { return flipBit(f[2], 64+80) },
			"1 2 3 4 5 [00000000000000000005.log from byte 144, after slot 5]"},
		"a header": {func(f []string) error { return flipBit(f[1], 20) },
			"1 2 5 6 [00000000000000000003.log from byte 64, slots 3 to 4]"},
		"the last header": {func(f []string) error { return flipBit(f[2], 20) },
			"1 2 3 4 [00000000000000000005.log from byte 64, after slot 4]"},
		"a segment": {func(f []string) error { return os.Remove(f[1]) },
			"1 2 5 6 [00000000000000000005.log from byte 64, slots 3 to 4]"},
		"the end of a file": {func(f []string) error { return os.Truncate(f[1], 200) },
			"1 2 3 5 6 [00000000000000000003.log from byte 144, slots 4 to 4]"},
	} {
		dir := t.TempDir()
		log, _ := open(t, dir, filelog.Options{SegmentBytes: 64 + 2*80})
		for slot := range uint64(6) {
			enginetest.MustCreate(t, log, slot+1, []byte(strings.Repeat(fmt.Sprint(slot+1), 64)))
		}
		log.Close()
		files, _ := filepath.Glob(filepath.Join(dir, "*.log"))
		if len(files) != 3 {
			t.Fatalf("the log has %d segments, want 3", len(files))
		}
		must(t, c.damage(files))
		got := ""
		damage, err := filelog.Salvage(dir, func(slot uint64, data []byte) error {
			if string(data) != strings.Repeat(fmt.Sprint(slot), 64) {
				t.Errorf("%s: slot %d has %q", name, slot, data)
			}
			got += fmt.Sprint(slot) + " "
			return nil
		})
		got += fmt.Sprint(damage)
		if got != c.want || err != nil {
			t.Errorf("%s: Salvage() = %s, %v; want %s", name, got, err, c.want)
		}
	}
}

func flipBit(file string, at int64) error {
	data, err := os.ReadFile(file)
	if err == nil {
		data[at] ^= 1
		err = os.WriteFile(file, data, 0o600)
	}
	return err
}
