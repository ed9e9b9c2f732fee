package verify

import (
	"errors"
	"net/http"
	"testing"
)

// Only a well-formed response determines the status. A missing route (404) and a failure of auth
// cause different errors, and neither is mistaken for a logout.
func TestSessionActive(t *testing.T) {
	for _, test := range []struct {
		status     int
		body       string
		wantActive bool
		wantErr    error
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
		if active != test.wantActive || !errors.Is(err, test.wantErr) {
			t.Errorf("response %d %s: SessionActive = %v, %v; want %v, %v",
				test.status, test.body, active, err, test.wantActive, test.wantErr)
		}
	}
	var otherProvider *Sessions
	if _, err := otherProvider.SessionActive(t.Context(), "s_a"); !errors.Is(err, ErrNoSessionStatus) {
		t.Errorf("SessionActive on nil = %v, want ErrNoSessionStatus", err)
	}
}
