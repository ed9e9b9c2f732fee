// Package forward parses the requests with which Envoy, nginx, Traefik and Caddy ask auth whether to
// admit a client. It calls their protocols dialects, and makes no access decisions.
//
// Each dialect has an endpoint, /authz/DIALECT. To require membership in one of several groups, the
// proxy calls /authz/groups/GROUP,GROUP/DIALECT instead. The groups are in the path, not in the
// query, for two reasons. First, Caddy passes the client's query on to auth. Second, an older
// release of auth would ignore groups in a query and admit everyone. If the app needs an upstream
// token, either path starts with /authz/pass-token/ instead of /authz/.
//
// The table shows where each dialect puts the parts of the client's request:
//
//	dialect         method              scheme and host    path and query
//	ext-authz       the request's own   Host, no scheme    after the endpoint
//	auth-request    X-Original-Method   X-Original-URL     X-Original-URL
//	traefik, caddy  X-Forwarded-Method  X-Forwarded-Proto  X-Forwarded-Uri
//	                                    X-Forwarded-Host
//
// Each header must appear exactly once, and the headers of other dialects have no effect. A client
// can also send these headers, so the proxy must overwrite them, as the configurations in
// docs/auth-proxies.md do.
package forward

import (
	"cmp"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/edge"
	"dongne/full/internal/edge/identity"
	"dongne/full/internal/serve"
)

// A Dialect is the protocol of a proxy, and the last segment of its endpoint's path.
type Dialect string

// The dialects.
const (
	ExtAuthz    Dialect = "ext-authz"    // Envoy and Istio
	AuthRequest Dialect = "auth-request" // nginx
	Traefik     Dialect = "traefik"
	Caddy       Dialect = "caddy"
)

const maxTargetBytes = 16 << 10

var (
	endpointPattern = regexp.MustCompile(
		`^/authz(/pass-token)?(?:/groups/([^/?]*))?/(ext-authz|auth-request|traefik|caddy)`)
	methodPattern = regexp.MustCompile(`^[A-Z_-]{1,32}$`) // the methods that the gateway and nginx accept
	hostPattern   = regexp.MustCompile(`^([a-z0-9._-]{1,253}|\[[0-9a-f.]*:[0-9a-f:.]+\])(:\d{1,5})?$`)
)

// An Endpoint is the part of a request's URI that the operator has configured in the proxy.
type Endpoint struct {
	Dialect   Dialect
	PassToken bool // the app gets an upstream token for the caller's credential
	Path      string
	groups    string // comma-separated and percent-encoded
	rest      string // the part of the URI after Path
}

// FindEndpoint returns the endpoint of a request, and false if it is not for one of the endpoints.
func FindEndpoint(r *http.Request) (Endpoint, bool) {
	if !strings.HasPrefix(r.RequestURI, "/authz/") {
		return Endpoint{}, false
	}
	match := endpointPattern.FindStringSubmatch(r.RequestURI)
	if match == nil {
		return Endpoint{}, false
	}
	e := Endpoint{Path: match[0], PassToken: match[1] != "", groups: match[2], Dialect: Dialect(match[3])}
	e.rest = r.RequestURI[len(e.Path):]
	// The endpoint's path must be followed by a query or by nothing. The exception is Envoy, which
	// appends the client's path.
	endsHere := e.rest == "" || e.rest[0] == '?'
	hasClientPath := e.Dialect == ExtAuthz && strings.HasPrefix(e.rest, "/")
	return e, endsHere || hasClientPath
}

// A Request describes the client's request that a proxy wants to have authorized.
type Request struct {
	Groups []string // if not empty, the caller must be in one of these groups
	Method string
	Scheme string // "http" or "https"; empty for ExtAuthz
	Host   string // in lowercase, with the port if the client named one
	Target string // the path and query, as the client sent them
	Path   string // the decoded path; see edge.RawPath
}

// Parse returns the client's request that r describes. It returns a serve.Problem with the status
// 400 if r is incomplete or ambiguous, or has an identity header that would reach the app.
func (e Endpoint) Parse(r *http.Request) (Request, error) {
	req, err := e.read(r)
	if err != nil {
		return Request{}, err
	}
	req.Host = strings.ToLower(req.Host)
	if err := cmp.Or(req.validate(), e.checkHeaders(r.Header)); err != nil {
		return Request{}, err
	}
	req.Path, err = edge.RawPath(req.Target)
	if err != nil {
		return Request{}, badRequest("%v", err)
	}
	req.Groups, err = e.parseGroups(r, req.Target)
	if err != nil {
		return Request{}, err
	}
	return req, nil
}

