package gateway

import (
	"bytes"
	"cmp"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
)

// upstreamRequest builds the request for one attempt. It has its own URL and header map, so the
// client's request is unchanged for a retry.
func (req *proxyRequest) upstreamRequest(to *target) *http.Request {
	in, subject := req.r, req.subject
	if to.anonymous {
		in, subject = withoutCredentials(in), ""
	}
	out := in.WithContext(req.ctx)
	outURL := *in.URL
	out.URL = &outURL
	out.RequestURI = ""
	out.Close = false
	out.TransferEncoding = nil
	switch {
	case req.upload != nil:
		out.Body = io.NopCloser(req.upload.newReader())
	case len(req.body) == 0:
		out.Body = nil
	default:
		out.Body = io.NopCloser(bytes.NewReader(req.body))
	}

	out.Header = make(http.Header, len(in.Header)+6) // with space for the headers added below
	maps.Copy(out.Header, in.Header)
	removeHopByHop(out.Header)
	restoreTags(out.Header)
	if !req.forwardExpect || req.upload.isSaved() {
		delete(out.Header, "Expect")
	}
	if hasToken(in.Header["Te"], "trailers") {
		out.Header["Te"] = []string{"trailers"}
	}
	if protocol := upgradeProtocol(in.Header); protocol != "" {
		setUpgrade(out.Header, protocol)
	}
	req.proxy.rewriteRequest(in, out, to.url, subject)
	if out.Header["User-Agent"] == nil {
		out.Header["User-Agent"] = []string{""} // keeps Request.Write from adding Go's default
	}
	return out
}

// withoutCredentials returns a copy of a request without the Authorization and Cookie headers.
func withoutCredentials(r *http.Request) *http.Request {
	clone := r.WithContext(r.Context())
	clone.Header = make(http.Header, len(r.Header))
	for name, values := range r.Header {
		if name != "Authorization" && name != appAuthorizationHeader && name != "Cookie" {
			clone.Header[name] = values
		}
	}
	return clone
}

// rewriteRequest directs a request to the upstream with the given base URL, and sets the
// X-Forwarded headers. The argument in is the client's request, and out is the copy to change. The
// identity headers are forwarded only if subject is not empty.
func (p *Proxy) rewriteRequest(in, out *http.Request, base *url.URL, subject string) {
	if !p.KeepPrefix {
		out.URL.Path = stripPrefix(in.URL.Path)
		out.URL.RawPath = stripPrefix(in.URL.RawPath)
	}
	out.URL.RawQuery = in.URL.RawQuery // even if it is malformed, which is for the upstream to judge
	rewrite := httputil.ProxyRequest{In: in, Out: out}
	rewrite.SetURL(base)

	// The gateway has set the following headers on the client's request. Copy them to the outgoing
	// request again, because removeHopByHop has deleted any that the client listed in its
	// Connection header.
	h := out.Header
	h["X-Forwarded-For"] = in.Header["X-Forwarded-For"]
	h["X-Forwarded-Proto"] = in.Header["X-Forwarded-Proto"]
	h.Set("X-Forwarded-Host", in.Host)
	if p.Path != "/" {
		h.Set("X-Forwarded-Prefix", "/"+p.Name)
	}
	for _, attribute := range p.Identity {
		name := attribute.Header()
		delete(h, name)
		if subject != "" && in.Header[name] != nil {
			h[name] = in.Header[name]
		}
	}
	if !p.PassToken && p.router.hasCredential(in.Header) {
		h.Del("Authorization")
	}
	if appCredentials := in.Header[appAuthorizationHeader]; appCredentials != nil {
		h["Authorization"] = appCredentials
		delete(h, appAuthorizationHeader)
	}
	if p.KeepHost {
		out.Host = in.Host
		return
	}
	// Host is now the upstream's. Origin must change with it, or a same-origin request would look
	// cross-origin to the upstream.
	if isSameOrigin(in.Header.Get("Origin"), in.Host) {
		h.Set("Origin", base.Scheme+"://"+base.Host)
	}
}

