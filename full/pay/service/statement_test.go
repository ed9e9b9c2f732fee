package service

import (
	"strings"
	"testing"
	"time"
)

func TestSpreadsheetStatement(t *testing.T) {
	ana := start(t).as("ana")
	ana.Post("/accounts", object{"id": "0012", "currency": "EUR", "kind": "asset"}).Want(201)
	ana.Post("/accounts", object{"id": "shop", "currency": "EUR"}).Want(201)
	ana.transfer(object{"from": "0012", "to": "shop", "memo": "=1+1", "reference": "00123",
		"amount": object{"amount": "1250", "currency": "EUR"}})
	for format, rows := range map[string][]string{
		"csv": {",opening,,0,EUR,,,", ",transfer,1250,1250,EUR,0012,'=1+1,00123", ",closing,,1250,EUR,,,"},
		"spreadsheet": {",opening,,0.00,EUR,,,", ",closing,,12.50,EUR,,,",
			`,transfer,12.50,12.50,EUR,"=""0012""","=""=1+1""","=""00123"""`},
	} {
		path := "/accounts/shop/entries?format=" + format
		got := ana.Get(path).Want(200).Body
		for _, row := range rows {
			if !strings.Contains(got, row+"\r\n") {
				t.Errorf("format=%s has no row that ends with %s:\n%s", format, row, got)
			}
		}
		ana.Get(path+"&limit=5").WantProblem(400, "query-invalid")
	}
}

// TestDatesInQueries checks how a date without a time is interpreted. In a query for a statement,
// it means midnight in the account's UTC offset. In other queries, it means midnight UTC.
func TestDatesInQueries(t *testing.T) {
	p := start(t)
	startTime := time.Now()
	p.restart(func() time.Time { // it is already December 1 in Seoul
		return time.Date(2100, 11, 30, 20, 0, 0, 0, time.UTC).Add(time.Since(startTime))
	})
	ana := p.as("ana")
	ana.Post("/accounts", object{"id": "utc", "currency": "KRW", "kind": "asset"}).Want(201)
	ana.Post("/accounts", object{"id": "seoul", "currency": "KRW", "utc_offset": "+09:00"}).Want(201)
	ana.transfer(transferBody("utc", "seoul", 777))
	for path, wantIncluded := range map[string]bool{
		"/accounts/seoul/entries?from=2100-12-01":           true,
		"/accounts/seoul/entries?to=2100-12-01":             false,
		"/accounts/seoul/entries?from=2100-12-01T00:00:00Z": false,
		"/accounts/utc/entries?from=2100-12-01":             false,
		"/accounts/utc/entries?to=2100-12-01":               true,
		"/transfers?from=2100-11-30&to=2100-12-01":          true,
		"/transfers?from=2100-12-01":                        false,
	} {
		if got := ana.Get(path).Want(200).Body; strings.Contains(got, `"amount":"777"`) != wantIncluded {
			t.Errorf("GET %s: want the transfer included = %v, got %s", path, wantIncluded, got)
		}
	}
	for _, date := range []string{"2026-02-30", "2026-12", "1969-12-31", "2026-12-01T00:00:00"} {
		ana.Get("/accounts/seoul/entries?from="+date).WantProblem(400, "query-invalid")
	}
	ana.Get("/accounts/nobody/entries?from=2026-12-01").WantProblem(404, "account-unknown")
}