// read returns the method, scheme, host and target of the client's request, without validating them.
func (e Endpoint) read(r *http.Request) (Request, error) {
	var missing string
	header := func(name string) string {
		values := r.Header.Values(name)
		if len(values) != 1 || values[0] == "" {
			missing = name
			return ""
		}
		return values[0]
	}
	var req Request
	switch e.Dialect {
	case ExtAuthz:
		target := "/" + strings.TrimPrefix(e.rest, "/")
		return Request{Method: r.Method, Host: r.Host, Target: target}, nil
	case AuthRequest:
		req = splitURL(header("X-Original-URL"))
		req.Method = header("X-Original-Method")
	default:
		req.Method = header("X-Forwarded-Method")
		req.Scheme = header("X-Forwarded-Proto")
		req.Host = header("X-Forwarded-Host")
		req.Target = header("X-Forwarded-Uri")
	}
	if missing != "" {
		return req, badRequest("the proxy must send %s exactly once", missing)
	}
	switch req.Scheme { // Traefik reports ws or wss for a WebSocket
	case "http", "ws":
		req.Scheme = "http"
	case "https", "wss":
		req.Scheme = "https"
	default:
		return req, badRequest("the scheme %.16q is not http or https", req.Scheme)
	}
	return req, nil
}

// splitURL splits a URL without decoding it. Only a slash ends the host here. nginx lets a client
// put "?" in the Host header, and a standard parser would then mistake the real path for a query.
func splitURL(text string) Request {
	scheme, rest, _ := strings.Cut(text, "://")
	host, target, _ := strings.Cut(rest, "/")
	return Request{Scheme: scheme, Host: host, Target: "/" + target}
}

func (req Request) validate() error {
	invalidInTarget := func(c rune) bool { return c <= ' ' || c == 0x7f || c == '#' }
	switch {
	case !methodPattern.MatchString(req.Method):
		return badRequest("the method %.64q is malformed", req.Method)
	case !hostPattern.MatchString(req.Host):
		return badRequest("the host %.64q is malformed", req.Host)
	case len(req.Target) > maxTargetBytes:
		return serve.Problem(http.StatusRequestURITooLong, "uri-too-long",
			"the path and query exceed the limit of %d bytes", maxTargetBytes)
	case !strings.HasPrefix(req.Target, "/") || strings.ContainsFunc(req.Target, invalidInTarget):
		return badRequest("the path or query is malformed")
	}
	return nil
}

// checkHeaders rejects a request with an identity header that the proxy would pass to the app. Auth
// cannot tell the proxy to remove such a header instead, because nginx cannot remove headers by
// pattern. The headers in identity.Attributes are accepted if their spelling matches exactly,
// because the proxy overwrites them.
func (e Endpoint) checkHeaders(h http.Header) error {
	if len(h["Authorization"]) > 1 {
		return badRequest("the request has more than one Authorization header")
	}
	for name := range h {
		hasThisHeader := func(a identity.Attribute) bool { return a.Header() == name }
		switch {
		case !edge.IsIdentityHeader(name):
		case slices.ContainsFunc(identity.Attributes[:], hasThisHeader): // the proxy overwrites it
		case e.Dialect == ExtAuthz && name == "X-Forwarded-Client-Cert": // Envoy sets its own
		default:
			return badRequest("a client may not send the identity header %.64s; remove it", name)
		}
	}
	return nil
}

// parseGroups returns the groups that the endpoint requires. target is the client's path and query.
func (e Endpoint) parseGroups(r *http.Request, target string) ([]string, error) {
	// If the operator has put groups in the endpoint's query, reject the request, because those
	// groups would be silently ignored. A query that comes from the client is harmless. With
	// Traefik and nginx, the query is always the operator's. With Envoy, it is always the client's.
	// Caddy passes on the client's query unless the operator has set one.
	isOperatorQuery := e.Dialect == Traefik || e.Dialect == AuthRequest ||
		e.Dialect == Caddy && !strings.HasSuffix(target, "?"+r.URL.RawQuery)
	query := r.URL.Query()
	if isOperatorQuery && (query.Has("groups") || query.Has("allowed_groups")) {
		return nil, badRequest("groups must be in the path, as in /authz/groups/staff/%s", e.Dialect)
	}
	if !strings.Contains(e.Path, "/groups/") {
		return nil, nil
	}
	list, err := url.PathUnescape(e.groups)
	groups := strings.Split(list, ",")
	if err != nil || slices.Contains(groups, "") {
		return nil, badRequest("the groups %.64q are not a comma-separated list of names", e.groups)
	}
	return groups, nil
}

func badRequest(format string, args ...any) error {
	return serve.Problem(http.StatusBadRequest, "request-invalid", format, args...)
}
