package history

import (
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestAllIsIndependentOfFlushes puts the same keys into two indexes. One index is never flushed,
// and the other is spread over runs and buffers. All must return the same entries in the same order
// for both.
func TestAllIsIndependentOfFlushes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	groups := []uint64{0, 1, 2, random.Uint64(), random.Uint64(), 1<<64 - 1}
	memory, saved, disk := declare(New()), declare(New()), newDisk()
	want := map[Key]string{}
	for i := range 530 {
		key := Key{Group: groups[random.IntN(len(groups))], Item: random.Uint64N(40)}
		value := []byte{byte(i), byte(i >> 8)}
		want[key] = string(value)
		memory.index.Put(key, value)
		saved.index.Put(key, value)
		if i%50 == 0 {
			saved.flush(t, disk)
		}
		if i%200 == 0 {
			saved.mergeAll(t, disk)
		}
	}
	var orders [2][]Key
	for i, p := range []parts{memory, saved} {
		got := map[Key]string{}
		for key, value := range p.index.All() {
			got[key] = string(value)
			orders[i] = append(orders[i], key)
		}
		if diff := cmp.Diff(want, got); diff != "" || len(orders[i]) != len(want) {
			t.Errorf("All() returned %d keys, want %d (-want +got):\n%s", len(orders[i]), len(want), diff)
		}
	}
	if diff := cmp.Diff(orders[0], orders[1]); diff != "" {
		t.Errorf("the order of All() differs (-memory +saved):\n%s", diff)
	}
}
