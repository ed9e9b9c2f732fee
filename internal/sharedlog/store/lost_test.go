package store

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"dongne/internal/disk"
	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/enginetest"
)

// memoryEngine is a sharedEngine that supports only Create and Get.
type memoryEngine struct {
	sharedEngine
	slots *enginetest.Memory
}

func (m memoryEngine) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	return m.slots.Create(ctx, slot, data)
}

func (m memoryEngine) Get(ctx context.Context, slot uint64) ([]byte, error) {
	return m.slots.Get(ctx, slot)
}

func TestLossIsRecorded(t *testing.T) {
	ctx := t.Context()
	logOf := func(slots string) *enginetest.Memory {
		log := enginetest.NewMemory()
		for i, data := range strings.Fields(slots) {
			enginetest.Create(t, log, uint64(i+1), []byte(data))
		}
		return log
	}
	for name, use := range map[string]func(r *lossRecorder, slot uint64){
		"read":  func(r *lossRecorder, slot uint64) { r.Get(ctx, slot) },
		"write": func(r *lossRecorder, slot uint64) { r.Create(ctx, slot, []byte("b")) },
	} {
		path := filepath.Join(t.TempDir(), lostName, "log")
		start := func(log *enginetest.Memory) *lossRecorder {
			return &lossRecorder{sharedEngine: memoryEngine{slots: log}, path: path}
		}
		log := logOf("a b")
		running := start(log)
		use(running, 2)
		running.Get(ctx, 1) // an older slot does not replace the newest
		if err := start(logOf("a")).checkLoss(ctx); err != nil {
			t.Errorf("%s: before the loss: %v", name, err)
		}
		log.OnGet = func(uint64) error { return sharedlog.ErrAhead }
		log.OnCreate = log.OnGet
		use(running, 3)
		for _, test := range []struct {
			slots string
			want  error
		}{{"a", sharedlog.ErrAhead}, {"a x y", sharedlog.ErrDamaged}, {"a b c", nil}, {"z", nil}} {
			if err := start(logOf(test.slots)).checkLoss(ctx); !errors.Is(err, test.want) {
				t.Errorf("%s: a start on the slots %q: %v, want %v", name, test.slots, err, test.want)
			}
		}
		if !disk.IsCache(filepath.Dir(path)) {
			t.Errorf("%s: a backup would include the record", name)
		}
	}
}
