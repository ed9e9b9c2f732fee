package rank

import "testing"

// TestPatternScoreIsMonotonic checks that a score never falls when the weight of the matches grows,
// and never rises when a field gets longer. A search relies on this to skip blocks of postings.
func TestPatternScoreIsMonotonic(t *testing.T) {
	r := New(Scoring{Documents: 1000, Words: [Fields]int64{5000, 8000}, Frequencies: []int64{7}})
	for field := range Fields {
		scoreOf := func(eighths, length int) int64 {
			fieldEighths, fieldLengths := [Fields]int{3, 3}, [Fields]int{4, 4}
			fieldEighths[field], fieldLengths[field] = eighths, length
			return r.PatternScore(0, fieldEighths, fieldLengths)
		}
		for eighths := range 17 {
			for length := 1; length <= 30; length++ {
				score := scoreOf(eighths, length)
				if scoreOf(eighths+1, length) < score || scoreOf(eighths, length+1) > score {
					t.Errorf("field %d: not monotonic at %d eighths and %d words", field, eighths, length)
				}
			}
		}
	}
}
