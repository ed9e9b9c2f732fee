package convert_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/currency"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/convert"
)

func interpret(t *testing.T, o *convert.Options, line string) (convert.Listing, error) {
	t.Helper()
	var record convert.Record
	testcheck.NoError(t, json.Unmarshal([]byte(line), &record))
	return o.Interpret(&record)
}

func TestPrices(t *testing.T) {
	// Each case has the server's currency, an option, the expected result, and JSON values that
	// must all give that result. The result is the price in minor units, or a part of the error.
	for _, test := range []struct {
		code         currency.Code
		option, want string
		values       []string
	}{
		{"", "", "12000", []string{`12000`, `12000.0`, `"12,000"`, `"￦12,000"`, `"\\12,000"`, `"1.2만"`,
			`"₩ 12 000"`, `"12,000.0원"`, `"$12000.00"`, `"1.2E+04"`, `"1만 2천원"`, `"1만2,000원"`,
			`"12000."`, `"+12000"`, `"KRW 12000"`}},
		{"", "", "125000000", []string{`"1억2천5백만원"`, `"1억 2500만"`, `"125.000.000"`}},
		{"", "", "5000", []string{`"5천원"`}},
		{"", "", "0", []string{`"무료 나눔"`, `"Free"`, `0`}},
		{"", "", "CURRENCY=EUR", []string{`12.99`, `"12.99"`, `"$12.99"`, `"12,99 €"`, `"€12"`}},
		{"", "", "is ambiguous", []string{`"12.000"`, `"10,0000"`, `"1234,000"`, `"12,00"`, `"3만5"`,
			`"1억 2천"`}},
		{"", "", "1299", []string{`"12 99"`, `"1_299"`}}, // as in earlier releases
		{"", "", "10500", []string{`"1만500원"`}},
		{"", "decimal=comma", "12", []string{`"12,00"`}},
		{"", "", "is not a price", []string{`"12\n15"`}},
		{"EUR", "", "is not a price", []string{`"12'99"`, `"12 99 €"`, `"15 1200"`}},
		{"EUR", "", "1200", []string{`"12,00"`}},
		{"EUR", "invalid=keep", "prices=major", []string{`12.99`}},
		{"EUR", "prices=minor", "is not a whole number", []string{`12.99`, `"12.99"`}},
		{"", "", "invalid=keep", []string{`"문의"`, `"1,23,4"`, `"1.2.3"`, `"10-20"`, `"5 or 6"`, `"만원"`,
			`"1천5000"`, `"NaN"`, `"1e999"`, `1e99999`, `"12 kg"`, `"--1"`, `"12,.50"`}},
		{"EUR", "", "1299", []string{`1299`, `1299.0`, `"12.99"`, `"12,99 €"`, `"EUR 12,99"`, `"€12.99"`,
			`"12.9900"`, `"12.989999999999998"`, `"12,99\u00a0eur"`}},
		{"EUR", "", "129900", []string{`"1299"`, `"1.299,00"`, `"1,299.00"`, `"1 299 €"`, `"1.299,- €"`}},
		{"EUR", "", "is ambiguous", []string{`"1.299"`, `"1,299 €"`, `"0.125"`}},
		{"EUR", "decimal=comma", "129900", []string{`"1.299"`, `"1.299,00"`}},
		{"EUR", "decimal=comma", "is not a price", []string{`"12.99"`}},
		{"EUR", "decimal=point", "has more decimals than the 2 of EUR", []string{`"1.299"`}},
		{"EUR", "", "is not in EUR", []string{`"£12"`, `"$12"`, `"USD 12"`, `"5천원"`, `"€12 USD"`}},
		{"EUR", "", "prices=major", []string{`12.99`}},
		{"EUR", "prices=major", "1300", []string{`13`, `13.00`, `"13"`}},
		{"EUR", "prices=minor", "1299", []string{`1299`, `"1299"`}},
		{"GBP", "", "1200", []string{`"£12"`}},
		{"USD", "", "120000", []string{`"$1,200"`, `"US $1,200.00"`, `"USD 1200"`}},
		{"USD", "", "99", []string{`"$.99"`, `"USD .99"`}},
		{"USD", "", "is not in USD", []string{`"C $12"`, `"R$ 12"`}},
		{"JPY", "", "1200", []string{`"¥1,200"`, `"1200円"`, `"\\1,200"`}},
		{"CHF", "", "120000", []string{`"Fr. 1'200.–"`}},
		{"INR", "", "12999900", []string{`"₹1,29,999"`, `"Rs. 1,29,999.00"`}},
		{"VND", "", "150000", []string{`"150.000đ"`, `"150,000 ₫"`}},
		{"VND", "decimal=point", "150", []string{`"150.000"`}},
		{"KWD", "", "is ambiguous", []string{`"1,250"`, `"1.250"`}},
		{"KWD", "decimal=point", "1250", []string{`"1.250"`}},
	} {
		o := newOptions(t, test.option)
		o.Currency = test.code
		for _, value := range test.values {
			listing, err := interpret(t, o, `{"price":`+value+`}`)
			if err == nil && fmt.Sprint(*listing.Price) != test.want {
				t.Errorf("%s %s %s: got %d, want %s",
					test.code, test.option, value, *listing.Price, test.want)
			}
			wantsPrice := test.want[0] <= '9' // a price starts with a digit, and an error with a letter
			if err != nil && (wantsPrice || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("%s %s %s: got %v, want %s", test.code, test.option, value, err, test.want)
			}
		}
	}
}

