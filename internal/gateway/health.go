// This file deals with a service that hangs. One that exits stops the gateway instead.

package gateway

import (
	"context"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"dongne/internal/serve"
)

const (
	maxProbeWait = 3 * time.Second
	maxCopyAge   = time.Hour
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
// off is not a failure, or a load balancer would stop sending requests for all services. The probes
// take turns, so that the request needs only one connection; see readFileShare.
func (g *Gateway) getHealth(w http.ResponseWriter, r *http.Request) error {
	var off, hung []string
	for _, name := range slices.Sorted(maps.Keys(g.Services)) {
		if g.CheckOn(name) != nil {
			off = append(off, name)
		} else if !g.isHealthy(r.Context(), name) {
			hung = append(hung, name)
		}
	}
	if err := r.Context().Err(); err != nil {
		return err // The client has left, so the failed probes say nothing about the services.
	}
	if hung != nil {
		return serve.Errorf(503, "unhealthy", "these services hang: %s", strings.Join(hung, ", "))
	}

	details := map[string]any{}
	if off != nil {
		details["switched_off"] = off
	}
	// The crontab line in docs/backup.md touches this file after each transfer to another machine.
	sent, err := os.Stat(g.Backup + ".sent")
	if err == nil && time.Since(sent.ModTime()) > maxCopyAge {
		details["backup_copy"] = "stale"
	}
	if len(details) > 0 {
		details["status"] = "degraded"
	}
	return serve.WriteHealth(w, details)
}
