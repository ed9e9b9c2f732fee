package queue

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"dongne/internal/sharedlog"
	_ "dongne/internal/testsize" // fixes rapid's seed

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

const second = int64(1e9)

// world is a machine, and the slots that it was given.
type world struct {
	machine Machine
	slots   [][]byte
	time    int64
}

func newWorld() *world { return &world{machine: Machine{State: NewState(), Memory: Memory{}}, time: 1} }

// do puts requests into one slot, as a sharedlog.Replica does, and returns their results.
func (w *world) do(requests ...*Request) []Result {
	var encoded [][]byte
	for _, q := range requests {
		encoded = append(encoded, Encode(q))
	}
	at := sharedlog.Position{Slot: uint64(len(w.slots) + 1), Time: w.time}
	b := &sharedlog.Batch{Slot: at.Slot, Time: at.Time}
	results := make([]Result, len(requests))
	var open []int
	for i, p := range w.machine.Prepare(at, encoded) {
		if results[i] = p.Result; !p.Done {
			open = append(open, i)
			b.Commands = append(b.Commands, sharedlog.Command{Data: p.Commands[0]})
		}
	}
	w.slots = append(w.slots, b.Encode())
	for i, result := range w.machine.Apply(b) {
		results[open[i]] = result
	}
	w.time++
	return results
}

// replay applies slots to a machine that has those before them.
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

