package queue

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"dongne/full/internal/sharedlog"
	_ "dongne/full/internal/testsize" // fixes rapid's seed

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

const second = int64(1e9)

// testLog drives a Machine and records the slots that it has applied.
type testLog struct {
	machine Machine
	slots   [][]byte
	time    int64
}

func newTestLog() *testLog {
	return &testLog{machine: Machine{State: NewState(), Memory: Memory{}}, time: 1}
}

// submit puts requests into one slot, as a sharedlog.Replica does, and returns their results.
func (l *testLog) submit(requests ...*Request) []Result {
	var encoded [][]byte
	for _, req := range requests {
		encoded = append(encoded, Encode(req))
	}
	at := sharedlog.Position{Slot: uint64(len(l.slots) + 1), Time: l.time}
	b := &sharedlog.Batch{Slot: at.Slot, Time: at.Time}
	results := make([]Result, len(requests))
	var pending []int
	for i, p := range l.machine.Prepare(at, encoded) {
		results[i] = p.Result
		if !p.Done {
			pending = append(pending, i)
			b.Commands = append(b.Commands, sharedlog.Command{Data: p.Commands[0]})
		}
	}
	l.slots = append(l.slots, b.Encode())
	for i, result := range l.machine.Apply(b) {
		results[pending[i]] = result
	}
	l.time++
	return results
}

// replay applies slots to a machine that has already applied all earlier ones.
func replay(t interface{ Fatal(...any) }, m Machine, slots [][]byte) Machine {
	for _, data := range slots {
		b, err := sharedlog.DecodeBatch(data)
		if err != nil {
			t.Fatal(err)
		}
		m.Apply(b)
	}
	return m
}

