package units

import (
	"strings"
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0":       0,
		"1.5s":    1500 * time.Millisecond,
		"720h":    30 * Day,
		"30d":     30 * Day,
		"0.1d":    144 * time.Minute,
		"1d12h":   36 * time.Hour,
		"-2w":     -14 * Day,
		"200y":    200 * 365 * Day,
		"1y1w1d":  373 * Day,
		"1d500ms": Day + 500*time.Millisecond,
	} {
		if got, err := ParseDuration(text); got != want || err != nil {
			t.Errorf("ParseDuration(%q) = %v, %v, want %v", text, got, err, want)
		}
	}
}

func TestParseDurationErrorQuotesTheInput(t *testing.T) {
	for _, text := range []string{
		"", "30", "d", ".d", "1.2.3d", "1day", "1ds", "30 d", "30D", "1e3d", "1d-1h", "300y",
	} {
		got, err := ParseDuration(text)
		if err == nil || !strings.Contains(err.Error(), `"`+text+`"`) {
			t.Errorf("ParseDuration(%q) = %v, %v, want an error that quotes it", text, got, err)
		}
	}
}

func TestFormatDurationRoundTrips(t *testing.T) {
	for _, text := range []string{"0s", "1ms", "10s", "1m", "1m30s", "1h", "1h30m", "36h", "3650d"} {
		d, err := ParseDuration(text)
		if got := FormatDuration(d); got != text || err != nil {
			t.Errorf("FormatDuration(ParseDuration(%q)) = %q, %v, want the input", text, got, err)
		}
	}
}

func TestCount(t *testing.T) {
	for n, want := range map[int]string{
		0: "0 lines", 1: "1 line", 999: "999 lines", 1000: "1,000 lines",
		-100: "-100 lines", -1234567: "-1,234,567 lines",
	} {
		if got := Count(n, "line"); got != want {
			t.Errorf("Count(%d) = %q, want %q", n, got, want)
		}
	}
	if got, want := Count(2, "process"), "2 processes"; got != want {
		t.Errorf("Count(2, process) = %q, want %q", got, want)
	}
}
