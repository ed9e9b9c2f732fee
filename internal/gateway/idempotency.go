package gateway

import (
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// An Idempotency-Key makes a retry safe only if the service implements it, and a client can send
// the header to any service. So the gateway trusts the key only for operations whose OpenAPI spec
// declares it as a parameter.

var (
	// keyParameter matches the line that names the header, in block or flow style.
	keyParameter = regexp.MustCompile(`(?i)(^[\s-]*|[{,]\s*)name:\s*["']?idempotency-key["']?\s*([,}#]|$)`)
	pathVariable = regexp.MustCompile(`\\\{[^/]*?\\\}`) // as regexp.QuoteMeta writes it
)

// An operation is one method on one path of a service's OpenAPI spec.
type operation struct {
	method      string
	path        *regexp.Regexp
	variables   int // in the path
	declaresKey bool
}

// readOperations returns the operations of a spec, the most specific paths first. It returns none
// if the spec cannot be parsed; MergeSpecs reports why.
func readOperations(text []byte) []operation {
	s, err := parseSpec(text)
	if err != nil {
		return nil
	}
	keyRefs := keyParameterRefs(kindsOf(s.sections["components"])["parameters"])
	var all []operation
	for template, lines := range groupByKey(s.sections["paths"], 2) {
		pattern := pathVariable.ReplaceAllString(regexp.QuoteMeta(template), `[^/]+`)
		path := regexp.MustCompile("^" + pattern + "$")
		item := groupByKey(lines, 4)
		for _, method := range methods {
			if item[method] == nil {
				continue
			}
			parameters := slices.Concat(item["parameters"], groupByKey(item[method], 6)["parameters"])
			all = append(all, operation{
				method:      strings.ToUpper(method),
				path:        path,
				variables:   strings.Count(template, "{"),
				declaresKey: declaresKey(parameters, keyRefs),
			})
		}
	}
	slices.SortFunc(all, func(a, b operation) int {
		return cmp.Or(a.variables-b.variables, strings.Compare(a.path.String(), b.path.String()))
	})
	return all
}

// groupByKey returns the lines that belong to each key at the given indentation, starting with the
// key's own line.
func groupByKey(lines []string, indent int) map[string][]string {
	groups := map[string][]string{}
	current := ""
	for _, line := range lines {
		if at, key := keyOf(line); at == indent {
			current = key
		}
		if current != "" {
			groups[current] = append(groups[current], line)
		}
	}
	return groups
}

// keyParameterRefs returns the references to the shared parameters that define the header.
func keyParameterRefs(parameters []string) []string {
	var refs []string
	for name, lines := range groupByKey(parameters, 4) {
		if declaresKey(lines, nil) {
			refs = append(refs, "#/components/parameters/"+name)
		}
	}
	return refs
}

// declaresKey reports whether a list of parameters names the header or refers to one of keyRefs.
func declaresKey(parameters, keyRefs []string) bool {
	for _, line := range parameters {
		if keyParameter.MatchString(line) {
			return true
		}
		for _, ref := range reference.FindAllString(line, -1) {
			if slices.Contains(keyRefs, ref) {
				return true
			}
		}
	}
	return false
}

// deduplicates reports whether the request has an Idempotency-Key that the lane's service
// implements.
func (l *Lane) deduplicates(r *http.Request) bool {
	if l.Backend == nil || r.Header.Get("Idempotency-Key") == "" {
		return false
	}
	path := r.URL.EscapedPath()
	if !l.KeepPrefix {
		path = behindPrefix(path)
	}
	for _, op := range l.Backend.operations {
		if op.method == r.Method && op.path.MatchString(path) {
			return op.declaresKey
		}
	}
	return false
}
