package sharedlog

import (
	"testing"
	"time"
)

func TestAllowsCorrection(t *testing.T) {
	const now, day = int64(2e18), 24 * time.Hour
	for _, test := range []struct {
		count int
		age   time.Duration // of all corrections, by the writer's clock
		want  bool
	}{
		{2, 0, true},
		{3, 0, false},
		{3, 5*time.Minute - 1, false},
		{3, 5 * time.Minute, true},
		{3, -time.Second, false}, // Right clocks differ a little.
		{3, -day, true},
		{999, day, true},
		{1000, day, false}, // Otherwise each write would search the log in vain.
	} {
		var clock Clock
		for range test.count {
			ahead := clock.Ahead() + int64(time.Hour)
			clock = append(clock, Correction{From: now - int64(test.age) + ahead, Ahead: ahead})
		}
		if got := clock.AllowsCorrection(now); got != test.want {
			t.Errorf("AllowsCorrection with %d corrections from %v ago = %t, want %t",
				test.count, test.age, got, test.want)
		}
	}
}
