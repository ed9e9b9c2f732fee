package gateway

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/openapi"
	"dongne/full/internal/yaml"
)

// mergeSpecs returns the gateway's own spec with the specs of the services added. It leaves out a
// spec that it cannot merge, and returns a warning that names the file, the line and the cause.
func mergeSpecs(own []byte, backends []*Backend, routes []Route) (merged []byte, warnings []error) {
	root, err := openapi.Parse(own)
	if err != nil {
		return own, []error{fmt.Errorf("openapi.yaml: %w", err)}
	}
	if slices.ContainsFunc(routes, func(r Route) bool { return r.Host+r.Path == "/" }) {
		root.Root.Get("paths").Delete("/") // an app replaces the start page
	}
	merger := openapi.NewMerger("gateway", root)
	for _, b := range backends {
		if err := addSpec(merger, b, routes); err != nil {
			warnings = append(warnings, fmt.Errorf("%s/openapi.yaml: %w", b.Dir, err))
		}
	}
	return merger.YAML(), warnings
}

func addSpec(merger *openapi.Merger, b *Backend, routes []Route) error {
	spec, err := openapi.Parse(b.Spec)
	if err != nil {
		return err
	}
	requiresToken := func(r Route) bool { return r.Name == b.Name && r.Auth == AuthRequired }
	if slices.ContainsFunc(routes, requiresToken) {
		spec.RequireToken()
	}
	return merger.Add(b.Name, spec)
}

// A specInfo holds the fields that the gateway reads from the info section of a service's spec.
type specInfo struct {
	summary       string
	koreanSummary string   // x-summary-ko
	needs         []string // x-needs lists the services to start with this one, such as "chat geo"
	scope         string   // x-scope has the scopes of the service's own token, such as "search:write"
	home          bool     // x-home makes the service's page the first that users see after login
	maxBodyBytes  int64    // x-body-bytes-max limits a request body, unless ROUTES sets a limit
}

// readSpecInfo returns a spec's info fields. It tolerates errors in the spec, so that the service
// still starts.
func readSpecInfo(text []byte) specInfo {
	root, _ := yaml.Parse(text) // mergeSpecs reports the error
	info := root.Get("info")
	s := specInfo{
		summary:       strings.TrimSpace(info.Get("summary").Text()),
		koreanSummary: strings.TrimSpace(info.Get("x-summary-ko").Text()),
		needs:         strings.Fields(info.Get("x-needs").Text()),
		scope:         strings.TrimSpace(info.Get("x-scope").Text()),
		home:          strings.EqualFold(info.Get("x-home").Text(), "true"),
	}
	s.maxBodyBytes, _ = strconv.ParseInt(info.Get("x-body-bytes-max").Text(), 10, 64)
	return s
}
