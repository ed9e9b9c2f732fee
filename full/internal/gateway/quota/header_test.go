package quota

import (
	"net/http"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestSetHeader(t *testing.T) {
	l := newLimiter(100,
		Policy{Name: "default", Requests: 100, Window: time.Minute},
		Policy{Name: "login", Requests: 10, Window: time.Hour, Burst: 3},
		Policy{Name: "route", Requests: 50, Window: time.Second})
	checks := []Check{{Policy: 0, Key: 1}, {Policy: 1, Key: 2}}
	results := make([]Result, 2)
	// In each item, r is the number of remaining requests, and t is a time in seconds. The fourth
	// request is rejected by "login", so it is charged to neither policy.
	wants := []http.Header{
		{"Ratelimit": {`"default";r=99;t=60, "login";r=2;t=720`}},
		{"Ratelimit": {`"default";r=98;t=59, "login";r=1;t=360`}},
		{"Ratelimit": {`"default";r=97;t=59, "login";r=0;t=360`}},
		{"Ratelimit": {`"default";r=97;t=59, "login";r=0;t=360`}},
	}
	for i, want := range wants {
		want["Ratelimit-Policy"] = []string{`"default";q=100;w=60, "login";q=10;w=3600;dongne-burst=3`}
		l.Take(epoch, checks, results)
		got := http.Header{}
		l.SetHeader(got, checks, results)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("request %d: SetHeader mismatch (-want +got):\n%s", i, diff)
		}
	}
}

// Retry-After is the longest wait among the policies that reject the request.
func TestRetryAfterIsTheLongestWait(t *testing.T) {
	l := newLimiter(100,
		Policy{Name: "short", Requests: 1, Window: 10 * time.Second},
		Policy{Name: "long", Requests: 1, Window: time.Minute},
		Policy{Name: "free", Requests: 1, Window: time.Hour, Burst: 2})
	checks := []Check{{Policy: 0, Key: 1}, {Policy: 1, Key: 1}, {Policy: 2, Key: 1}}
	results := make([]Result, 3)
	l.Take(epoch, checks, results)
	l.Take(epoch.Add(100*time.Millisecond), checks, results)
	got := http.Header{}
	wait := l.SetHeader(got, checks, results)
	want := `"short";r=0;t=10, "long";r=0;t=60, "free";r=1;t=3600`
	if got.Get("RateLimit") != want || wait != 59900*time.Millisecond {
		t.Errorf("RateLimit %q with a wait of %v, want %q and 59.9s", got.Get("RateLimit"), wait, want)
	}
}