func (w *world) read(t interface{ Fatal(...any) }, partition string, from int64, messages int) []Stored {
	found, err := Read(w.machine.Memory, w.machine.State.Find(partition, from, messages, 1<<20), from, messages)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func send(partition string, values ...string) Send {
	s := Send{Partition: partition, Time: 7}
	for _, v := range values {
		s.Messages = append(s.Messages, Message{Value: []byte(v)})
	}
	return s
}

func values(found []Stored) (texts []string) {
	for _, m := range found {
		texts = append(texts, fmt.Sprintf("%d %s", m.Offset, m.Value))
	}
	return texts
}

// The four requests of Maelstrom's kafka workload, as its node will make them.
func TestKafkaWorkload(t *testing.T) {
	w := newWorld()
	results := w.do(&Request{ID: "n1-1", Sends: []Send{send("9", "17")}}, &Request{ID: "n2-1", Sends: []Send{send("9", "18")}},
		&Request{ID: "n1-2", Sends: []Send{send("10", "1")}})
	w.do(&Request{ID: "n1-1", Sends: []Send{send("9", "17")}}) // by another node, that was asked the same
	want := []Result{{Placed: []Placed{{"9", 0, 1}}}, {Placed: []Placed{{"9", 1, 1}}}, {Placed: []Placed{{"10", 0, 1}}}}
	if diff := cmp.Diff(want, results); diff != "" {
		t.Errorf("send (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"0 17", "1 18"}, values(w.read(t, "9", 0, 100))); diff != "" {
		t.Errorf("poll (-want +got):\n%s", diff)
	}
	w.do(&Request{Commits: []Commit{{"9", 1}}}, &Request{Commits: []Commit{{"9", 0}}})
	if offset, ok := w.machine.State.Committed("", "9"); !ok || offset != 1 {
		t.Errorf("list_committed_offsets: %d, %v; want 1", offset, ok)
	}
	if _, ok := w.machine.State.Committed("", "10"); ok {
		t.Error("list_committed_offsets: 10 has one")
	}
	if w.do(&Request{Commits: []Commit{{"9", 0}}, Back: true}); w.machine.State.commits[reader{"", "9"}].offset != 0 {
		t.Error("a commit that may go back did not")
	}
}

// naive is a queue without any index, and without forgetting.
type naive struct {
	messages map[string][]string // by partition
	commits  map[reader]int64
	done     map[string]Request
	answers  map[string]Result
}

func (n *naive) do(q *Request) (result Result) {
	if before, ok := n.done[q.ID]; ok && q.ID != "" {
		if before.Print != q.Print {
			return Result{Refused: IDReused}
		}
		return Result{Replayed: true, Placed: n.answers[q.ID].Placed}
	}
	for _, send := range q.Sends {
		result.Placed = append(result.Placed, Placed{send.Partition, int64(len(n.messages[send.Partition])), len(send.Messages)})
		for _, m := range send.Messages {
			n.messages[send.Partition] = append(n.messages[send.Partition], string(m.Value))
		}
	}
	for _, c := range q.Commits {
		who := reader{q.Group, c.Partition}
		if before, ok := n.commits[who]; !ok || q.Back || c.Offset > before {
			n.commits[who] = c.Offset
		}
	}
	n.done[q.ID], n.answers[q.ID] = *q, result
	return result
}

var drawRequest = rapid.Custom(func(t *rapid.T) *Request {
	q := &Request{}
	if rapid.Bool().Draw(t, "named") {
		q.ID, q.Print = rapid.SampledFrom([]string{"a", "b", "c", "d", "e"}).Draw(t, "id"), uint64(rapid.IntRange(1, 2).Draw(t, "print"))
	}
	partition := rapid.SampledFrom([]string{"0", "1", "2"})
	for range rapid.IntRange(0, 3).Draw(t, "sends") {
		texts := rapid.SliceOfN(rapid.StringN(0, 9, 300), 1, 4).Draw(t, "texts")
		q.Sends = append(q.Sends, send(partition.Draw(t, "partition"), texts...))
	}
	if rapid.Bool().Draw(t, "commits") {
		q.Group, q.Back = rapid.SampledFrom([]string{"g", "h"}).Draw(t, "group"), rapid.Bool().Draw(t, "back")
		q.Commits = []Commit{{partition.Draw(t, "of"), rapid.Int64Range(0, 99).Draw(t, "offset")}}
	}
	return q
})

// TestModel compares with the naive queue; and a snapshot taken anywhere, with the slots after it, is the same as all slots.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		n := &naive{map[string][]string{}, map[reader]int64{}, map[string]Request{}, map[string]Result{}}
		if rapid.Bool().Draw(t, "retention") {
			w.do(&Request{Config: &Config{RetainBytes: rapid.Int64Range(1000, 9000).Draw(t, "bytes"), RetainFor: rapid.Int64Range(1, 900).Draw(t, "for") * second}})
		}
		var snapshot []byte
		at := 0
		for range rapid.IntRange(1, 30).Draw(t, "slots") {
			w.time += rapid.Int64Range(0, 100).Draw(t, "pause") * second
			requests := rapid.SliceOfN(drawRequest, 1, 3).Draw(t, "requests")
			var want []Result
			for _, q := range requests {
				want = append(want, n.do(q))
			}
			if diff := cmp.Diff(want, w.do(requests...)); diff != "" {
				t.Fatalf("slot %d (-want +got):\n%s", len(w.slots), diff)
			}
			n.compare(t, w)
			if rapid.IntRange(0, 9).Draw(t, "snapshot") == 0 {
				snapshot, at = w.machine.State.Snapshot(), len(w.slots)
			}
		}
		want := w.machine.State.Snapshot()
		if !bytes.Equal(want, replay(t, Machine{State: NewState()}, w.slots).State.Snapshot()) {
			t.Fatal("the same slots make another state")
		}
		if snapshot == nil {
			return
		}
		restored := NewState()
		if err := restored.Restore(snapshot); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(want, replay(t, Machine{State: restored}, w.slots[at:]).State.Snapshot()) {
			t.Fatal("a snapshot and the slots after it make another state")
		}
	})
}

