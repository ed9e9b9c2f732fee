// This file has the kill switch, with which the administrator turns a service off for all clients.
//
// The invariant is that a switch stops only new work. Forward checks it, but Call does not, so the
// shop finishes a sale that has started, and the audit lines reach logs. A product's route calls
// CheckOn before it starts anything.

package gateway

import (
	"maps"
	"net/http"
	"slices"
	"sync"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

const switchesJournal = "gateway.switches/journal" // No feature's name has a dot.

// A flip is a record in the journal.
type flip struct {
	Service string
	IsOff   bool
}

// switches is safe for concurrent use.
type switches struct {
	off sync.Map // by service: whether it is off

	mu      sync.Mutex // guards journal
	journal *journal.Journal[flip]
}

func (s *switches) open(dir *journal.Dir) (err error) {
	apply := func(f flip) { s.off.Store(f.Service, f.IsOff) }
	s.journal, err = journal.Open(dir, switchesJournal, apply)
	return err
}

// CheckOn returns a 503 if one of the services is switched off.
func (g *Gateway) CheckOn(services ...string) error {
	for _, name := range services {
		if isOff, _ := g.switches.off.Load(name); isOff == true {
			return serve.Errorf(503, "switched-off",
				"the administrator has switched the service %s off; try again later", name)
		}
	}
	return nil
}

func (g *Gateway) putSwitch(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		Mode string `json:"mode"`
	}
	if err := serve.ReadJSON(r, &body); err != nil {
		return err
	}
	name := r.PathValue("service")
	_, exists := g.Services[name]
	switch {
	case !exists:
		names := slices.Sorted(maps.Keys(g.Services))
		return serve.Errorf(404, "unknown", "%.50q is not one of the services %s", name, names)
	case body.Mode != "on" && body.Mode != "off":
		return serve.Errorf(400, "request-invalid", `mode must be "on" or "off", not %.50q`, body.Mode)
	case name == "auth" && body.Mode == "off":
		return serve.Errorf(409, "lockout", "without auth, you could not log in to switch it on again")
	}

	g.switches.mu.Lock()
	defer g.switches.mu.Unlock()
	if err := g.switches.journal.Append(flip{name, body.Mode == "off"}); err != nil {
		return err
	}
	g.Log.Warn("switched a service", "request_id", serve.RequestID(r.Context()),
		"name", name, "mode", body.Mode)
	return serve.WriteJSON(w, 200, body)
}