func (l *testLog) read(t interface{ Fatal(...any) }, partition string, from int64, messages int) []Stored {
	found, err := Read(l.machine.Memory, l.machine.State.Find(partition, from, messages, 1<<20), from, messages)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// send returns a Send with one message for each value.
func send(partition string, values ...string) Send {
	s := Send{Partition: partition, Time: 7}
	for _, v := range values {
		s.Messages = append(s.Messages, Message{Value: []byte(v)})
	}
	return s
}

// formatMessages returns each message in the form "OFFSET VALUE".
func formatMessages(found []Stored) (texts []string) {
	for _, m := range found {
		texts = append(texts, fmt.Sprintf("%d %s", m.Offset, m.Value))
	}
	return texts
}

// The test makes the four kinds of requests in Maelstrom's kafka workload: send, poll,
// commit_offsets and list_committed_offsets. The partitions are called "9" and "10".
func TestKafkaWorkload(t *testing.T) {
	l := newTestLog()
	results := l.submit(&Request{ID: "n1-1", Sends: []Send{send("9", "17")}},
		&Request{ID: "n2-1", Sends: []Send{send("9", "18")}},
		&Request{ID: "n1-2", Sends: []Send{send("10", "1")}})
	l.submit(&Request{ID: "n1-1", Sends: []Send{send("9", "17")}}) // a duplicate from another node
	want := []Result{
		{Placed: []Placement{{Partition: "9", Offset: 0, Messages: 1}}},
		{Placed: []Placement{{Partition: "9", Offset: 1, Messages: 1}}},
		{Placed: []Placement{{Partition: "10", Offset: 0, Messages: 1}}},
	}
	if diff := cmp.Diff(want, results); diff != "" {
		t.Errorf("send (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"0 17", "1 18"}, formatMessages(l.read(t, "9", 0, 100))); diff != "" {
		t.Errorf("poll (-want +got):\n%s", diff)
	}
	// Without AllowRewind, the second commit is ignored.
	l.submit(&Request{Commits: []Commit{{Partition: "9", Offset: 1}}},
		&Request{Commits: []Commit{{Partition: "9", Offset: 0}}})
	if offset, ok := l.machine.State.Committed("", "9"); !ok || offset != 1 {
		t.Errorf("list_committed_offsets: %d, %v; want 1", offset, ok)
	}
	if _, ok := l.machine.State.Committed("", "10"); ok {
		t.Error("list_committed_offsets returned an offset for partition 10, want none")
	}
	l.submit(&Request{Commits: []Commit{{Partition: "9", Offset: 0}}, AllowRewind: true})
	if got := l.machine.State.commits[commitKey{partition: "9"}].offset; got != 0 {
		t.Errorf("offset after a commit with AllowRewind = %d, want 0", got)
	}
}

// naiveQueue is a reference implementation that has no index and never drops anything.
type naiveQueue struct {
	messages map[string][]string // by partition
	commits  map[commitKey]int64
	requests map[string]Request
	results  map[string]Result
}

func (n *naiveQueue) apply(req *Request) (result Result) {
	if before, ok := n.requests[req.ID]; ok && req.ID != "" {
		if before.Fingerprint != req.Fingerprint {
			return Result{Refused: IDReused}
		}
		return Result{Replayed: true, Placed: n.results[req.ID].Placed}
	}
	for _, send := range req.Sends {
		result.Placed = append(result.Placed, Placement{
			Partition: send.Partition,
			Offset:    int64(len(n.messages[send.Partition])),
			Messages:  len(send.Messages),
		})
		for _, m := range send.Messages {
			n.messages[send.Partition] = append(n.messages[send.Partition], string(m.Value))
		}
	}
	for _, c := range req.Commits {
		key := commitKey{req.Group, c.Partition}
		if before, ok := n.commits[key]; !ok || req.AllowRewind || c.Offset > before {
			n.commits[key] = c.Offset
		}
	}
	n.requests[req.ID], n.results[req.ID] = *req, result
	return result
}

var drawRequest = rapid.Custom(func(t *rapid.T) *Request {
	req := &Request{}
	if rapid.Bool().Draw(t, "named") {
		req.ID = rapid.SampledFrom([]string{"a", "b", "c", "d", "e"}).Draw(t, "id")
		req.Fingerprint = uint64(rapid.IntRange(1, 2).Draw(t, "fingerprint"))
	}
	partition := rapid.SampledFrom([]string{"0", "1", "2"})
	for range rapid.IntRange(0, 3).Draw(t, "sends") {
		texts := rapid.SliceOfN(rapid.StringN(0, 9, 300), 1, 4).Draw(t, "texts")
		req.Sends = append(req.Sends, send(partition.Draw(t, "partition"), texts...))
	}
	if rapid.Bool().Draw(t, "commits") {
		req.Group = rapid.SampledFrom([]string{"g", "h"}).Draw(t, "group")
		req.AllowRewind = rapid.Bool().Draw(t, "allow rewind")
		req.Commits = []Commit{{partition.Draw(t, "of"), rapid.Int64Range(0, 99).Draw(t, "offset")}}
	}
	return req
})

// TestModel compares the State with naiveQueue. It also checks that replaying the slots, from the
// start or from a snapshot, produces the same state.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := newTestLog()
		n := &naiveQueue{
			messages: map[string][]string{},
			commits:  map[commitKey]int64{},
			requests: map[string]Request{},
			results:  map[string]Result{},
		}
		if rapid.Bool().Draw(t, "retention") {
			l.submit(&Request{
				Config: &Config{
					RetainBytes: rapid.Int64Range(1000, 9000).Draw(t, "bytes"),
					RetainFor:   rapid.Int64Range(1, 900).Draw(t, "for") * second,
				},
			})
		}
		var snapshot []byte
		snapshotSlot := 0
		for range rapid.IntRange(1, 30).Draw(t, "slots") {
			l.time += rapid.Int64Range(0, 100).Draw(t, "pause") * second
			requests := rapid.SliceOfN(drawRequest, 1, 3).Draw(t, "requests")
			var want []Result
			for _, req := range requests {
				want = append(want, n.apply(req))
			}
			if diff := cmp.Diff(want, l.submit(requests...)); diff != "" {
				t.Fatalf("slot %d (-want +got):\n%s", len(l.slots), diff)
			}
			n.compare(t, l)
			if rapid.IntRange(0, 9).Draw(t, "snapshot") == 0 {
				snapshot, snapshotSlot = l.machine.State.Snapshot(), len(l.slots)
			}
		}
		want := l.machine.State.Snapshot()
		if !bytes.Equal(want, replay(t, Machine{State: NewState()}, l.slots).State.Snapshot()) {
			t.Fatal("replaying the same slots produced a different snapshot")
		}
		if snapshot == nil {
			return
		}
		restored := NewState()
		if err := restored.Restore(snapshot); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(want, replay(t, Machine{State: restored}, l.slots[snapshotSlot:]).State.Snapshot()) {
			t.Fatal("restoring a snapshot and applying the later slots produced a different snapshot")
		}
	})
}

