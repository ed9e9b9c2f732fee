package alert

import "testing"

// A stored alert that is invalid would prevent the start.
func TestDottedRangeIsRejectedOnlyInNewAlerts(t *testing.T) {
	a := Alert{Q: "status:500..599", Count: ">1", Within: "5m", URL: "http://127.0.0.1/"}
	for _, isNew := range []bool{false, true} {
		if err := a.validate("a", true, isNew); (err != nil) != isNew {
			t.Errorf("validate(%q) with isNew %v = %v", a.Q, isNew, err)
		}
	}
}
