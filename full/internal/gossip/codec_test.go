package gossip

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	_ "dongne/full/internal/testsize" // fixes rapid's seed

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

var (
	genOrigin = rapid.Custom(func(t *rapid.T) Origin {
		return Origin{
			Node:        rapid.StringMatching(`[A-Za-z0-9_.-]{1,64}`).Draw(t, "node"),
			Incarnation: rapid.Uint64().Draw(t, "incarnation"),
		}
	})
	genSeq    = rapid.Uint64Range(1, seqLimit-1)
	genVector = rapid.Custom(func(t *rapid.T) Vector {
		return Vector(rapid.MapOfN(genOrigin, genSeq, 0, 6).Draw(t, "vector"))
	})
	genEntry = rapid.Custom(func(t *rapid.T) Entry {
		e := Entry{
			Origin: genOrigin.Draw(t, "origin"),
			Seq:    genSeq.Draw(t, "seq"),
			Deps:   genVector.Draw(t, "deps"),
			Data:   rapid.SliceOf(rapid.Byte()).Draw(t, "data"),
		}
		delete(e.Deps, e.Origin)
		return e
	})
	genMessage = rapid.Custom(func(t *rapid.T) Message {
		flag := func(name string) bool { return rapid.Bool().Draw(t, name) }
		m := Message{
			Sender:  rapid.Uint64().Draw(t, "sender"),
			Heard:   rapid.Uint64().Draw(t, "heard"),
			Ask:     flag("ask"),
			Answer:  flag("answer"),
			Relay:   flag("relay"),
			Hub:     flag("hub"),
			HasHash: flag("hash"),
		}
		if m.HasHash {
			m.Hash = rapid.Uint64().Draw(t, "hash")
		}
		if flag("vector") {
			m.Vector = genVector.Draw(t, "vector")
		}
		if entries := rapid.SliceOfN(genEntry, 0, 4).Draw(t, "entries"); len(entries) > 0 {
			m.Entries = entries
		}
		return m
	})
)

func TestRoundTrips(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := genVector.Draw(t, "v")
		if got, err := ParseVector(v.String()); err != nil || !cmp.Equal(v, got) {
			t.Errorf("ParseVector(%q) = %v, %v; want the original vector", v.String(), got, err)
		}
		if got, err := ParseBinaryVector(v.AppendBinary(nil)); err != nil || !cmp.Equal(v, got) {
			t.Errorf("ParseBinaryVector of %q = %v, %v; want the original vector", v, got, err)
		}
		e := genEntry.Draw(t, "e")
		if got, err := ParseEntry(e.AppendBinary(nil)); err != nil || cmp.Diff(e, got) != "" {
			t.Errorf("ParseEntry mismatch (-want +got): %v\n%s", err, cmp.Diff(e, got))
		}
		m := genMessage.Draw(t, "m")
		if got, err := ParseMessage(m.AppendBinary(nil)); err != nil || cmp.Diff(m, got) != "" {
			t.Errorf("ParseMessage mismatch (-want +got): %v\n%s", err, cmp.Diff(m, got))
		}
	})
}

func TestVectorText(t *testing.T) {
	// Each key of a Vector is a node and its incarnation. In the text, the numbers are in base 36.
	v := Vector{{"n2", 35}: 3, {"n1", 36}: 1296, {"n.1-a_", 1}: 36, {"n3", 1}: 0}
	if got, want := v.String(), "n.1-a_.1:10,n1.10:100,n2.z:3"; got != want {
		t.Errorf("String() = %q, want %q", got, want)
	}
	// Each key is an invalid text, and each value is a part of its error. The long numbers that
	// start with 3w5e are just below and exactly 2^64.
	for text, want := range map[string]string{
		"n1":                             "byte 0: expected node",
		"n1.a":                           "byte 0: expected node",
		"n1:1":                           "byte 0: expected node",
		"n1.a:":                          "not a number",
		"n1.:1":                          "not a number",
		".a:1":                           "1 to 64 bytes",
		strings.Repeat("n", 65) + ".a:1": "1 to 64 bytes",
		"n 1.a:1":                        "invalid character",
		"n1.A:1":                         "not a number",
		"n1.a:01":                        "not a number",
		"n1.a:+1":                        "not a number",
		"n1.a:0":                         "out of range",
		"n1.a:3w5e11264sg0g":             "out of range",
		"n1.a:3w5e11264sgsg":             "not a number",
		"n1.a:zzzzzzzzzzzzz":             "not a number",
		"n1.a:1,":                        "byte 7: expected node",
		",n1.a:1":                        "byte 0: expected node",
		"n2.a:1,n1.a:1":                  "byte 7: origin n1.a must sort after n2.a",
		"n1.a:1,n1.a:2":                  "byte 7: origin n1.a must sort after n1.a",
		strings.Repeat("x", 3<<20):       "at most",
	} {
		if v, err := ParseVector(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseVector(%.40q) = %v, %v, want an error with %q", text, v, err, want)
		}
	}
}

