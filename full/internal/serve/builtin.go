package serve

import (
	"errors"
	"net/http"
	"runtime"
	"runtime/debug"
	"time"

	"dongne/full/internal/version"
)

// build is the binary's version information, as GET /health reports it.
type build struct {
	Version    string `json:"version"`
	Commit     string `json:"commit"`
	CommitTime string `json:"commit_time"`
	Dirty      *bool  `json:"dirty"` // nil if unknown
}

const unknown = "unknown"

// parseBuild converts the results of debug.ReadBuildInfo. A missing commit is "unknown".
func parseBuild(info *debug.BuildInfo, ok bool) build {
	b := build{Version: version.Resolve(""), Commit: unknown, CommitTime: unknown}
	if !ok {
		return b
	}
	b.Version = version.Resolve(info.Main.Version)
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			b.Commit = s.Value
		case "vcs.time":
			b.CommitTime = s.Value
		case "vcs.modified":
			b.Dirty = new(s.Value == "true")
		}
	}
	return b
}

// describe returns the text that -version prints after the program's name.
func (b build) describe() string {
	commit := b.Commit
	if b.Dirty != nil && *b.Dirty {
		commit += " with uncommitted changes"
	}
	return b.Version + ", commit " + commit + ", " + runtime.Version()
}

// handleHealth responds to liveness checks with the version and uptime. It checks no dependencies.
func (s *Server) handleHealth(w http.ResponseWriter, r *http.Request) error {
	b := parseBuild(debug.ReadBuildInfo())
	uptime := time.Since(s.started).Round(time.Millisecond)
	return JSON(w, http.StatusOK, struct {
		Service string  `json:"service"`
		Version string  `json:"version"` // shadows build.Version, to appear before the uptime
		Uptime  float64 `json:"uptime_seconds"`
		build
	}{Service: s.service.Name, Version: b.Version, Uptime: uptime.Seconds(), build: b})
}

// handleReady responds to readiness checks. It returns 503 if the service is shutting down or
// cannot serve reads. A service that cannot write is still useful, so in that case the response is
// a 200 that says why writes fail.
func (s *Server) handleReady(w http.ResponseWriter, r *http.Request) error {
	if s.stopping.Load() {
		return unavailable("draining", "the service is shutting down")
	}
	var err error
	if s.verifier != nil {
		err = s.verifier.Ready()
	}
	if err == nil && s.service.Ready != nil {
		err = s.service.Ready(r.Context())
	}
	if p, ok := errors.AsType[*Error](err); ok {
		return p.RetryAfter(defaultRetryAfter)
	}
	if err != nil {
		return unavailable("starting", "%v", err)
	}
	response := struct {
		Ready        bool   `json:"ready"`
		WriteFailure string `json:"writes_lost,omitempty"`
	}{Ready: true}
	if s.service.WriteFailure != nil {
		response.WriteFailure = s.service.WriteFailure()
	}
	return JSON(w, http.StatusOK, response)
}

// handleWhoami responds with the caller's identity, which pages use to show the current user. The
// field "open" is true in open mode, where a request without X-User gets an empty user, not a 401.
func (s *Server) handleWhoami(w http.ResponseWriter, r *http.Request) error {
	isOpen := s.verifier == nil
	anonymous := isOpen && len(r.Header["X-User"]) == 0
	caller, err := Caller(r)
	if err != nil && !anonymous {
		return err
	}
	response := struct {
		User   string   `json:"user"`
		Scope  []string `json:"scope"`
		Open   bool     `json:"open"`
		Demo   bool     `json:"demo"`
		Expiry string   `json:"expires_at,omitempty"`
	}{User: caller.User, Scope: []string{}, Open: isOpen, Demo: s.config.demo}
	if caller.Claims != nil {
		response.Scope = append(response.Scope, caller.Claims.Scope...)
		response.Expiry = caller.Claims.Expires.UTC().Format(time.RFC3339)
	}
	return JSON(w, http.StatusOK, response)
}