// compare checks the bounds, a random read of each partition, and all commits against the model.
func (n *naiveQueue) compare(t *rapid.T, l *testLog) {
	for _, name := range sortedKeys(n.messages) {
		messages := n.messages[name]
		first, next := l.machine.State.Bounds(name)
		if next != int64(len(messages)) {
			t.Fatalf("partition %s ends at %d, want %d", name, next, len(messages))
		}
		from, limit := rapid.Int64Range(0, next).Draw(t, "from"), rapid.IntRange(1, 9).Draw(t, "limit")
		var want []string
		for i := max(from, first); i < next && len(want) < limit; i++ {
			want = append(want, fmt.Sprintf("%d %s", i, messages[i]))
		}
		if l.machine.State.Find(name, from, 0, 1<<20) != nil {
			t.Fatal("Find with a limit of 0 messages returned runs, want nil")
		}
		if diff := cmp.Diff(want, formatMessages(l.read(t, name, from, limit))); diff != "" {
			t.Fatalf("read %s from %d, %d messages (-want +got):\n%s", name, from, limit, diff)
		}
	}
	for key, want := range n.commits {
		if got, ok := l.machine.State.Committed(key.group, key.partition); !ok || got != want {
			t.Fatalf("committed %v = %d, %v; want %d", key, got, ok, want)
		}
	}
}

// The retained size or age differs from the configured limit by at most one span, which is 1/64 of
// the limit.
func TestRetentionIsAccurateToOneSpan(t *testing.T) {
	req := &Request{Sends: []Send{send("0", "")}}
	// Size the value so that each slot takes 1000 bytes. Subtract 2, because the length prefixes of
	// the value and of its run each grow by one byte.
	req.Sends[0].Messages[0].Value = make([]byte, 1000-slotOverheadBytes-len(Encode(req))-2)
	for name, c := range map[string]struct {
		config           Config
		wantMin, wantMax int // retained messages
	}{
		// The test writes one message of 1000 bytes per second.
		"bytes": {config: Config{RetainBytes: 64_000}, wantMin: 64, wantMax: 64},
		"time":  {config: Config{RetainFor: 640 * second}, wantMin: 641, wantMax: 650},
	} {
		l := newTestLog()
		l.submit(&Request{Config: &c.config})
		minRetained, maxRetained := 1<<30, 0
		for i := range 2000 {
			l.time += second - 1 // submit adds the last nanosecond
			l.submit(req)
			if i > 1000 { // the limit has been reached by now
				first, next := l.machine.State.Bounds("0")
				retained := int(next - first)
				minRetained, maxRetained = min(minRetained, retained), max(maxRetained, retained)
			}
		}
		if minRetained != c.wantMin || maxRetained != c.wantMax {
			t.Errorf("%s: %d to %d messages are retained, want %d to %d",
				name, minRetained, maxRetained, c.wantMin, c.wantMax)
		}
		s := l.machine.State
		if first, next := s.Bounds("0"); s.Floor() != uint64(len(l.slots))-uint64(next-first)+1 {
			t.Errorf("%s: after %d slots, Floor() = %d; want the slot of the oldest of the %d retained messages",
				name, len(l.slots), s.Floor(), next-first)
		}
		if c.config.RetainFor == 0 {
			continue
		}
		if s.Due(l.time) || !s.Due(l.time+641*second) {
			t.Errorf("Due = %v now and %v after the limit, want false and true",
				s.Due(l.time), s.Due(l.time+641*second))
		}
		l.time += 641 * second
		l.submit(&Request{})
		if s.Floor() != uint64(len(l.slots))+1 || s.Due(l.time+1e6*second) {
			t.Errorf("after all messages expired, Floor() = %d; want %d and nothing due",
				s.Floor(), len(l.slots)+1)
		}
	}
}

