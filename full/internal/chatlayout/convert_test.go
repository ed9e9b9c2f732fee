package chatlayout

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"dongne/full/internal/gossip"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

var (
	n1 = gossip.Origin{Node: "n1", Incarnation: 7}
	n2 = gossip.Origin{Node: "n2", Incarnation: 9}
)

// encodeSlots returns a log with one slot for each list of commands. The slots' times are far in
// the future, and the second slot has a clock correction (Batch.Ahead). A conversion must keep
// neither.
func encodeSlots(slots ...[][]byte) (encoded [][]byte) {
	var b sharedlog.Batch
	for i, commands := range slots {
		b = sharedlog.Batch{Slot: b.Slot + 1, Time: 1<<62 + int64(i), Prev: b.Prev}
		if i == 1 {
			b.Ahead = 1 << 61
		}
		for _, c := range commands {
			b.Commands = append(b.Commands, sharedlog.Command{Data: c})
		}
		encoded = append(encoded, b.Encode())
		b.Prev = sharedlog.Sum(encoded[i])
	}
	return encoded
}

func newLog(name string, slots [][]byte) *store.SourceLog {
	read := func(_ context.Context, each func(uint64, []byte) error) error {
		for i, data := range slots {
			if err := each(uint64(i+1), data); err != nil {
				return err
			}
		}
		return nil
	}
	return &store.SourceLog{Name: name, First: 1, Read: read}
}

func encodeEntries(entries ...gossip.Entry) (commands [][]byte) {
	for _, e := range entries {
		commands = append(commands, e.AppendBinary(nil))
	}
	return commands
}

// convertAll converts a source and reads the result. It also returns the slots of each converted
// log, keyed by the log's name.
func convertAll(t *testing.T, from *store.Source) (*store.Source, map[string][][]byte, error) {
	to, err := Convert(t.Context(), from)
	if err != nil {
		return nil, nil, err
	}
	logs := map[string][][]byte{}
	for _, log := range to.Logs {
		err := log.Read(t.Context(), func(_ uint64, data []byte) error {
			logs[log.Name] = append(logs[log.Name], data)
			return nil
		})
		if err != nil {
			return nil, nil, err
		}
	}
	return to, logs, nil
}

// wantEntries checks that a converted log has the wanted entries. It also checks that each slot is
// small enough for every store, has its number as its time, and has no clock correction.
func wantEntries(t *testing.T, slots [][]byte, want []gossip.Entry) {
	t.Helper()
	var got []gossip.Entry
	for _, data := range slots {
		b, err := sharedlog.DecodeBatch(data)
		testcheck.NoError(t, err)
		if len(data) > live.LargeBatchBytes || b.Ahead != 0 || b.Time != int64(b.Slot) {
			t.Errorf("slot %d has %d bytes, the time %d and the correction %d; "+
				"want at most LargeBatchBytes, the slot number and 0",
				b.Slot, len(data), b.Time, b.Ahead)
		}
		for _, c := range b.Commands {
			entry, err := gossip.ParseEntry(c.Data)
			testcheck.NoError(t, err)
			got = append(got, entry)
		}
	}
	equal := func(a, b gossip.Entry) bool { return bytes.Equal(a.AppendBinary(nil), b.AppendBinary(nil)) }
	if diff := cmp.Diff(want, got, cmp.Comparer(equal)); diff != "" {
		t.Fatalf("entries (-want +got):\n%.2000s", diff)
	}
}

