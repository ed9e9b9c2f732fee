package servetest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"dongne/internal/serve"
	"dongne/internal/yaml"
)

// Routes fails the test unless the operations of an OpenAPI document and the patterns of a route table are the same:
// every path with every method, path parameters under the same names. In a pattern "{$}" at the end counts as nothing and
// "{rest...}" as "{rest}". The shell's own routes may be in the document or not. A pattern without a method that ends in
// a slash is a mount: what is below it is another document's.
//
// Routes reads only the paths and their methods, and tolerates unsupported YAML elsewhere.
func Routes(t testing.TB, openapi []byte, routes map[string]serve.Handler) {
	t.Helper()
	for _, problem := range compare(openapi, slices.Sorted(maps.Keys(routes))) {
		t.Error(problem)
	}
}

// compare returns what is wrong, in words.
func compare(openapi []byte, patterns []string) []string {
	document, syntaxErr := yaml.Parse(openapi)
	described, err := readOperations(document.Get("paths"))
	var problems []string
	if err != nil {
		problems = append(problems, "openapi.yaml: "+err.Error())
	}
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
		if !described[operation] {
			problems = append(problems, fmt.Sprintf("%q is served, but not in openapi.yaml", pattern))
		}
	}
	for _, op := range slices.Sorted(maps.Keys(described)) {
		if !served[op] && !slices.Contains(serve.ShellRoutes, op) {
			problems = append(problems, fmt.Sprintf("%q is in openapi.yaml, but not served", op))
		}
	}
	if len(problems) > 0 && syntaxErr != nil {
		problems = append(problems, "the cause may be in openapi.yaml: "+syntaxErr.Error())
	}
	return problems
}

// specPath converts the path of a ServeMux pattern to its form in OpenAPI.
func specPath(path string) string {
	return strings.ReplaceAll(strings.TrimSuffix(path, "{$}"), "...}", "}")
}

// readOperations returns the operations of a paths section as a set of "GET /path".
func readOperations(paths *yaml.Node) (map[string]bool, error) {
	if len(paths.Children()) == 0 {
		return nil, errors.New("it has no paths")
	}
	operations := map[string]bool{}
	for _, path := range paths.Children() {
		if path.Kind == yaml.Mapping && path.Err != nil {
			return nil, path.Err
		}
		for _, field := range path.Children() {
			switch field.Key {
			case "get", "put", "post", "delete", "options", "head", "patch", "trace":
				operations[strings.ToUpper(field.Key)+" "+path.Key] = true
			case "parameters", "summary", "description", "servers":
			default:
				return nil, fmt.Errorf("line %d: %q is not a method or another field of a path",
					field.Line, field.Key)
			}
		}
	}
	return operations, paths.Err
}
