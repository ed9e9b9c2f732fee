package serve_test

import (
	"testing"

	"dongne/full/internal/serve"
)

func TestParseAnyURL(t *testing.T) {
	for value, valid := range map[string]bool{
		"smtp://me@a.invalid:p@ss@b.invalid:587/?from=me@a.invalid": true,
		"smtp://b.invalid:587?from=me@a.invalid":                    true,
		"https://b.invalid/@team/login":                             true,
		"http://me:p%2Fss@b.invalid:80/%40team":                     true,
		// In the remaining URLs, an unescaped /, ? or # might have cut a password short.
		"http://me.invalid:12/ab==@b.invalid":  false,
		"http://me.invalid:/ab@b.invalid":      false,
		"http://me.invalid:12?a!b=c@b.invalid": false,
		"http://me:p@ss.invalid/a#b@b.invalid": false,
		"http://me:p@ss.invalid/a?b@b.invalid": false,
	} {
		if _, err := serve.ParseAnyURL(value); (err == nil) != valid {
			t.Errorf("ParseAnyURL(%q) = %v, want it to be valid: %t", value, err, valid)
		}
	}
}

func TestRedact(t *testing.T) {
	for value, want := range map[string]string{
		"http://me:p@s/s@a.invalid/x":            "http://…@a.invalid/x",
		"me:pass@a.invalid":                      "…@a.invalid",
		"postgres://a.invalid/db?password=p@s&s": "postgres://a.invalid/db?password=…",
		"http://a.invalid:80":                    "http://a.invalid:80",
		"me@a.invalid":                           "me@a.invalid",
	} {
		if got := serve.Redact(value); got != want {
			t.Errorf("Redact(%q) = %q, want %q", value, got, want)
		}
	}
}