// TestRoundTrip converts a gossip log with an oversized slot to a shared store. It then adds
// shards, converts the result to files, and converts those to a shared store again. The entries do
// not contain valid events, which must not matter to Convert.
func TestRoundTrip(t *testing.T) {
	entries := []gossip.Entry{{Origin: n2, Seq: 1, Data: []byte("first")}}
	for seq := range uint64(20) {
		data := bytes.Repeat([]byte{byte(seq)}, 100<<10)
		entries = append(entries, gossip.Entry{Origin: n1, Seq: seq + 1, Deps: gossip.Vector{n2: 1}, Data: data})
	}
	entries = append(entries, gossip.Entry{Origin: n2, Seq: 2, Data: make([]byte, live.BatchBytesMax)})
	notify := newLog(notifyLog, [][]byte{[]byte("any format")})
	files := &store.Source{Settings: map[string]string{"other": "x"}, Logs: []*store.SourceLog{
		// The log has three slots: one with the first entry, an empty one, and an oversized one
		// with all other entries.
		newLog(GossipLog, encodeSlots(encodeEntries(entries[0]), nil, encodeEntries(entries[1:]...))),
		notify,
	}}
	shared, logs, err := convertAll(t, files)
	testcheck.NoError(t, err)
	wantEntries(t, logs[ImportedLog], entries)
	wantSettings := map[string]string{"other": "x", "shards": "imported slots=11,incarnation=9"}
	if !shared.Shared || len(logs) != 2 || shared.Logs[0] != notify || !cmp.Equal(shared.Settings, wantSettings) {
		t.Fatalf("Convert to a shared store = %+v, "+
			"want the imported and notify logs, and the import in its settings", shared)
	}
	_, again, err := convertAll(t, files)
	if err != nil || !cmp.Equal(logs, again, cmp.Comparer(bytes.Equal)) {
		t.Errorf("a second conversion failed (error %v) or gave different slots, want the same slots", err)
	}
	// Convert back while the store has no shards, as if no node had started on it.
	_, logs, err = convertAll(t, shared)
	testcheck.NoError(t, err)
	wantEntries(t, logs[GossipLog], entries)

	// Add events to two shards. Shard 2 must be converted before shard 11, although its name sorts
	// later.
	shards := Shards{Count: 12, Incarnation: 10}
	shared.Settings[ShardsAfterImportSetting] = shards.String()
	shared.Logs = append(shared.Logs,
		newLog("shard-11", encodeSlots([][]byte{[]byte("c")})),
		newLog("shard-2", encodeSlots([][]byte{[]byte("a")}, nil, [][]byte{[]byte("b")})))
	imported := gossip.Vector{n1: 20, n2: 2}
	entries = append(entries,
		gossip.Entry{Origin: shards.Origin(2), Seq: 1, Deps: imported, Data: []byte("a")},
		gossip.Entry{Origin: shards.Origin(2), Seq: 2, Data: []byte("b")},
		gossip.Entry{Origin: shards.Origin(11), Seq: 1, Deps: imported, Data: []byte("c")})
	files, logs, err = convertAll(t, shared)
	testcheck.NoError(t, err)
	wantEntries(t, logs[GossipLog], entries)
	if files.Shared || len(logs) != 2 || !cmp.Equal(files.Settings, map[string]string{"other": "x"}) {
		t.Fatalf("Convert back to files = %+v, want the gossip and notify logs, and no shard settings", files)
	}
	shared, logs, err = convertAll(t, files)
	testcheck.NoError(t, err)
	wantEntries(t, logs[ImportedLog], entries)
	if got, _ := ParseImport(shared.Settings[ShardsSetting]); got.Incarnation != shards.Incarnation {
		t.Errorf("the second import is %+v, want the incarnation of the earlier shards", got)
	}
}

func TestEmptySource(t *testing.T) {
	for _, from := range []*store.Source{{}, {Shared: true, Settings: map[string]string{"shards": "4 1"}}} {
		to, logs, err := convertAll(t, from)
		if err != nil || len(logs) > 0 || len(to.Settings) > 0 {
			t.Errorf("Convert(%+v) = %+v, %v; want no logs and no settings", from, to, err)
		}
	}
}

func TestRejectedSources(t *testing.T) {
	entry := func(origin gossip.Origin, seq uint64) [][]byte {
		return encodeEntries(gossip.Entry{Origin: origin, Seq: seq})
	}
	fileSource := func(name string, slots [][]byte) *store.Source {
		return &store.Source{Logs: []*store.SourceLog{newLog(name, slots)}}
	}
	// sharedSource returns a shared store with one log and the given ShardsSetting. For example, "4
	// 1" means 4 shards with the incarnation 1.
	sharedSource := func(setting, name string) *store.Source {
		source := fileSource(name, encodeSlots(entry(n1, 1)))
		source.Shared = true
		source.Settings = map[string]string{ShardsSetting: setting}
		return source
	}
	valid := encodeSlots(entry(n1, 1), entry(n1, 2))
	other := encodeSlots(entry(n2, 1))
	huge := encodeEntries(gossip.Entry{Origin: n1, Seq: 1, Data: make([]byte, live.LargeBatchBytes)})
	// Each key is a part of the expected error message.
	for want, from := range map[string]*store.Source{
		"`chat erase` was interrupted": fileSource(OldGossipLog, valid),
		"no batch header":              fileSource(GossipLog, [][]byte{[]byte("junk")}),
		"does not follow slot 0":       fileSource(GossipLog, valid[1:]),
		"does not follow slot 1":       fileSource(GossipLog, [][]byte{other[0], valid[1]}),
		"invalid entry":                fileSource(GossipLog, encodeSlots([][]byte{[]byte("junk")})),
		"follows entry 1":              fileSource(GossipLog, encodeSlots(entry(n1, 1), entry(n1, 3))),
		"but the limit is":             fileSource(GossipLog, encodeSlots(huge)),
		"NODE_ID sorts first":          fileSource(GossipLog, encodeSlots(entry(n1, 1), entry(n2, 1))),
		"[shard-0] do not belong":      fileSource("shard-0", valid),
		"[shard-4] do not belong":      sharedSource("4 1", "shard-4"),
		"[imported] do not belong":     sharedSource("4 1", ImportedLog),
		"imported is missing":          sharedSource("imported slots=1,incarnation=7", notifyLog),
		"has 1 slots, want 2":          sharedSource("imported slots=2,incarnation=7", ImportedLog),
		`"4" was not written`:          sharedSource("4", "shard-0"),
		`"99999999999 1" was not`:      sharedSource("99999999999 1", "shard-0"),
	} {
		_, _, err := convertAll(t, from)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Convert returned the error %v, want one that contains %q", err, want)
		}
	}
}
