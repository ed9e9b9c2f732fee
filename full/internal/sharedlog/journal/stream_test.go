package journal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestPiecesEqualMarshal(t *testing.T) {
	type inner struct {
		List []int `json:"list,omitempty"`
	}
	type hidden struct {
		inner `json:"inner"`
	}
	type state struct {
		Omitted int `json:",omitempty"`
		inner
		ID      uint64 `json:"id,string"`
		Nested  inner  `json:"a<b,omitzero"`
		Hidden  hidden
		Pointer *inner
		Bytes   []byte
		Times   []time.Time `json:",omitzero"`
		ByID    map[int]*inner
		//lint:ignore SA5008 This is how encoding/json names a field "-".
		ByName  map[string]byte `json:"-,"`
		ByText  map[netip.Addr]bool
		Skipped int `json:"-"`
	}
	s := state{ByID: map[int]*inner{}, ByName: map[string]byte{}, ByText: map[netip.Addr]bool{}}
	for i := range 3 * pieceElements {
		var got bytes.Buffer
		encoder := pieceEncoder{out: &got, verify: true}
		err := encoder.encode(&s)
		want, _ := json.Marshal(&s)
		if err != nil || got.String() != string(want) || encoder.size != len(want) {
			t.Fatalf("encode() = %s, %v; want %s", &got, err, want)
		}
		unread := unreadFields{}
		err = unread.collect(json.NewDecoder(&got), reflect.TypeOf(s), "")
		if err != nil || len(unread) > 0 {
			t.Fatalf("the unread fields of %s are %v, %v; want none", want, unread, err)
		}
		s.List = append(s.List, i)
		s.Nested, s.Hidden.inner, s.Pointer = s.inner, s.inner, &s.inner
		s.Bytes = append(s.Bytes, byte(i))
		s.Times = append(s.Times, time.Unix(int64(i), 0))
		s.ByID[i-5] = &inner{}
		s.ByName[fmt.Sprint("<", i)] = 1
		s.ByText[netip.AddrFrom4([4]byte{3: byte(i)})] = true
	}
}

// Go 1.26 stores this field as "Price", and Go 1.27 as "price€". A build that cannot read one of
// these names must report it, or the next snapshot would drop the value.
func TestNameFromAnotherGoVersionIsReadOrReported(t *testing.T) {
	for _, stored := range []string{`{"Price":5}`, `{"price€":5}`} {
		var item struct {
			Price int `json:"price€"`
		}
		unread, err := decodeExactly([]byte(stored), changeKind, &item)
		isRead, isReported := item.Price == 5, len(unread) > 0
		if err != nil || isRead == isReported {
			t.Errorf("decodeExactly(%s) = %v, %v, with the price %d; want either 5 or an unread field",
				stored, unread, err, item.Price)
		}
	}
}

// A heapProbe calls its function whenever it is encoded.
type heapProbe struct{ sample func() }

func (p heapProbe) MarshalText() ([]byte, error) {
	if p.sample != nil {
		p.sample()
	}
	return nil, nil
}

func (*heapProbe) UnmarshalText([]byte) error { return nil }

// A snapshot replaces the previous one, and needs no further copy of the state.
func TestSnapshotMemory(t *testing.T) {
	liveBytes := func() uint64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return stats.HeapAlloc
	}
	type state struct {
		Texts []string
		Last  heapProbe
	}
	const count, textBytes = 4000, 1024
	before, peak := liveBytes(), uint64(0)
	s := &state{Last: heapProbe{func() { peak = max(peak, liveBytes()) }}}
	for range count {
		s.Texts = append(s.Texts, strings.Repeat("x", textBytes))
	}
	c := &codec{version: 1, release: &release{}}
	m := &machine[int, int]{codec: c, state: &dbState[state]{value: s, codec: c}, logger: slog.Default()}
	for range 2 {
		if _, ok := m.Snapshot(); !ok {
			t.Fatal("Snapshot() failed")
		}
	}
	if ratio := (float64(peak) - float64(before)) / (count * textBytes); ratio > 2.5 {
		t.Errorf("a snapshot needs %.1f times the state, want about 2", ratio)
	}
}
