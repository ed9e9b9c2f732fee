package rank

import "testing"

func TestPlaceholderPrices(t *testing.T) {
	for _, price := range []int64{1, 11, 1111, 123, 1234, 12345678, 999, 99999999} {
		if !isPlaceholder(price) {
			t.Errorf("isPlaceholder(%d) = false, want true", price)
		}
	}
	for _, price := range []int64{-1, 0, 5, 12, 99, 100, 234, 1243, 9900, 15000, 111000, 1<<53 - 1} {
		if isPlaceholder(price) {
			t.Errorf("isPlaceholder(%d) = true, want false", price)
		}
	}
}

// TestMinTextScoreIsTightLowerBound checks the bound that MinTextScore returns for a total score. A
// lower text score must never reach that total, and a slightly higher one must reach it.
func TestMinTextScoreIsTightLowerBound(t *testing.T) {
	const now = 1 << 40
	r := New(Scoring{Now: now})
	for total := int64(1); total < 1<<45; total = total*3/2 + 1 {
		bound := r.MinTextScore(total)
		if got := r.Total(bound-1, now, 0); got >= total {
			t.Errorf("MinTextScore(%d) = %d, but a text score of %d already gives %d",
				total, bound, bound-1, got)
		}
		if got := r.Total(bound+200, now+1, 0); got < total {
			t.Errorf("MinTextScore(%d) = %d is far too low: 200 more give only %d", total, bound, got)
		}
	}
	// A listing that is five weeks old gets no bonus, and a placeholder price costs 20%.
	if got := r.Total(1000, now-5*weekMillis, 1234); got != 800 {
		t.Errorf("Total of an old listing with text score 1000 and price 1234 = %d, want 800", got)
	}
}
