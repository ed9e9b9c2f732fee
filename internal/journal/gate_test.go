package journal

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestGateHidesTheStateAfterAFailure(t *testing.T) {
	for name, test := range map[string]struct {
		before, after func(http.ResponseWriter)
		want          string
	}{
		"empty":    {after: nothing, want: `broken ""`},
		"success":  {after: respond(201, "a"), want: `broken ""`},
		"conflict": {after: respond(409, ""), want: `broken ""`},
		"interim":  {after: respond(103, ""), want: `broken ""`},
		"stream":   {respond(200, "a"), func(w http.ResponseWriter) { fmt.Fprint(w, "b") }, `broken "a"`},
		"failure":  {after: respond(503, "a"), want: `complete "a"`},
	} {
		dir, w := NewDir(t.TempDir(), discard), httptest.NewRecorder()
		handler := dir.Gate(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if test.before != nil {
				test.before(w)
			}
			dir.fail(errors.New("the disk is full"))
			test.after(w)
		}))
		outcome := "broken"
		func() {
			defer func() { recover() }()
			handler.ServeHTTP(w, nil)
			outcome = "complete"
		}()
		if got := fmt.Sprintf("%s %q", outcome, w.Body); got != test.want || w.Code == 409 {
			t.Errorf("%s: the response is %d and %s, want %s", name, w.Code, got, test.want)
		}
	}
}

func nothing(http.ResponseWriter) {}

func respond(status int, body string) func(http.ResponseWriter) {
	return func(w http.ResponseWriter) {
		w.WriteHeader(status)
		if body != "" {
			fmt.Fprint(w, body)
		}
	}
}
