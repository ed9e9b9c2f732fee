package gateway

import (
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/openapi"
	"dongne/full/internal/yaml"
)

// An Idempotency-Key header makes a retry safe only if the service uses the key to detect
// duplicates. A client can send the header to any service, including one that ignores it. The
// gateway therefore trusts the key only for operations whose OpenAPI spec declares the header as a
// parameter.

// pathVariable matches a variable such as {id} in a path that regexp.QuoteMeta has escaped.
var pathVariable = regexp.MustCompile(`\\\{[^/]*?\\\}`)

// An operation is one method on one path of a service's OpenAPI spec.
type operation struct {
	method      string
	path        *regexp.Regexp
	variables   int // the number of variables in the path
	declaresKey bool
	needsWriter bool // the operation may write to a shared log; see selectLog
}

// readOperations returns the operations of a spec, the most specific paths first.
func readOperations(text []byte) []operation {
	spec, _ := openapi.Parse(text) // after an error, the valid parts of the spec are still usable
	var all []operation
	for _, op := range spec.Operations() {
		pattern := pathVariable.ReplaceAllString(regexp.QuoteMeta(op.Path), `[^/]+`)
		path, err := regexp.Compile("^" + pattern + "$")
		if err != nil {
			continue // the path is not UTF-8
		}
		roundRobin := cmp.Or(op.Node.Get("x-round-robin"), spec.Root.Get("info", "x-round-robin"))
		all = append(all, operation{
			method:      op.Method,
			path:        path,
			variables:   strings.Count(op.Path, "{"),
			declaresKey: declaresKey(spec, op.Item) || declaresKey(spec, op.Node),
			needsWriter: roundRobin.Text() != "true",
		})
	}
	slices.SortFunc(all, func(a, b operation) int {
		return cmp.Or(a.variables-b.variables, strings.Compare(a.path.String(), b.path.String()))
	})
	return all
}

// declaresKey reports whether the parameters of a path or an operation include Idempotency-Key.
func declaresKey(spec *openapi.Document, owner *yaml.Node) bool {
	for _, parameter := range owner.Get("parameters").Children() {
		parameter, _ = spec.Deref(parameter) // nil after an error
		isKey := strings.EqualFold(parameter.Get("name").Text(), "Idempotency-Key")
		if isKey && parameter.Get("in").Text() == "header" {
			return true
		}
	}
	return false
}

// deduplicates reports whether the route's service would recognize a duplicate of the request. The
// request must have an Idempotency-Key, and its operation must declare that header.
func (p *Proxy) deduplicates(r *http.Request) bool {
	if p.Backend == nil || r.Header.Get("Idempotency-Key") == "" {
		return false
	}
	op, _ := p.findOperation(r)
	return op.declaresKey
}

// findOperation returns the operation of the route's service that a request calls, or a zero
// operation if there is none. It also returns the request's path without the route's prefix.
func (p *Proxy) findOperation(r *http.Request) (operation, string) {
	path := r.URL.EscapedPath()
	if !p.KeepPrefix {
		path = stripPrefix(path)
	}
	for _, op := range p.Backend.operations() {
		if op.method == r.Method && op.path.MatchString(path) {
			return op, path
		}
	}
	return operation{}, path
}
