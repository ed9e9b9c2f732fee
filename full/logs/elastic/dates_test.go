package elastic

import (
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
)

// TestCalendarParse checks the period [from, to) that each date denotes. The expected values follow
// Elasticsearch's documentation of range queries and date math.
func TestCalendarParse(t *testing.T) {
	base := calendar{now: time.Date(2026, 3, 1, 12, 34, 56, 789, time.UTC), zone: time.UTC} // a Sunday
	for _, test := range []struct{ text, format, zone, from, to string }{
		{"now", "", "", "2026-03-01T12:34:56.000000789Z", "2026-03-01T12:34:56.00000079Z"},
		{"-15m", "", "", "2026-03-01T12:19:56.000000789Z", "2026-03-01T12:19:56.00000079Z"},
		{"now-1d/d", "", "", "2026-02-28T00:00:00Z", "2026-03-01T00:00:00Z"},
		{"now/d", "", "Asia/Seoul", "2026-02-28T15:00:00Z", "2026-03-01T15:00:00Z"},
		{"now/w", "", "", "2026-02-23T00:00:00Z", "2026-03-02T00:00:00Z"},
		{"now-1M/M+2h", "", "", "2026-02-01T02:00:00Z", "2026-03-01T02:00:00Z"},
		{"now+1y/y", "", "", "2027-01-01T00:00:00Z", "2028-01-01T00:00:00Z"},
		{"now-90s/m", "", "", "2026-03-01T12:33:00Z", "2026-03-01T12:34:00Z"},
		{"2014-11-18||/M", "", "", "2014-11-01T00:00:00Z", "2014-12-01T00:00:00Z"},
		{"2026-01-31||+1M", "", "", "2026-02-28T00:00:00Z", "2026-02-28T00:00:00.001Z"},
		{"2026-03-01T10:00:00Z||+1H/h", "", "", "2026-03-01T11:00:00Z", "2026-03-01T12:00:00Z"},
		{"2099-12", "", "", "2099-12-01T00:00:00Z", "2099-12-02T00:00:00Z"},
		{"2026", "", "+09:00", "2025-12-31T15:00:00Z", "2026-01-01T15:00:00Z"},
		{"2026-03-01T10:00:00.5+09:00", "", "", "2026-03-01T01:00:00.5Z", "2026-03-01T01:00:00.501Z"},
		{"2026-03-01 10:00:00", "", "", "2026-03-01T10:00:00Z", "2026-03-01T10:00:01Z"},
		{"1772366400000", "", "", "2026-03-01T12:00:00Z", "2026-03-01T12:00:00.001Z"},
		{"1772366400000", "epoch_millis", "Asia/Seoul", "2026-03-01T12:00:00Z", "2026-03-01T12:00:00.001Z"},
		{"1772366400000.5", "", "", "2026-03-01T12:00:00.0005Z", "2026-03-01T12:00:00.000500001Z"},
		{"1772366400", "epoch_second", "", "2026-03-01T12:00:00Z", "2026-03-01T12:00:01Z"},
		{"03/02/2026", "epoch_millis||dd/MM/yyyy", "", "2026-02-03T00:00:00Z", "2026-02-04T00:00:00Z"},
		// A date after 2262 is clamped to the largest Unix time in nanoseconds.
		{"9999-12-31", "", "", "2262-04-11T23:47:16.854775807Z", "2262-04-11T23:47:16.854775807Z"},
	} {
		c, err := base.withOptions(test.format, test.zone)
		testcheck.NoError(t, err)
		got, err := c.parse(test.text)
		from := time.Unix(0, got.from).UTC().Format(time.RFC3339Nano)
		to := time.Unix(0, got.to).UTC().Format(time.RFC3339Nano)
		if err != nil || from != test.from || to != test.to {
			t.Errorf("parse(%q) with format %q and zone %q = %s to %s, %v; want %s to %s",
				test.text, test.format, test.zone, from, to, err, test.from, test.to)
		}
	}
	for _, text := range []string{
		"", "nowhere", "now-", "now-1", "now-1q", "now*2d", "now-9999999d", "2026||/", "||+1d",
	} {
		if got, err := base.parse(text); err == nil {
			t.Errorf("parse(%q) = %v, want an error", text, got)
		}
	}
	if _, err := base.withOptions("", "Asia/Nowhere"); err == nil {
		t.Error("withOptions with an unknown time zone succeeded, want an error")
	}
}
