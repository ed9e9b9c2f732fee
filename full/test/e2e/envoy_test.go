package e2e

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"dongne/full/internal/testutil/testcheck"
)

// An envoy imitates Envoy's ext_authz filter with an HTTP service, because neither Debian nor
// conda-forge packages Envoy. It follows the comments in ext_authz.proto, and the functions check
// and toResponse in source/extensions/filters/common/ext_authz/ext_authz_http_impl.cc.
type envoy struct {
	Options struct {
		Underscores string `yaml:"headers_with_underscores_action"`
	} `yaml:"common_http_protocol_options"`
	Filters [1]struct {
		Config extAuthz `yaml:"typed_config"`
	} `yaml:"http_filters"`
}

// extAuthz is the configuration of the filter.
type extAuthz struct {
	AllowedHeaders headerPatterns `yaml:"allowed_headers"`
	Service        struct {
		Server     struct{ URI string } `yaml:"server_uri"`
		PathPrefix string               `yaml:"path_prefix"`
		Response   struct {
			UpstreamHeaders headerPatterns `yaml:"allowed_upstream_headers"`
		} `yaml:"authorization_response"`
	} `yaml:"http_service"`
}

type headerPatterns struct{ Patterns []headerPattern }

type headerPattern struct{ Exact, Prefix string }

func (h headerPatterns) match(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(h.Patterns, func(p headerPattern) bool {
		return name == p.Exact || p.Prefix != "" && strings.HasPrefix(name, p.Prefix)
	})
}

// startEnvoy runs the imitation with the documented configuration.
func startEnvoy(t *testing.T, s site) (address string) {
	var e envoy
	testcheck.NoError(t, yaml.Unmarshal([]byte(s.config(t, "Envoy", "yaml")), &e))
	app := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", s.app
	}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e.sanitize(r.Header)
		if e.Filters[0].Config.authorize(w, r) {
			app.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// sanitize changes the request headers as Envoy's connection manager does before any filter runs,
// when Envoy is configured as an edge proxy.
func (e *envoy) sanitize(h http.Header) {
	if e.Options.Underscores == "DROP_HEADER" {
		maps.DeleteFunc(h, func(name string, _ []string) bool { return strings.Contains(name, "_") })
	}
	h.Del("X-Forwarded-Client-Cert")
	h.Set("X-Forwarded-Proto", "http")
	h.Set("X-Envoy-External-Address", "127.0.0.1")
}

// authorize asks auth whether to allow a request. If auth allows it, authorize updates the
// request's headers and returns true. Otherwise authorize writes the error response and returns
// false.
func (c *extAuthz) authorize(w http.ResponseWriter, r *http.Request) bool {
	response, err := c.check(r)
	if err == nil {
		defer response.Body.Close()
	}
	if err != nil || response.StatusCode >= 500 {
		w.WriteHeader(http.StatusForbidden) // the default of status_on_error
		return false
	}
	if response.StatusCode != http.StatusOK {
		maps.Copy(w.Header(), response.Header)
		w.WriteHeader(response.StatusCode)
		io.Copy(w, response.Body)
		return false
	}
	for name, values := range response.Header {
		if c.Service.Response.UpstreamHeaders.match(name) {
			r.Header[name] = values
		}
	}
	return true
}

// check sends auth a copy of the request. The copy has the path prefix, only the allowed headers,
// and no body.
func (c *extAuthz) check(r *http.Request) (*http.Response, error) {
	request, err := http.NewRequest(r.Method, c.Service.Server.URI, nil)
	if err != nil {
		return nil, err
	}
	request.Host = r.Host
	request.URL.Opaque = c.Service.PathPrefix + r.RequestURI // sent without being normalized
	for name, values := range r.Header {
		if name == "Authorization" || c.AllowedHeaders.match(name) {
			request.Header.Set(name, strings.Join(values, ","))
		}
	}
	return http.DefaultTransport.RoundTrip(request)
}