// compare reads what there is.
func (n *naive) compare(t *rapid.T, w *world) {
	for _, name := range sortedKeys(n.messages) {
		messages := n.messages[name]
		first, next := w.machine.State.Bounds(name)
		if next != int64(len(messages)) {
			t.Fatalf("partition %s ends at %d, want %d", name, next, len(messages))
		}
		from, limit := rapid.Int64Range(0, next).Draw(t, "from"), rapid.IntRange(1, 9).Draw(t, "limit")
		var want []string
		for i := max(from, first); i < next && len(want) < limit; i++ {
			want = append(want, fmt.Sprintf("%d %s", i, messages[i]))
		}
		if w.machine.State.Find(name, from, 0, 1<<20) != nil {
			t.Fatal("where no messages are asked for, runs are found")
		}
		if diff := cmp.Diff(want, values(w.read(t, name, from, limit))); diff != "" {
			t.Fatalf("read %s from %d, %d messages (-want +got):\n%s", name, from, limit, diff)
		}
	}
	for who, want := range n.commits {
		if got, ok := w.machine.State.Committed(who.group, who.partition); !ok || got != want {
			t.Fatalf("committed %v = %d, %v; want %d", who, got, ok, want)
		}
	}
}

// What is kept is what was set, to a 64th.
func TestRetention(t *testing.T) {
	q := &Request{Sends: []Send{send("0", "")}}
	q.Sends[0].Messages[0].Value = make([]byte, 1000-slotBytes-len(Encode(q))-2) // lengths from 128 on take a byte more
	for name, c := range map[string]struct {
		config     Config
		least, top int // messages that are kept
	}{
		"bytes": {Config{RetainBytes: 64_000}, 64, 64},
		"time":  {Config{RetainFor: 640 * second}, 641, 650},
	} {
		w := newWorld()
		w.do(&Request{Config: &c.config})
		least, top := 1<<30, 0
		for i := range 2000 {
			w.time += second - 1
			w.do(q)
			if first, next := w.machine.State.Bounds("0"); i > 1000 {
				least, top = min(least, int(next-first)), max(top, int(next-first))
			}
		}
		if least != c.least || top != c.top {
			t.Errorf("%s: %d to %d messages are kept, want %d to %d", name, least, top, c.least, c.top)
		}
		s := w.machine.State
		if first, next := s.Bounds("0"); s.Floor() != uint64(len(w.slots))-uint64(next-first)+1 {
			t.Errorf("%s: of %d slots the first that is needed is %d, and %d messages are kept", name, len(w.slots), s.Floor(), next-first)
		}
		if c.config.RetainFor == 0 {
			continue
		}
		if s.Due(w.time) || !s.Due(w.time+641*second) {
			t.Errorf("due now: %v; later: %v", s.Due(w.time), s.Due(w.time+641*second))
		}
		w.time += 641 * second
		if w.do(&Request{}); s.Floor() != uint64(len(w.slots))+1 || s.Due(w.time+1e6*second) {
			t.Errorf("all are too old, and slot %d is still needed", s.Floor())
		}
	}
}

// An ID is remembered for an hour.
func TestIDsAreForgotten(t *testing.T) {
	w := newWorld()
	q := &Request{ID: "a", Sends: []Send{send("0", "x")}}
	w.do(q)
	w.time += idsFor / 2
	w.do(&Request{}) // a leap of the clock would be waited out
	w.time += idsFor/2 - 1
	if got := w.do(q)[0]; !got.Replayed {
		t.Errorf("within the hour: %+v", got)
	}
	w.time += second
	w.do(&Request{})
	if got := w.do(q)[0]; got.Replayed || got.Placed[0].Offset != 1 {
		t.Errorf("after it: %+v", got)
	}
	if len(w.machine.State.done) != 1 || len(w.machine.State.order) != 1 {
		t.Error("the old one is still there")
	}
}

// A clock that is ahead for a moment drops no message, and what it wrote is dropped in its time.
func TestClockThatWasAhead(t *testing.T) {
	const day = 24 * 3600 * second
	w := newWorld()
	w.do(&Request{Config: &Config{RetainFor: day}})
	w.do(&Request{Sends: []Send{send("0", "before")}})
	began := w.time
	w.time += 3650 * day
	w.do(&Request{Sends: []Send{send("0", "meanwhile")}})
	w.machine.Correct(began, w.time-began)
	w.machine.SetClock(sharedlog.Clock{{From: w.time + 1, Ahead: w.time - began}})
	first := w.machine.State.Floor()
	for range 30 {
		w.time += day / 30
		w.do(&Request{})
		if now := w.machine.State.Floor(); now != first && w.time-began-3650*day < day*9/10 {
			t.Fatalf("messages were dropped after %d s", (w.time-began)/second)
		}
	}
	for range 3 {
		w.time += day / 30
		w.do(&Request{})
	}
	if w.machine.State.Floor() == first {
		t.Error("after more than a day the messages are still there")
	}
}

