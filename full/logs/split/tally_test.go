package split

import (
	"errors"
	"strconv"
	"strings"
	"testing"
)

// TestTallyIsBounded checks the limits on the number of groups and on the size of their values.
func TestTallyIsBounded(t *testing.T) {
	for _, test := range []struct{ valueBytes, wantGroups int }{
		{valueBytes: 1, wantGroups: MaxGroups},
		{valueBytes: 1 << 20, wantGroups: maxGroupValueBytes>>20 - 1},
	} {
		tally, value, calls := NewTally(), strings.Repeat("x", test.valueBytes), 0
		var err error
		for ; err == nil; calls++ {
			_, err = tally.group(Key{By: [2]string{strconv.Itoa(calls), value}})
		}
		if !errors.Is(err, ErrGroups) || calls-1 != test.wantGroups {
			t.Errorf("with values of %d bytes, group() created %d groups and then returned %v, want %d groups and ErrGroups",
				test.valueBytes, calls-1, err, test.wantGroups)
		}
	}
}
