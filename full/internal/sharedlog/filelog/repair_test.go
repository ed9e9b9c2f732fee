package filelog

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testutil/testcheck"
)

// A badDisk fails each read that touches one block.
type badDisk struct {
	content []byte
	block   int64
}

func (d badDisk) ReadAt(data []byte, at int64) (int, error) {
	if at < (d.block+1)*blockBytes && at+int64(len(data)) > d.block*blockBytes {
		return 0, syscall.EIO
	}
	return bytes.NewReader(d.content).ReadAt(data, at)
}

// The log's records fill the blocks 0 to 7, and the backup ends in block 4.
func TestRepairOfUnreadableBlock(t *testing.T) {
	dir, name := t.TempDir(), fileName(1, segmentSuffix)
	log, _, err := Open(dir, Options{})
	testcheck.NoError(t, err)
	defer log.Close()
	var last sharedlog.Hash
	grow := func(slots int) []byte {
		for range slots {
			command := sharedlog.Command{Data: bytes.Repeat([]byte("a"), 900)}
			batch := sharedlog.Batch{Slot: log.Tail() + 1, Prev: last, Commands: []sharedlog.Command{command}}
			data := batch.Encode()
			_, err := log.Create(t.Context(), batch.Slot, data)
			testcheck.NoError(t, err)
			last = sharedlog.Sum(data)
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		testcheck.NoError(t, err)
		return content
	}
	backup, live := grow(18), grow(12)

	for _, c := range []struct {
		block    int64
		failure  string
		tail     uint64
		discards bool // The operator is then warned.
	}{
		{0, "", 30, false},
		{2, "", 30, false},
		{4, "try a newer one", 0, false},
		{6, "try a newer one", 0, false},
		{7, "", 28, true},
		{9, "", 30, true},
	} {
		file := io.NewSectionReader(badDisk{live, c.block}, 0, int64(len(live)))
		repair, err := NewRepair(map[string]*io.SectionReader{name: file}, RepairHooks{
			LiveSlot:   func(uint64, []byte) error { return nil },
			BackupSlot: func(uint64, []byte) {},
			Stage: func(content []byte) (*io.SectionReader, error) {
				return io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content))), nil
			},
		})
		testcheck.NoError(t, err)
		testcheck.NoError(t, repair.AddBackup(name, backup))
		segments, report, err := repair.Finish()
		if c.failure != "" {
			if err == nil || !strings.Contains(err.Error(), c.failure) {
				t.Errorf("block %d: Finish() = %v, want %q", c.block, err, c.failure)
			}
		} else if err != nil || segments[name] == nil || report.Tail != c.tail ||
			(report.Cut.Bytes > 0) != c.discards {
			t.Errorf("block %d: Finish() = %v, %+v, %v; want %+v", c.block, segments, report, err, c)
		}
	}
}
