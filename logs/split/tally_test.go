package split

import (
	"errors"
	"strconv"
	"strings"
	"testing"
)

// TestTallyIsBounded checks the limits on the number of groups and on the size of their values.
func TestTallyIsBounded(t *testing.T) {
	for _, test := range []struct{ valueBytes, wantGroups int }{{1, MaxGroups}, {1 << 20, maxGroupValueBytes>>20 - 1}} {
		tally, long, n := NewTally(), strings.Repeat("x", test.valueBytes), 0
		var err error
		for ; err == nil; n++ {
			_, err = tally.group(Key{By: [2]string{strconv.Itoa(n), long}})
		}
		if !errors.Is(err, ErrGroups) || n-1 != test.wantGroups {
			t.Errorf("names of %d bytes: %d groups, %v; want %d", test.valueBytes, n-1, err, test.wantGroups)
		}
	}
}
