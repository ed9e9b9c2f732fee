package service

import (
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
)

// TestDailyLimitUsesAccountsUTCOffset checks that the daily limit resets at midnight in the
// account's UTC offset. The offset defaults to the time zone of the server that opens the account.
// A server in another time zone must still recognize a retry of the request that opened the
// account.
func TestDailyLimitUsesAccountsUTCOffset(t *testing.T) {
	p := start(t)
	now := time.Date(2100, 1, 1, 14, 30, 0, 0, time.UTC) // 23:30 in Seoul
	seoul := time.FixedZone("", 9*3600)
	p.restart(func() time.Time { return now.In(seoul) })
	ana := p.as("ana")
	ana.openAccount("old", 100)
	limits := object{"per_day": 10}
	first := ana.Post("/accounts", object{"id": "seoul", "currency": "KRW", "limits": limits},
		"Idempotency-Key", "k").Want(201)
	ana.Post("/accounts",
		object{"id": "utc", "currency": "KRW", "limits": limits, "utc_offset": "+00:00"}).Want(201)
	if offset := servetest.Decode[accountJSON](first).UTCOffset; offset != "+09:00" {
		t.Errorf("the account's UTC offset is %q, want +09:00", offset)
	}
	for _, id := range []string{"seoul", "utc"} {
		ana.transfer(transferBody("bank", id, 100))
		ana.transfer(transferBody(id, "old", 10))
		ana.Post("/transfers", transferBody(id, "old", 1)).WantProblem(409, "limit-exceeded")
	}
	p.restart(func() time.Time { return now.Add(time.Hour) }) // one hour later, with a clock in UTC
	again := ana.Post("/accounts", object{"id": "seoul", "currency": "KRW", "limits": limits},
		"Idempotency-Key", "k").Want(201)
	if again.Body != first.Body {
		t.Errorf("the retry returned %s, want %s", again.Body, first.Body)
	}
	// An hour later, a new day has started in Seoul but not in UTC.
	ana.Post("/transfers", transferBody("utc", "old", 1)).WantProblem(409, "limit-exceeded")
	ana.transfer(transferBody("seoul", "old", 10))
	patched := servetest.Decode[accountJSON](ana.Patch("/accounts/seoul", `{"utc_offset":"-05:00"}`).Want(200))
	if patched.UTCOffset != "-05:00" {
		t.Errorf("the UTC offset after PATCH is %q, want -05:00", patched.UTCOffset)
	}
	// Changing the offset does not reset the day's spending.
	ana.Post("/transfers", transferBody("seoul", "old", 1)).WantProblem(409, "limit-exceeded")
	for _, bad := range []string{"+15:00", "-12:30", "09:00", "Asia/Seoul", "+9"} {
		ana.Patch("/accounts/seoul", object{"utc_offset": bad}).WantProblem(400, "json-value")
	}
}
