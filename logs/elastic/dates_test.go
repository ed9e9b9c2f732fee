package elastic

import (
	"testing"
	"time"

	"dongne/internal/testcheck"
)

// TestDates: where a range begins and ends, as Elasticsearch's documentation of range queries and date maths has it.
func TestDates(t *testing.T) {
	at := time.Date(2026, 3, 1, 12, 34, 56, 789, time.UTC) // a Sunday
	for _, test := range []struct {
		text, format, zone string
		from, to           string // gte begins and lt ends with the one, gt begins and lte ends with the other
	}{
		{"now", "", "", "2026-03-01T12:34:56.000000789Z", "2026-03-01T12:34:56.00000079Z"},
		{"now-1d/d", "", "", "2026-02-28T00:00:00Z", "2026-03-01T00:00:00Z"},
		{"-15m", "", "", "2026-03-01T12:19:56.000000789Z", "2026-03-01T12:19:56.00000079Z"},
		{"now/d", "", "Asia/Seoul", "2026-02-28T15:00:00Z", "2026-03-01T15:00:00Z"},
		{"now/w", "", "", "2026-02-23T00:00:00Z", "2026-03-02T00:00:00Z"},
		{"now-1M/M+2h", "", "", "2026-02-01T02:00:00Z", "2026-03-01T02:00:00Z"},
		{"now+1y/y", "", "", "2027-01-01T00:00:00Z", "2028-01-01T00:00:00Z"},
		{"now-90s/m", "", "", "2026-03-01T12:33:00Z", "2026-03-01T12:34:00Z"},
		{"2014-11-18||/M", "", "", "2014-11-01T00:00:00Z", "2014-12-01T00:00:00Z"},
		{"2026-03-01T10:00:00Z||+1H/h", "", "", "2026-03-01T11:00:00Z", "2026-03-01T12:00:00Z"},
		{"2099-12", "", "", "2099-12-01T00:00:00Z", "2099-12-02T00:00:00Z"}, // "missing date components"
		{"2026", "", "+09:00", "2025-12-31T15:00:00Z", "2026-01-01T15:00:00Z"},
		{"2026-02-03T04", "", "", "2026-02-03T04:00:00Z", "2026-02-03T05:00:00Z"},
		{"2026-02-03T04:05+09:00", "", "", "2026-02-02T19:05:00Z", "2026-02-02T19:06:00Z"},
		{"2026-02-03T04:05:06", "", "+09:00", "2026-02-02T19:05:06Z", "2026-02-02T19:05:07Z"},
		{"2026-02-03T04:05:06.7Z", "", "", "2026-02-03T04:05:06.7Z", "2026-02-03T04:05:06.8Z"},
		{"1668422437218", "", "", "2022-11-14T10:40:37.218Z", "2022-11-14T10:40:37.219Z"},
		{"1668422437", "", "", "2022-11-14T10:40:37Z", "2022-11-14T10:40:38Z"},
		{"1000", "epoch_millis", "", "1970-01-01T00:00:01Z", "1970-01-01T00:00:01.001Z"},
		{"03/02/2026", "dd/MM/yyyy", "", "2026-02-03T00:00:00Z", "2026-02-04T00:00:00Z"},
		{"2026-02-03 04:05", "yyyy-MM-dd HH:mm||epoch_millis", "", "2026-02-03T04:05:00Z", "2026-02-03T04:06:00Z"},
		{"9999-12-31", "", "", "2262-04-11T23:47:16.854775807Z", "2262-04-11T23:47:16.854775807Z"}, // what Unix ns can say
	} {
		zone, err := zoneOf(test.zone)
		testcheck.NoError(t, err)
		c := calendar{now: at, zone: zone, format: test.format}
		got, err := c.instants(test.text)
		from, to := time.Unix(0, got.from).UTC().Format(time.RFC3339Nano), time.Unix(0, got.to).UTC().Format(time.RFC3339Nano)
		if err != nil || from != test.from || to != test.to {
			t.Errorf("%s (%s, %s): %s to %s, %v, want %s to %s", test.text, test.format, test.zone, from, to, err, test.from, test.to)
		}
	}
	for _, text := range []string{"", "nowhere", "now-", "now-1", "now-1q", "now*2d", "now-9999999d", "2026||/", "yesterday", "||+1d"} {
		if got, err := (&calendar{now: at, zone: time.UTC}).instants(text); err == nil {
			t.Errorf("%q is from %d to %d", text, got.from, got.to)
		}
	}
	if _, err := zoneOf("Asia/Nowhere"); err == nil {
		t.Error("there is no such time zone")
	}
}
