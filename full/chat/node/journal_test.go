package node

import (
	"bytes"
	"math"
	"slices"
	"testing"

	"dongne/full/chat/room"
	"dongne/full/internal/gossip"
	"dongne/full/internal/history"
	"dongne/full/internal/testutil/testcheck"

	"pgregory.net/rapid"
)

// TestJournalMatchesEntryList compares the journal with a plain list of entries. It checks the text
// of the current position, the records after a vector, and the entries of one origin.
func TestJournalMatchesEntryList(t *testing.T) {
	const entryBytes = 20
	rapid.Check(t, func(t *rapid.T) {
		origins := []gossip.Origin{
			{Node: "n1", Incarnation: 7}, {Node: "n1", Incarnation: 1 << 40},
			{Node: "n10", Incarnation: 3}, {Node: "n-2", Incarnation: 1},
		}
		j := newJournal(history.New())
		current := newPosition()
		var all []gossip.Entry
		for range rapid.IntRange(0, 40).Draw(t, "entries") {
			o := rapid.SampledFrom(origins).Draw(t, "origin")
			e := gossip.Entry{Origin: o, Seq: j.have[o] + 1}
			command := bytes.Repeat([]byte{byte(len(all))}, entryBytes)
			r := j.add(entryID{o, e.Seq}, 0, command, command[4:])
			current.advance(e.Origin, e.Seq, r.checksum)
			all = append(all, e)
		}
		wantText := cursor{seen: j.have, sum: j.checksum(j.have)}.String()
		if len(all) > 0 && (current.text != wantText || j.endPosition().text != wantText) {
			t.Fatalf("position = %q, endPosition = %q, want %q", current.text, j.endPosition().text, wantText)
		}
		seen := gossip.Vector{}
		for _, o := range origins {
			seen[o] = rapid.Uint64Range(0, 15).Draw(t, "seen") // may exceed the number of entries
		}
		var want []uint32
		for i, e := range all {
			if e.Seq > seen[e.Origin] {
				want = append(want, uint32(i))
			}
		}
		if got, ok := j.recordsAfter(seen, len(all)); !ok || !slices.Equal(got, want) {
			t.Fatalf("recordsAfter(%v) = %v, %v; want %v", seen, got, ok, want)
		}
		if len(want) > 0 {
			if _, ok := j.recordsAfter(seen, len(want)-1); ok {
				t.Fatalf("recordsAfter(%v) succeeded with a limit that is too small, want false", seen)
			}
		}
		o := rapid.SampledFrom(origins).Draw(t, "asked")
		after := rapid.Uint64Range(0, 12).Draw(t, "after")
		maxBytes := rapid.IntRange(0, 200).Draw(t, "bytes")
		records := j.originCommands(o, after, maxBytes)
		fitting := max(1, maxBytes/entryBytes)
		available := max(0, int(j.have[o])-int(after))
		if want := min(fitting, available); len(records) != want {
			t.Fatalf("originCommands(%v, %d, %d) has %d records, want %d",
				o, after, maxBytes, len(records), want)
		}
		for i, r := range records {
			// Every byte of a command is the index of its entry.
			if e := all[r[0]]; e.Origin != o || e.Seq != after+1+uint64(i) {
				t.Fatalf("originCommands(%v, %d, %d)[%d] = %v:%d, want that origin's next entry",
					o, after, maxBytes, i, e.Origin, e.Seq)
			}
		}
	})
}

// Events from other nodes are verified against their checksum.
func TestCorruptEventIsRejected(t *testing.T) {
	event := room.Event{Kind: room.Renamed, ID: room.NewClock("n2").Next(now)}
	data := event.Encode()
	testcheck.NoError(t, new(request).addEvent(data))
	data[7] ^= 1
	if new(request).addEvent(data) == nil {
		t.Error("addEvent accepted an event with a flipped bit, want an error")
	}
}

func TestCoveredBy(t *testing.T) {
	a, b := gossip.Origin{Node: "a", Incarnation: 1}, gossip.Origin{Node: "b", Incarnation: 1}
	j := newJournal(history.New())
	add := func(o gossip.Origin, id room.ID) {
		data := (&room.Event{Kind: room.Posted, ID: id}).Encode()
		j.add(entryID{o, j.have[o] + 1}, 0, data, data)
	}
	add(a, 10)
	add(a, 40)
	add(b, 20) // arrives after an event with a higher ID
	add(b, 30)
	// In each case, covered is the expected result for each of the four records above, and below is
	// the lowest ID that the vector does not cover.
	for _, test := range []struct {
		seen    gossip.Vector
		covered []bool
		below   room.ID
	}{
		{gossip.Vector{a: 2, b: 2}, []bool{true, true, true, true}, math.MaxUint64},
		{gossip.Vector{a: 1, b: 2}, []bool{true, false, true, true}, 40},
		{gossip.Vector{a: 1, b: 1}, []bool{true, false, true, false}, 30},
		{gossip.Vector{a: 9}, []bool{true, true, false, false}, 20},
	} {
		covers, below := j.coveredBy(test.seen.String())
		covered := []bool{covers(0), covers(1), covers(2), covers(3)}
		if !slices.Equal(covered, test.covered) || below != test.below {
			t.Errorf("%v covers %v and all below %d, want %v and %d",
				test.seen, covered, below, test.covered, test.below)
		}
	}
}