func TestVectorCoversAndMerge(t *testing.T) {
	a, b := Vector{{"n1", 1}: 2, {"n2", 1}: 5}, Vector{{"n1", 1}: 3}
	if a.Covers(b) || b.Covers(a) || !a.Covers(nil) || Vector(nil).Covers(a) {
		t.Errorf("Covers for %q and %q: want neither to cover the other, "+
			"and the first to cover nil but not vice versa", a, b)
	}
	merged := a.Clone()
	merged.Merge(b)
	if diff := cmp.Diff(Vector{{"n1", 1}: 3, {"n2", 1}: 5}, merged); diff != "" {
		t.Errorf("Merge mismatch (-want +got):\n%s", diff)
	}
	if !merged.Covers(a) || !merged.Covers(b) || a[Origin{"n1", 1}] != 2 {
		t.Errorf("Merge gave %q and left a as %q, want it to cover both inputs and a unchanged", merged, a)
	}
}

func TestParseMessageRejectsMalformedInput(t *testing.T) {
	good := Message{Sender: 1, Vector: Vector{{"n1", 1}: 1},
		Entries: []Entry{{Origin: Origin{"n1", 1}, Seq: 1, Deps: Vector{}, Data: []byte("x")}}}.AppendBinary(nil)
	for length := range good {
		if _, err := ParseMessage(good[:length]); err == nil || !strings.Contains(err.Error(), "offset") {
			t.Errorf("ParseMessage of the first %d of %d bytes: error %v, want one with an offset",
				length, len(good), err)
		}
	}
	// A message starts with the version, the flags, Sender and Heard. This one continues with a
	// vector that claims to have 2^60 origins.
	huge := binary.AppendUvarint([]byte{codecVersion, flagVector, 1, 0}, 1<<60)
	for name, c := range map[string]struct {
		data []byte
		want string
	}{
		"version":       {[]byte{9}, "offset 0: version 9"},
		"flags":         {[]byte{codecVersion, 0xff, 1, 0, 0}, "unknown flags"},
		"trailing byte": {append(bytes.Clone(good), 0), "unexpected bytes at the end"},
		"overlong varint": {[]byte{codecVersion, 0, 0x81, 0x00, 0, 0},
			"offset 2: varint is not in its shortest form"},
		"huge count": {huge, "cannot fit"},
		"self dependency": {Message{Sender: 1,
			Entries: []Entry{{Origin: Origin{"n1", 1}, Seq: 1, Deps: Vector{{"n1", 1}: 1}}}}.AppendBinary(nil),
			"depends on itself"},
	} {
		if _, err := ParseMessage(c.data); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: ParseMessage returned the error %v, want one with %q", name, err, c.want)
		}
	}
}

// storedMessage is a message with every field, as release 0.2.0 encoded it.
const storedMessage = "\x019\a\bc\x00\x00\x00\x00\x00\x00\x00\x02\x02n1\x01\xac\x02\x02n2\t\x01" +
	"\x01\x11\x01\x02n1\x01\x02\x01\x02n2\t\x01hello"

func TestStoredMessage(t *testing.T) {
	m := Message{Sender: 7, Heard: 8, Ask: true, Hub: true, HasHash: true, Hash: 99,
		Vector:  Vector{{"n1", 1}: 300, {"n2", 9}: 1},
		Entries: []Entry{{Origin: Origin{"n1", 1}, Seq: 2, Deps: Vector{{"n2", 9}: 1}, Data: []byte("hello")}}}
	if got := m.AppendBinary(nil); string(got) != storedMessage {
		t.Errorf("AppendBinary() = %q, want %q", got, storedMessage)
	}
}

// Any input that parses is canonical, so it encodes to the same bytes.
func FuzzParseMessage(f *testing.F) {
	f.Add([]byte(storedMessage))
	f.Add(Message{Sender: 7, HasHash: true, Hash: 99}.AppendBinary(nil))
	f.Add([]byte{codecVersion, flagVector, 1, 0, 0xff, 0xff, 0xff, 0xff, 0x0f})
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := ParseMessage(data)
		if err != nil {
			if !strings.Contains(err.Error(), "offset") {
				t.Errorf("ParseMessage returned the error %q, want one with an offset", err)
			}
		} else if again := m.AppendBinary(nil); !bytes.Equal(data, again) {
			t.Errorf("%x parses, but encodes to %x, want the same bytes", data, again)
		}
	})
}

func FuzzParseVector(f *testing.F) {
	f.Add("n1.k3f9a2:1f4,n2.k3f9b0:3")
	f.Add("")
	f.Fuzz(func(t *testing.T, text string) {
		if v, err := ParseVector(text); err == nil && v.String() != text {
			t.Errorf("%q parses, but prints as %q, want the same text", text, v)
		}
	})
}
