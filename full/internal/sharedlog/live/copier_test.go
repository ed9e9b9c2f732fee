package live_test

import (
	"bytes"
	"testing"
	"testing/synctest"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testutil/testcheck"
)

// copiedList is a list that calls write before and after it is copied.
type copiedList struct {
	list
	write  func()
	copied []byte
}

func (m *copiedList) StartSnapshot(func(func())) (capture func(), encode func() []byte) {
	m.write()
	capture = func() { m.copied, _ = m.list.Snapshot() }
	return capture, func() []byte {
		m.write()
		return m.copied
	}
}

func TestCopierDoesNotBlockWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engine, m := newFakeEngine(), &copiedList{}
		log, err := live.Start(t.Context(), engine, m, live.Options{})
		testcheck.NoError(t, err)
		defer log.Close()
		m.write = func() {
			_, err := log.Propose(t.Context(), "item")
			testcheck.NoError(t, err)
		}
		_, err = log.Snapshot(t.Context())
		testcheck.NoError(t, err)
		data, err := engine.LoadSnapshot(t.Context())
		testcheck.NoError(t, err)
		head, err := sharedlog.DecodeHead(data)
		testcheck.NoError(t, err)
		if state := data[head.Bytes:]; head.Slot != 1 || bytes.Count(state, []byte("item")) != 1 {
			t.Errorf("the snapshot has %q at slot %d, want one item at slot 1", state, head.Slot)
		}
	})
}
