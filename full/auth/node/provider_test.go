package node

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"dongne/full/auth/provider"
)

// During a rolling upgrade, one version may start a social login and another may finish it. The
// field names in the stored JSON must therefore stay the same.
func TestStoredSocialLogin(t *testing.T) {
	flow := provider.Flow{State: "s", Nonce: "n", Verifier: "v", Redirect: "r"}
	const flowJSON = `"Flow":{"State":"s","Nonce":"n","Verifier":"v","Redirect":"r"}`
	for _, test := range []struct {
		value any
		want  string
	}{
		{pendingLogin{Provider: "work", ReturnPage: ReturnPage{Path: "/x"}, Flow: flow},
			`{"Provider":"work","Return":"/x",` + flowJSON + `}`},
		{pendingLogin{
			Provider:   "work",
			ReturnPage: ReturnPage{Origin: "https://shop.example", Path: "/x"},
			Flow:       flow,
		},
			`{"Provider":"work","Origin":"https://shop.example","Return":"/x",` + flowJSON + `}`},
		{provider.Profile{Name: "Kim", Username: "kim", Email: "k@example.com", EmailVerified: true},
			`{"Name":"Kim","Username":"kim","Email":"k@example.com","Proven":true}`},
	} {
		if got := string(must(json.Marshal(test.value))); got != test.want {
			t.Errorf("json.Marshal = %s, want %s", got, test.want)
		}
	}
}

func TestLogSocialLogin(t *testing.T) {
	const info, warning = "level=INFO", "set ISSUER"
	// Each case has ISSUER, the return page's origin, and a text that the log line must contain.
	for _, test := range []struct{ issuer, origin, want string }{
		{"https://id.example/auth", "", info},
		{"https://id.example/auth", "https://shop.example", info},
		{"http://127.0.0.1:8080/auth", "http://shop.localhost:8080", info},
		{"http://127.0.0.1:8080/auth", "http://shop.example", warning},
		{"http://id.example/auth", "https://shop.example", warning},
	} {
		var log strings.Builder
		n := &Node{config: Config{Issuer: test.issuer, Logger: slog.New(slog.NewTextHandler(&log, nil))}}
		n.logSocialLogin("work", ReturnPage{Origin: test.origin}, "uri")
		line := log.String()
		if !strings.Contains(line, test.want) || !strings.Contains(line, "redirect_uri=uri") {
			t.Errorf("ISSUER %s, origin %q: got %s, want %q", test.issuer, test.origin, line, test.want)
		}
	}
}