func TestLimits(t *testing.T) {
	w := newWorld()
	var sends []Send
	for i := range PartitionsMax {
		sends = append(sends, send(fmt.Sprint(i), "x"))
	}
	if got := w.do(&Request{Sends: sends}, &Request{Sends: []Send{send("one more", "x")}}, &Request{Sends: []Send{send("7", "x")}}); got[0].Refused != "" ||
		got[1].Refused != TooManyPartitions || got[2].Refused != "" {
		t.Errorf("%q, %q, %q", got[0].Refused, got[1].Refused, got[2].Refused)
	}
	var commits []Commit
	for i := range CommitsMax {
		commits = append(commits, Commit{fmt.Sprint(i), 1})
	}
	late := &Request{Group: "h", Commits: commits[:1]}
	if got := w.do(&Request{Group: "g", Commits: commits}, late); got[0].Refused != "" || got[1].Refused != TooManyCommits {
		t.Errorf("%q, %q", got[0].Refused, got[1].Refused)
	}
	w.time += commitsFor + 2
	if got := w.do(late); got[0].Refused != "" || len(w.machine.State.commits) != 1 {
		t.Errorf("%q, and %d commits after their time", got[0].Refused, len(w.machine.State.commits))
	}
}

// TestStoredBytes pins the command and the snapshot that 69627d4 wrote, and damages them.
func TestStoredBytes(t *testing.T) {
	w := newWorld()
	w.do(&Request{ID: "a", Print: 5, Sends: []Send{send("0", "x", "yy")}, Group: "g", Back: true,
		Commits: []Commit{{"0", 300}}, Config: &Config{9, 1000, 2000}})
	command := []byte("\x01a\x05\x00\x00\x00\x00\x00\x00\x00\x01\t\xe8\a\xd0\x0f\x01\x010\x02\x0f" +
		"\a\x00\x00\x00\x00\x00\x00\x00\x00\x01x\x00\x02yy\x01\x01g\x01\x010\xac\x02")
	snapshot := []byte("dQS1\x01\x01\x8c\x01\t\xe8\a\xd0\x0f\x01\x010\x02\x01\x00\x01f\x0f\x01\x01g\x010\xac\x02\x01" +
		"\x01\x01a\x05\x00\x00\x00\x00\x00\x00\x00\x01\x01\x010\x00\x02\x01\x01\x01\x01\x8c\x01")
	if got := w.machine.Memory[1][0].Data; !bytes.Equal(got, command) {
		t.Errorf("command %q", got)
	}
	restored := NewState()
	if err := restored.Restore(snapshot); err != nil {
		t.Fatal(err)
	}
	for _, s := range []*State{w.machine.State, restored} {
		if got := s.Snapshot(); !bytes.Equal(got, snapshot) {
			t.Errorf("snapshot %q", got)
		}
	}
	for name, data := range map[string][]byte{"snapshot": snapshot, "command": command} {
		for cut := range data {
			if _, err := decode(data[:cut]); err == nil {
				t.Errorf("%s: %d bytes are a command", name, cut)
			}
			if err := NewState().Restore(data[:cut]); err == nil {
				t.Errorf("%s: %d bytes are a snapshot", name, cut)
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
		t.Errorf("of 1000 keys each, the partitions have %v", count)
	}
	if got := PartitionOf([]byte("123456789"), 1<<31-1); got != 0xcbf43926%(1<<31-1) { // the check value of CRC-32
		t.Errorf("PartitionOf(123456789) = %d", got)
	}
}
