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
		if slices.Sort(addrs); len(slices.Compact(addrs)) != 64 {
			t.Fatal("an address was given twice")
		}
	}
}
