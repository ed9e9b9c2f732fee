package naming

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/people"
)

type silentAuth struct{}

func (silentAuth) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestSilentAuth(t *testing.T) {
	client := people.NewClient(&url.URL{}, &http.Client{Transport: silentAuth{}})
	for _, test := range []struct {
		resolver  Resolver
		wantWait  time.Duration
		wantError bool
	}{
		{Resolver{People: client}, 2 * time.Second, false},
		{Resolver{People: client, WaitForAuth: true}, 5 * time.Second, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			_, err := test.resolver.ID(httptest.NewRequest("GET", "/", nil), "hana")
			if wait := time.Since(start); wait != test.wantWait || (err != nil) != test.wantError {
				t.Errorf("ID(hana) returned %v after %v, want %+v", err, wait, test)
			}
		})
	}
}
