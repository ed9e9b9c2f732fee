package gateway

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dongne/internal/openapi"
	"dongne/internal/yaml"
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
	if slices.ContainsFunc(routes, func(r Route) bool { return r.Name == b.Name && r.Auth == AuthRequired }) {
		spec.RequireToken()
	}
	return merger.Add(b.Name, spec)
}

// specInfo is what the gateway reads from the info section of a service's spec.
type specInfo struct {
	summary       string
	koreanSummary string   // x-summary-ko: the summary in Korean
	needs         []string // x-needs: chat geo: the services that are started with it
	scope         string   // x-scope: search:write: the scopes of its own token
	home          bool     // x-home: true: its page is the first that users see after login
	maxBodyBytes  int64    // x-body-bytes-max: 33554432: the limit of a request body, unless ROUTES sets one
}

// readSpecInfo also works for a spec that has errors, so that its service still starts as usual.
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