func TestDates(t *testing.T) {
	// Each case has an option, the expected result, and dates that must all give that result. The
	// result is the time in RFC 3339 format, or a part of the error.
	for _, test := range []struct {
		option, want string
		values       []string
	}{
		{"", "2026-01-31T00:00:00+09:00", []string{"2026-01-31", "20260131", "2026.1.31", "2026. 1. 31.",
			"31.01.2026", "1/31/2026", "Jan 31, 2026", "31st January 2026", "31-Jan-26", "2026年1月31日"}},
		{"", "2026-01-31T14:30:00+09:00", []string{"2026/1/31 14:30", "2026년 1월 31일 오후 2:30",
			"2026-01-31 2:30 pm", "2026-01-31T14:30:00.7", "2026-01-31 14:30:00+09", "1/31/2026, 2:30 PM",
			"2026-01-31 14:30:00 +0900", "Sat, 31 Jan 2026 14:30:00 +0900", "2026-01-31 14:30 GMT+9"}},
		{"", "2026-01-31T00:30:00+09:00", []string{"2026. 1. 31. 오전 12:30"}},
		{"", "2026-01-31T09:05:06Z", []string{"2026-01-31T09:05:06Z", "2026-01-31 09:05:06 UTC",
			"1769850306", "1769850306000"}},
		{"", "2026-01-31T09:30:00-08:00", []string{"Jan-31-26 09:30:00 PST"}},
		{"", "is ambiguous; use the option dates=", []string{"1/2/2026", "01.02.2026", "26.01.31"}},
		{"dates=dmy", "2026-02-01T00:00:00+09:00", []string{"1/2/2026", "01.02.26", "2026-02-01"}},
		{"dates=mdy", "2026-01-02T00:00:00+09:00", []string{"1/2/2026", "2 Jan 2026"}},
		{"dates=ymd", "2026-01-31T00:00:00+09:00", []string{"26.01.31"}},
		{"dates=mdy", "does not exist", []string{"31/1/2026", "2026-02-30", "2026-01-31 24:00",
			"2026-01-31 09:60", "2026-foo-01"}},
		{"", "unknown time zone", []string{"2026-01-31 09:05 IST", "2026-01-31 09:05 +99"}},
		{"", "is not a date", []string{"12:34", "2026131", "yesterday", "46053", "2026013109"}},
	} {
		o := newOptions(t, test.option)
		for _, value := range test.values {
			listing, err := interpret(t, o, fmt.Sprintf(`{"created_at":%q}`, value))
			if listing.Created != test.want && !strings.Contains(fmt.Sprint(err), test.want) {
				t.Errorf("%s %q: got %q, %v; want %s", test.option, value, listing.Created, err, test.want)
			}
		}
	}
}

func TestResolveDate(t *testing.T) {
	const prefix = `{"fields":{"created_at":"2026-01-31"}, "created_at" : `
	// ResolveDate must change only the top-level created_at. It must leave an ambiguous date and
	// truncated JSON unchanged.
	for line, want := range map[string]string{
		prefix + `"2026-01-31" ,"id":1}`: prefix + `"2026-01-31T00:00:00+09:00" ,"id":1}`,
		prefix + `20260131}`:             prefix + `"2026-01-31T00:00:00+09:00"}`,
		prefix + `"1/2/2026"}`:           prefix + `"1/2/2026"}`,
		prefix:                           prefix,
	} {
		if got := string(newOptions(t).ResolveDate([]byte(line))); got != want {
			t.Errorf("ResolveDate() = %s, want %s", got, want)
		}
	}
}
