package serve

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"dongne/full/internal/yaml"
)

// A renderedSpec is the OpenAPI spec in YAML and in JSON. The server caches it, because rendering
// is expensive and even an unauthenticated client can request the spec.
type renderedSpec struct{ yaml, json specText }

// A specText is the text of the spec, split at the position of its "servers" list. That list
// depends on the request, so it is inserted for each response.
type specText struct{ before, after []byte }

// renderSpec renders Service.OpenAPI, and fails if that is not a YAML mapping. It runs on the first
// request for the spec, so that it does not delay startup.
func (s *Server) renderSpec() (renderedSpec, error) {
	var rendered renderedSpec
	spec, err := yaml.Parse(s.service.OpenAPI)
	if err != nil {
		return rendered, err
	}
	if spec.Kind != yaml.Mapping {
		return rendered, errors.New("it is not an OpenAPI document")
	}
	marker := yaml.NewString(rand.Text()) // a unique placeholder at which to split the text
	spec.SetAfter("info", "servers", marker)
	rendered.yaml.before, rendered.yaml.after, _ = bytes.Cut(spec.YAML(), formatServers(marker))
	rendered.json.before, rendered.json.after, _ = bytes.Cut(spec.JSON(), marker.JSON())
	return rendered, nil
}

// formatServers returns the top-level entry "servers" as YAML.
func formatServers(value *yaml.Node) []byte {
	return yaml.NewMapping(yaml.Entry("servers", value)).YAML()
}

// handleSpecYAML serves the OpenAPI spec as application/yaml (RFC 9512). A spec that cannot be
// parsed is served unchanged.
func (s *Server) handleSpecYAML(w http.ResponseWriter, r *http.Request) error {
	spec, err := s.spec()
	if err != nil {
		return writeSpec(w, "application/yaml", s.service.OpenAPI)
	}
	servers := formatServers(listServers(r))
	return writeSpec(w, "application/yaml", spec.yaml.before, servers, spec.yaml.after)
}

// handleSpecJSON serves the same document as handleSpecYAML, in JSON.
func (s *Server) handleSpecJSON(w http.ResponseWriter, r *http.Request) error {
	if len(s.service.OpenAPI) == 0 {
		return Problem(http.StatusNotFound, "not-found", "this service has no OpenAPI spec")
	}
	spec, err := s.spec()
	if err != nil {
		return Problem(http.StatusInternalServerError, "spec-invalid",
			"cannot read openapi.yaml: %v", err)
	}
	return writeSpec(w, "application/json", spec.json.before, listServers(r).JSON(), spec.json.after)
}

func writeSpec(w http.ResponseWriter, contentType string, parts ...[]byte) error {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Cache-Control", "no-store") // the servers list depends on request headers
	for _, part := range parts {
		if _, err := w.Write(part); err != nil {
			return err
		}
	}
	return nil
}

var (
	validPrefix = regexp.MustCompile(`^(/[\w-][\w.-]*)+$`)
	validHost   = regexp.MustCompile(`^([\w.-]+|\[[[:xdigit:]:.]+\])(:[0-9]+)?$`)
)

// listServers returns the value of "servers" in the OpenAPI spec, which tells tools where to send
// requests. It is built from the address that r was sent to.
//
// The first entry is only a path. Tools resolve it against the URL of the spec, so it is correct
// even if a proxy does not report its scheme and host. The second entry is an absolute URL, for a
// downloaded copy of the spec.
//
// The X-Forwarded headers are used even if they do not come from a trusted proxy. Their syntax is
// validated and the response is not cached, so a client that forges them misleads only itself.
func listServers(r *http.Request) *yaml.Node {
	prefix := validPrefix.FindString(strings.TrimSuffix(r.Header.Get("X-Forwarded-Prefix"), "/"))
	host := validHost.FindString(cmp.Or(r.Header.Get("X-Forwarded-Host"), r.Host))
	scheme := "http"
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" {
		scheme = "https"
	}
	servers := yaml.NewSequence(newServerObject(cmp.Or(prefix, "/"), "Relative to this document"))
	if host != "" {
		servers.Append(newServerObject(scheme+"://"+host+prefix, "For a downloaded copy"))
	}
	return servers
}

func newServerObject(url, description string) *yaml.Node {
	return yaml.NewMapping(
		yaml.Entry("url", yaml.NewString(url)),
		yaml.Entry("description", yaml.NewString(description)),
	)
}