// stripPrefix removes the first segment of a path, whether or not the path is percent-encoded:
// "/chat/rooms" becomes "/rooms". An empty path, such as an unset RawPath, stays empty.
func stripPrefix(path string) string {
	if path == "" {
		return ""
	}
	_, rest, _ := strings.Cut(path[1:], "/")
	return "/" + rest
}

// rewriteResponse translates the upstream's URLs and paths in Set-Cookie and Location to the
// gateway's.
func (p *Proxy) rewriteResponse(response *http.Response, base *url.URL) {
	p.rewriteCookies(response.Header)
	if values := response.Header["Location"]; len(values) > 0 {
		values[0] = p.rewriteLocation(values[0], response.Request, base)
	}
}

// rewriteLocation rewrites the value of a Location header. If the value points to the upstream, the
// result is the matching path on the gateway, with the same query and fragment. Any other value is
// returned unchanged, such as a relative path, a URL of another route or a URL with a mobile app's
// custom scheme. base is the upstream's URL, and out is the request that the upstream received.
func (p *Proxy) rewriteLocation(value string, out *http.Request, base *url.URL) string {
	location, err := url.Parse(value)
	if err != nil {
		return value
	}
	isWeb := location.Scheme == "" || location.Scheme == "http" || location.Scheme == "https"
	isPath := location.Host == "" && strings.HasPrefix(location.Path, "/")
	isGatewayHost := location.Host != "" && location.Host == out.Header.Get("X-Forwarded-Host") &&
		(p.KeepHost || p.Upstream != nil && !p.router.isRouted(location))
	pointsToUpstream := isPath || isGatewayHost || location.Host == base.Host
	if !isWeb || !pointsToUpstream {
		return value
	}

	path := location.EscapedPath()
	basePath := strings.TrimSuffix(base.EscapedPath(), "/")
	hasBase := basePath != "" && hasPathPrefix(path, basePath)
	if hasBase {
		path = path[len(basePath):]
	}
	if !p.KeepPrefix && (hasBase || !p.hasPrefixFromApp(path)) {
		path = "/" + p.Name + path
	}
	path = cmp.Or(path, "/")
	if i := strings.IndexAny(value, "?#"); i >= 0 {
		path += value[i:]
	}

	switch {
	case isGatewayHost && location.Scheme == "https" && out.Header.Get("X-Forwarded-Proto") != "https":
		// The app redirects from HTTP to HTTPS. With only a path, the client would stay on HTTP and loop.
		return "https://" + location.Host + path
	case strings.HasPrefix(path, "//"):
		return "/." + path // a browser would read "//name" as a host
	}
	return path
}

// hasPrefixFromApp reports whether an app has already added the route's prefix, which it gets in
// X-Forwarded-Prefix, to a path in its response. An app's path that only happens to start with the
// route's name gives true as well. For dongne's services, the result is always false. They never
// add the prefix, and their own paths often start with their name, such as /photos/ID in the photos
// service.
func (p *Proxy) hasPrefixFromApp(path string) bool {
	return p.Upstream != nil && hasPathPrefix(path, "/"+p.Name)
}

// hasPathPrefix reports whether path is prefix or a path under it.
func hasPathPrefix(path, prefix string) bool { return strings.HasPrefix(path+"/", prefix+"/") }

// isRouted reports whether a URL leads to a route or is under ownPrefix. If an app redirects to any
// other URL on the gateway's host, the app must have built that URL from X-Forwarded-Host and one
// of its own paths, so the URL needs the route's prefix.
func (rt *Router) isRouted(u *url.URL) bool {
	host, _ := rt.hostFor(u.Host)
	proxy, _ := host.find(cmp.Or(u.Path, "/"))
	return proxy != nil || hasPathPrefix(u.Path, ownPrefix)
}