func TestRequestIDsExpireAfterAnHour(t *testing.T) {
	l := newTestLog()
	req := &Request{ID: "a", Sends: []Send{send("0", "x")}}
	l.submit(req)
	l.time += idRetention / 2
	l.submit(&Request{}) // advance in steps, because nothing expires right after a large clock jump
	l.time += idRetention/2 - 1
	if got := l.submit(req)[0]; !got.Replayed {
		t.Errorf("duplicate within the hour = %+v, want a replay", got)
	}
	l.time += second
	l.submit(&Request{})
	if got := l.submit(req)[0]; got.Replayed || got.Placed[0].Offset != 1 {
		t.Errorf("duplicate after the hour = %+v, want a new message at offset 1", got)
	}
	if len(l.machine.State.appliedByID) != 1 || len(l.machine.State.appliedOrder) != 1 {
		t.Error("the expired ID is still stored, want only the new one")
	}
}

// A clock that is briefly ahead must not cause messages to be dropped early. After the clock is
// corrected, the messages must expire on time.
func TestRetentionSurvivesClockThatWasAhead(t *testing.T) {
	const day = 24 * 3600 * second
	l := newTestLog()
	l.submit(&Request{Config: &Config{RetainFor: day}})
	l.submit(&Request{Sends: []Send{send("0", "before")}})
	correctTime := l.time
	l.time += 3650 * day
	l.submit(&Request{Sends: []Send{send("0", "meanwhile")}})
	l.machine.Correct(correctTime, l.time-correctTime)
	l.machine.SetClock(sharedlog.Clock{{From: l.time + 1, Ahead: l.time - correctTime}})
	initialFloor := l.machine.State.Floor()
	for range 30 {
		l.time += day / 30
		l.submit(&Request{})
		elapsed := l.time - correctTime - 3650*day
		if l.machine.State.Floor() != initialFloor && elapsed < day*9/10 {
			t.Fatalf("messages were dropped after %d s, want them retained for a day", elapsed/second)
		}
	}
	for range 3 {
		l.time += day / 30
		l.submit(&Request{})
	}
	if l.machine.State.Floor() == initialFloor {
		t.Error("messages are still retained after more than a day, want them dropped")
	}
}

