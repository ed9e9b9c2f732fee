// This file deals with a service that hangs. One that exits stops the gateway instead.

package gateway

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/internal/serve"
)

const (
	maxProbeWait  = 3 * time.Second
	probeInterval = time.Second // while a service hangs
)

// isHealthy calls a service's /health. A 404 is healthy, because an owner's service may lack it.
func (g *Gateway) isHealthy(ctx context.Context, service string) bool {
	ctx, cancel := context.WithTimeout(ctx, maxProbeWait)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, "GET", "http://"+service+"/health", nil)
	if err != nil {
		return false
	}
	response, _, err := g.send(request)
	return err == nil && response.StatusCode < 500
}

// getHealth fails with a problem that names the services that are not healthy. One that is switched
// off is not a failure, or a load balancer would stop sending requests for all services.
func (g *Gateway) getHealth(w http.ResponseWriter, r *http.Request) error {
	names := slices.Sorted(maps.Keys(g.Services))
	isHung := make([]bool, len(names))
	var off, hung []string
	var probes sync.WaitGroup
	for i, name := range names {
		if g.CheckOn(name) != nil {
			off = append(off, name)
			continue
		}
		probes.Go(func() { isHung[i] = !g.isHealthy(r.Context(), name) })
	}
	probes.Wait()
	if err := r.Context().Err(); err != nil {
		return err // The client has left, so the failed probes say nothing about the services.
	}

	for i, name := range names {
		if isHung[i] {
			hung = append(hung, name)
		}
	}
	switch {
	case hung != nil:
		return serve.Errorf(503, "unhealthy", "these services hang: %s", strings.Join(hung, ", "))
	case off != nil:
		return serve.WriteHealth(w, map[string]any{"status": "degraded", "switched_off": off})
	}
	return serve.WriteHealth(w, nil)
}

// markHung makes each Call of a service fail immediately, until the service is healthy. Otherwise a
// product that calls it under a lock would let every waiting request wait for all earlier timeouts.
func (g *Gateway) markHung(service string) {
	_, wasMarked := g.hung.LoadOrStore(service, true)
	if wasMarked {
		return
	}
	go func() {
		defer g.hung.Delete(service)
		for !g.isHealthy(g.running, service) {
			select {
			case <-time.After(probeInterval):
			case <-g.running.Done():
				return
			}
		}
	}()
}
