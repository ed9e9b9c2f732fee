package servetest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve"
)

// Routes fails the test unless an OpenAPI spec and a route table have the same methods and paths,
// with the same names for path parameters. It also fails if the gateway would be unable to merge
// the spec with the specs of other services.
//
// In a pattern, a final "{$}" is ignored and "{rest...}" means "{rest}". The spec may omit
// serve.BuiltinRoutes. A pattern that has no method and ends in a slash is ignored, because it
// mounts a group of routes that has its own spec.
func Routes(t testing.TB, spec []byte, routes map[string]serve.Handler) {
	t.Helper()
	for _, problem := range compare(spec, slices.Sorted(maps.Keys(routes))) {
		t.Error(problem)
	}
}

// compare returns the differences between a spec and the patterns of a route table.
func compare(spec []byte, patterns []string) []string {
	document, err := ReadDocument(spec)
	if err != nil {
		return []string{"openapi.yaml: " + err.Error()}
	}
	var problems []string
	served := map[string]bool{}
	for _, pattern := range patterns {
		method, path, ok := strings.Cut(pattern, " ")
		if !ok && strings.HasSuffix(pattern, "/") {
			continue
		}
		if !ok {
			problems = append(problems, fmt.Sprintf("pattern %q has no method", pattern))
			continue
		}
		operation := method + " " + specPath(path)
		served[operation] = true
		if method == "GET" { // a GET pattern also matches HEAD
			served["HEAD "+specPath(path)] = true
		}
		if document.operations[operation] == nil {
			problems = append(problems, fmt.Sprintf("%q is served, but not in openapi.yaml", pattern))
		}
	}
	for _, op := range slices.Sorted(maps.Keys(document.operations)) {
		if !served[op] && !slices.Contains(serve.BuiltinRoutes, op) {
			problems = append(problems, fmt.Sprintf("%q is in openapi.yaml, but not served", op))
		}
	}
	return problems
}

// specPath converts the path of a ServeMux pattern to its form in OpenAPI.
func specPath(path string) string {
	return strings.ReplaceAll(strings.TrimSuffix(path, "{$}"), "...}", "}")
}
