package verify

import (
	"errors"
	"net/http"
	"testing"
)

// Only a well-formed response determines the status. A missing route and a failure return different
// errors, and neither counts as a logout.
func TestSessionActive(t *testing.T) {
	for _, test := range []struct {
		status int
		body   string
		active bool
		err    error
	}{
		{200, `{"active":true}`, true, nil},
		{200, `{"active":false}`, false, nil},
		{200, `{}`, false, ErrUnavailable},
		{200, `<html>`, false, ErrUnavailable},
		{503, `{"active":false}`, false, ErrUnavailable},
		{404, `{"code":"not-found"}`, false, ErrNoSessionStatus},
	} {
		mux := http.NewServeMux()
		mux.Handle("/auth/revocations/sessions/s_a%2Fb", respond(test.status, test.body))
		active, err := NewSessions(listen(t, mux)).SessionActive(t.Context(), "s_a/b")
		if active != test.active || !errors.Is(err, test.err) {
			t.Errorf("response %d %s: SessionActive = %v, %v; want %v, %v",
				test.status, test.body, active, err, test.active, test.err)
		}
	}
	var otherProvider *Sessions
	if _, err := otherProvider.SessionActive(t.Context(), "s_a"); !errors.Is(err, ErrNoSessionStatus) {
		t.Errorf("SessionActive on nil = %v, want ErrNoSessionStatus", err)
	}
}