func TestPartitionAndCommitLimits(t *testing.T) {
	l := newTestLog()
	var sends []Send
	for i := range MaxPartitions {
		sends = append(sends, send(fmt.Sprint(i), "x"))
	}
	got := l.submit(
		&Request{Sends: sends},
		&Request{Sends: []Send{send("one more", "x")}},
		&Request{Sends: []Send{send("7", "x")}},
	)
	if got[0].Refused != "" || got[1].Refused != TooManyPartitions || got[2].Refused != "" {
		t.Errorf("Refused = %q, %q, %q; want only the second to be TooManyPartitions",
			got[0].Refused, got[1].Refused, got[2].Refused)
	}
	var commits []Commit
	for i := range MaxCommits {
		commits = append(commits, Commit{fmt.Sprint(i), 1})
	}
	extraCommit := &Request{Group: "h", Commits: commits[:1]}
	got = l.submit(&Request{Group: "g", Commits: commits}, extraCommit)
	if got[0].Refused != "" || got[1].Refused != TooManyCommits {
		t.Errorf("Refused = %q, %q; want only the second to be TooManyCommits", got[0].Refused, got[1].Refused)
	}
	l.time += commitRetention + 2
	if got := l.submit(extraCommit); got[0].Refused != "" || len(l.machine.State.commits) != 1 {
		t.Errorf("after the old commits expired: Refused = %q with %d commits, want success and 1",
			got[0].Refused, len(l.machine.State.commits))
	}
}

// TestStoredBytes checks that a command and a snapshot have the same encodings as in version
// 0.2.0. It also checks that truncated encodings are rejected, and that flipped bits cause no
// panic.
func TestStoredBytes(t *testing.T) {
	l := newTestLog()
	l.submit(&Request{
		ID:          "a",
		Fingerprint: 5,
		Sends:       []Send{send("0", "x", "yy")},
		Group:       "g",
		AllowRewind: true,
		Commits:     []Commit{{Partition: "0", Offset: 300}},
		Config:      &Config{Partitions: 9, RetainBytes: 1000, RetainFor: 2000},
	})
	command := []byte("\x01a\x05\x00\x00\x00\x00\x00\x00\x00\x01\t\xe8\a\xd0\x0f\x01\x010\x02\x0f" +
		"\a\x00\x00\x00\x00\x00\x00\x00\x00\x01x\x00\x02yy\x01\x01g\x01\x010\xac\x02")
	snapshot := []byte(
		"dQS1\x01\x01\x8c\x01\t\xe8\a\xd0\x0f\x01\x010\x02\x01\x00\x01f\x0f\x01\x01g\x010\xac\x02\x01" +
			"\x01\x01a\x05\x00\x00\x00\x00\x00\x00\x00\x01\x01\x010\x00\x02\x01\x01\x01\x01\x8c\x01")
	if got := l.machine.Memory[1][0].Data; !bytes.Equal(got, command) {
		t.Errorf("Encode = %q, want %q", got, command)
	}
	restored := NewState()
	if err := restored.Restore(snapshot); err != nil {
		t.Fatal(err)
	}
	for _, s := range []*State{l.machine.State, restored} {
		if got := s.Snapshot(); !bytes.Equal(got, snapshot) {
			t.Errorf("Snapshot() = %q, want %q", got, snapshot)
		}
	}
	for name, data := range map[string][]byte{"snapshot": snapshot, "command": command} {
		for cut := range data {
			if _, err := decode(data[:cut]); err == nil {
				t.Errorf("decode accepted the %s truncated to %d bytes", name, cut)
			}
			if err := NewState().Restore(data[:cut]); err == nil {
				t.Errorf("Restore accepted the %s truncated to %d bytes", name, cut)
			}
			for bit := range 8 {
				flipped := slices.Clone(data)
				flipped[cut] ^= 1 << bit
				decode(flipped)
				NewState().Restore(flipped)
			}
		}
	}
}

func TestPartitionOf(t *testing.T) {
	count := make([]int, 16)
	for i := range 16_000 {
		count[PartitionOf(fmt.Appendf(nil, "user-%d", i), len(count))]++
	}
	if low, high := slices.Min(count), slices.Max(count); low < 800 || high > 1200 {
		t.Errorf("keys per partition = %v, want 800 to 1200 each", count)
	}
	const checkValue = 0xcbf43926 // the CRC-32 of "123456789"
	if got := PartitionOf([]byte("123456789"), 1<<31-1); got != checkValue%(1<<31-1) {
		t.Errorf("PartitionOf(123456789) = %d, want the CRC-32 check value modulo n", got)
	}
}
