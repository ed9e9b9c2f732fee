package subprocess

import (
	"slices"
	"testing"

	"dongne/internal/testsize"
)

func TestFreeAddrsAreDistinct(t *testing.T) {
	for range testsize.Fewer(100) {
		addrs, err := FreeAddrs(64)
		if err != nil {
			t.Fatal(err)
		}
		slices.Sort(addrs)
		if distinct := len(slices.Compact(addrs)); distinct != 64 {
			t.Fatalf("FreeAddrs(64) returned %d distinct addresses, want 64", distinct)
		}
	}
}
