package gateway

import (
	"fmt"
	"slices"
	"strings"

	"dongne/full/internal/gateway/quota"
)

const authName = "auth"

// selectRoutes reads the ROUTES file at path, sets Off on the services that will not be served, and
// returns the remaining routes. A service is off if the file disables it. If the user has requested
// services on the command line, only auth, those services and their dependencies stay on.
// selectRoutes fails if the file is invalid, or if a requested service is unknown or disabled.
func selectRoutes(backends []*Backend, requested []string, path string) ([]Route, error) {
	var available []string
	for _, b := range backends {
		if !b.Off {
			available = append(available, b.Name)
		}
	}
	routes, err := ReadRoutes(path, available)
	if err != nil {
		return nil, fmt.Errorf("ROUTES: %w", err)
	}
	for _, name := range requested {
		if !slices.Contains(available, name) {
			return nil, fmt.Errorf("unknown service %q; available: %s",
				name, strings.Join(available, ", "))
		}
		if !slices.ContainsFunc(routes, func(r Route) bool { return r.Name == name }) {
			return nil, fmt.Errorf("cannot start %s, because ROUTES=%s sets it to false", name, path)
		}
	}
	wanted := available
	if len(requested) > 0 {
		wanted = neededServices(backends, requested)
	}
	for _, b := range backends {
		i := slices.IndexFunc(routes, func(r Route) bool { return r.Name == b.Name })
		routedToService := i >= 0 && routes[i].Upstream == nil
		// If a route has its own upstream, an example of the same name is switched off, but a
		// built-in service stays enabled.
		isExample := b.Dir != b.Name
		enabled := routedToService || i >= 0 && !isExample
		if !enabled || !slices.Contains(wanted, b.Name) {
			b.Off = true
		}
		if b.Off && routedToService {
			routes = slices.Delete(routes, i, i+1)
		}
	}
	const maxTotalRates = quota.MaxPolicies - 1 // refreshPolicy uses one
	rates := 0
	for _, r := range routes {
		rates += len(r.Rates)
	}
	if rates > maxTotalRates {
		return nil, fmt.Errorf("ROUTES: %d rate limits in total, want at most %d", rates, maxTotalRates)
	}
	return routes, nil
}

// neededServices returns auth, the requested services, and the services that their specs list in
// x-needs, transitively.
func neededServices(backends []*Backend, requested []string) []string {
	needed := append([]string{authName}, requested...)
	for i := 0; i < len(needed); i++ { // needed grows in the loop
		b := findBackend(backends, needed[i])
		if b == nil {
			continue
		}
		for _, name := range b.info.needs {
			if !slices.Contains(needed, name) {
				needed = append(needed, name)
			}
		}
	}
	return needed
}

// findBackend returns the named service. It returns nil if there is no such service, or if the
// service is off and has no configured URL.
func findBackend(backends []*Backend, name string) *Backend {
	for _, b := range backends {
		if b.Name == name && !(b.Off && b.supervised) {
			return b
		}
	}
	return nil
}
