package serve

import (
	"errors"
	"net/http"
	"testing"
)

// The deprecated fields of Service still work, also in combination with the fields that replace
// them. If the two conflict, the new field wins.
func TestDeprecatedFields(t *testing.T) {
	errOld, errNew := errors.New("old"), errors.New("new")
	verifier := newFakeVerifier(nil)
	verifier.setAge(maxRevocationsAge + 1)
	c := serveHandler(t, Service{
		Verifier: verifier,
		Routes: routes{
			"GET /quiet": okHandler, "GET /old": failWith(errOld), "GET /new": failWith(errNew),
			"POST /old": okHandler, "POST /new": okHandler,
		},
		Guard: func(w http.ResponseWriter, r *http.Request) error {
			r.Pattern = r.URL.Query().Get("route")
			return nil
		},
		ErrorMappings:           []ErrorMapping{MapError(errNew, 410, "new")},
		RevocationCheckedRoutes: []string{"POST /new"},
		DynamicRoutes:           routes{"new": okHandler},

		Refusals: []Refusal{Refuse(errOld, 409, "old"), Refuse(errNew, 409, "old")},
		Quiet:    []string{"GET /quiet"},
		Strict:   []string{"POST /old"},
		Lost:     func() string { return "the store is full" },
		Chosen:   routes{"old": okHandler, "new": failWith(errOld)},
	})
	// This route is in Quiet, so it is not logged, and GET /old becomes the first log line.
	c.Get("/quiet").Want(200)
	c.Get("/old").WantProblem(409, "old")
	c.wantLogged(0, "route", "GET /old")
	c.Get("/new").WantProblem(410, "new")
	c.Post("/old", nil).WantProblem(503, "revocations-unknown")
	c.Post("/new", nil).WantProblem(503, "revocations-unknown")
	c.Get("/ready").WantText(`"writes_lost":"the store is full"`)
	c.Get("/any?route=old").Want(200)
	c.Get("/any?route=new").Want(200)
}
