package api

import (
	"os"
	"strings"
	"testing"

	iso4217 "dongne/full/internal/currency"
)

func TestSpreadsheetAmount(t *testing.T) {
	for _, test := range []struct{ minorUnits, currency, want string }{
		{"1250", "EUR", "12.50"},
		{"-1", "EUR", "-0.01"},
		{"0", "EUR", "0.00"},
		{"-1250", "KRW", "-1250"},
		{"1250", "KWD", "1.250"},
		{"-999999999999999", "EUR", "-9999999999999.99"},
		{"1000000000000001", "EUR", `="10000000000000.01"`},
		{"-4611686018427387903", "JPY", `="-4611686018427387903"`},
	} {
		if got := spreadsheetAmount(test.minorUnits, test.currency); got != test.want {
			t.Errorf("spreadsheetAmount(%q, %q) = %s, want %s", test.minorUnits, test.currency, got, test.want)
		}
	}
}

func TestSpreadsheetText(t *testing.T) {
	long := strings.Repeat("😀", maxLiteralRunes)
	for text, want := range map[string]string{
		"":           "",
		"00123":      `="00123"`,
		"1E5":        `="1E5"`,
		"=1+1":       `="=1+1"`,
		`"&1+1&"`:    `=CHAR(34)&"&1+1&"&CHAR(34)`,
		`a\`:         `="a"&CHAR(92)`,
		"a;=1\n=2":   `="a"&CHAR(59)&"=1"&CHAR(10)&"=2"`,
		long + "자전거": `="` + long + `"&"자전거"`,
	} {
		if got := spreadsheetText(text); got != want {
			t.Errorf("spreadsheetText(%q) = %s, want %s", text, got, want)
		}
	}
}

// TestPageUsesSameDecimals checks that the web page and the server agree on which currencies have
// zero or three decimals.
func TestPageUsesSameDecimals(t *testing.T) {
	script, err := os.ReadFile("../../internal/web/shared/money.js")
	if err != nil {
		t.Fatal(err)
	}
	for _, list := range []string{iso4217.ZeroDecimalCodes, iso4217.ThreeDecimalCodes} {
		if !strings.Contains(string(script), "'"+list+"'") {
			t.Errorf("money.js does not contain the list %s", list)
		}
	}
}
