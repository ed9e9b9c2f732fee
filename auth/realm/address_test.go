package realm

import "testing"

// The inputs are spellings that people in Korea type or paste.
func TestParseAddress(t *testing.T) {
	for typed, want := range map[string]Identity{
		"010-1234-5678":   "tel:+821012345678",
		"010 1234 5678":   "tel:+821012345678",
		"01012345678":     "tel:+821012345678",
		" 010.1234.5678 ": "tel:+821012345678",
		"０１０－１２３４－５６７８": "tel:+821012345678",
		"10-1234-5678":                 "tel:+821012345678",
		"+82 10-1234-5678":             "tel:+821012345678",
		"+82 (0)10-1234-5678":          "tel:+821012345678",
		"+82 010-1234-5678":            "tel:+821012345678",
		"82-10-1234-5678":              "tel:+821012345678",
		"0082 10 1234 5678":            "tel:+821012345678",
		"\u202a+82 10‑1234‑5678\u202c": "tel:+821012345678", // copied from a phone's contacts
		"02-123-4567":                  "tel:+8221234567",
		"+1 (415) 555-2671":            "tel:+14155552671",
		"+39 06 6982":                  "tel:+39066982", // Italian numbers keep their leading 0
		"minji@example.com":            "mailto:minji@example.com",
		" Minji@Example.COM ":          "mailto:minji@example.com",
		"minji@example.com.":           "mailto:minji@example.com",
		"minji＠example．com":            "mailto:minji@example.com",
		"min.ji+market@mail.co.kr":     "mailto:min.ji+market@mail.co.kr",
	} {
		if got, err := ParseAddress(typed, "82"); err != nil || got != want || !got.valid() {
			t.Errorf("ParseAddress(%q) = %q, %v, want %q", typed, got, err, want)
		}
	}
	for _, typed := range []string{
		"", " ", "minji", "@", "minji@", "@example.com", "minji@example", "minji@example..com",
		"minji@-a.com", ".minji@example.com", "min ji@example.com", "minji@127.0.0.1",
		"minji@example.com\r\nBcc: a@example.com", "a@b@example.com", "민지@example.com", "minji@한글.한국",
		"010", "+", "00", "+0101234567", "010-1234-5678-9999-0000", "010-1234-567x", "+82+1012345678",
	} {
		if got, err := ParseAddress(typed, "82"); err == nil {
			t.Errorf("ParseAddress(%q) = %q, want an error", typed, got)
		}
	}
	if got, err := ParseAddress("010-1234-5678", ""); err == nil {
		t.Errorf("ParseAddress(national number) without a default country = %q, want an error", got)
	}
	if got, err := ParseAddress("+82 10-1234-5678", ""); err != nil || got != "tel:+821012345678" {
		t.Errorf("ParseAddress(international number) without a default country = %q, %v; "+
			"want tel:+821012345678", got, err)
	}
}
