package segment

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestColumnStoresNumbersInMinimalWidth(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		largest := rapid.Uint64().Draw(t, "largest") >> rapid.IntRange(0, 64).Draw(t, "shift")
		want := rapid.SliceOf(rapid.Uint64Max(largest)).Draw(t, "numbers")
		c := newColumn(len(want))
		for i, v := range want {
			c.set(i, v)
		}
		got := make([]uint64, len(want))
		for i := range got {
			got[i] = c.get(uint32(i))
		}
		tooWide := c.width > 0 && slices.Max(want)>>(8*(c.width-1)) == 0 // the top byte is unused
		if !slices.Equal(got, want) || tooWide {
			t.Fatalf("column has %d with a width of %d bytes, want %d with the smallest possible width",
				got, c.width, want)
		}
	})
}
