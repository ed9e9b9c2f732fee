package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// marketTranscript is what each program in testdata/market prints while anna sells to bo. Its
// placeholder is for the longest description that the spec allows.
const marketTranscript = `anna: refreshed true, balance 100000
bo: refreshed true, balance 100000
regions: old-town pine-hill riverside
lookup: riverside Riverside
one more byte: 400 request-invalid
region nowhere: 400 region-unknown
q=book: anna:k1 Bookcase from anna for 30000, %d bytes
seller=anna: anna:k1
seller=bo: bo:k1
event: ready
event: room group, same ID true
room: Bookcase of bo with anna bo
event: message from bo, same ID true: 아직 있나요?
messages: bo: 아직 있나요? | anna: Yes.
purchase: 204
purchase: 204
anna: bo bought anna:k1 Bookcase from anna for 30000
anna: balance 130000
bo: bo bought anna:k1 Bookcase from anna for 30000
bo: balance 70000
`

// TestSmallSavedSpecGivesWorkingClients works like the author of an app, who has a saved copy of the
// gateway's spec, and neither its source nor a URL from which a generator could load other files.
func TestSmallSavedSpecGivesWorkingClients(t *testing.T) {
	saved := startSmallGateway(t, "-demo").Client(t).Get("/openapi.yaml").Want(200).Body
	committed, err := os.ReadFile(root + "/../openapi.yaml")
	testcheck.NoError(t, err)
	if diff := cmp.Diff(string(committed), saved); diff != "" {
		t.Errorf("GET /openapi.yaml differs from the repository's file (-file +response):\n%s", diff)
	}
	spec, err := loadSpec([]byte(saved))
	testcheck.NoError(t, err)
	maxLength := spec.doc.Components.Schemas["Listing"].Value.Properties["body"].Value.MaxLength
	if maxLength == nil {
		t.Fatal("the spec has no maxLength for a listing's body")
	}
	saveSpec := func(t *testing.T) (dir string) {
		dir = t.TempDir()
		writeConfig(t, dir, "openapi.yaml", saved)
		return dir
	}

	t.Run("redocly", func(t *testing.T) {
		redocly := filepath.Join(installNode(t, "contracts"), "node_modules/.bin/redocly")
		runIn(t, saveSpec(t), redoclyOffline, redocly, "lint", "--format=summary", "openapi.yaml")
	})
	for name, trade := range map[string]func(t *testing.T, dir string, env []string) string{
		"openapi-typescript": tradeWithTypeScript,
		"oapi-codegen":       tradeWithGo,
	} {
		t.Run(name, func(t *testing.T) {
			proxy := startRecordingProxy(t, startSmallGateway(t, "-demo").Addr)
			env := []string{"GATEWAY_URL=" + proxy.URL, fmt.Sprint("MAX_LENGTH=", *maxLength)}
			got := trade(t, saveSpec(t), env)
			if diff := cmp.Diff(fmt.Sprintf(marketTranscript, *maxLength), got); diff != "" {
				t.Errorf("the client's output differs (-want +got):\n%s", diff)
			}
			checkExchanges(t, spec, proxy.stop(), "PUT /shop/listings/long")
		})
	}
	t.Run("administrator", func(t *testing.T) {
		gateway := startSmallGateway(t, "-demo", "ADMIN_PASSWORD="+shopPassword)
		proxy := startRecordingProxy(t, gateway.Addr)
		useSwitches(servetest.NewClient(t, proxy.URL))
		checkExchanges(t, spec, proxy.stop(), "PUT /admin/routes/geo/switch")
	})
}

// tradeWithTypeScript generates a client from the spec in dir, and returns its program's output.
func tradeWithTypeScript(t *testing.T, dir string, env []string) string {
	t.Helper()
	modules := filepath.Join(installNode(t, "contracts"), "node_modules")
	run := func(tool string, args ...string) {
		t.Helper()
		runIn(t, dir, redoclyOffline, filepath.Join(modules, ".bin", tool), args...)
	}
	run("openapi-typescript", "openapi.yaml", "-o", "api.d.ts")
	testcheck.NoError(t, os.Symlink(modules, filepath.Join(dir, "node_modules")))
	testcheck.NoError(t, os.CopyFS(dir, os.DirFS("testdata/market")))
	run("tsc", "--strict", "--module", "nodenext", "--skipLibCheck", "openapi-typescript.mts")
	return runIn(t, dir, env, "node", "openapi-typescript.mjs")
}

// tradeWithGo is like tradeWithTypeScript. An overlay makes the client a package of this module.
func tradeWithGo(t *testing.T, dir string, env []string) string {
	t.Helper()
	// With -n, go tool builds the program and prints its path.
	generator, _, _ := strings.Cut(runIn(t, ".", nil, "go", "tool", "-n", "oapi-codegen"), "\n")
	runIn(t, dir, nil, generator,
		"-generate", "types,client", "-package", "api", "-o", "api.go", "openapi.yaml")
	inModule := filepath.Join(workingDir(t), "clients/api/api.go")
	replace := map[string]string{inModule: filepath.Join(dir, "api.go")}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	testcheck.NoError(t, err)
	writeConfig(t, dir, "overlay.json", string(overlay))
	program := filepath.Join(dir, "client")
	runIn(t, ".", nil, "go", "build", "-overlay", filepath.Join(dir, "overlay.json"),
		"-o", program, "./testdata/market/oapi-codegen")
	return runIn(t, dir, env, program)
}

// useSwitches gets each kind of response from the switch's route, and the health in between.
func useSwitches(anonymous servetest.Client) {
	const on, off = `{"mode":"on"}`, `{"mode":"off"}`
	session := anonymous.Post("/auth/login", shopCredentials("admin")).Want(200)
	admin := anonymous.Bearer(servetest.Decode[tokens](session).Access)
	anonymous.Get("/health").Want(200).WantText(`"status":"ok"`)
	admin.Put("/admin/routes/pay/switch", off).Want(200).WantText(off)
	anonymous.Get("/health").Want(200).WantText(`"status":"degraded","switched_off":["pay"]`)
	admin.Get("/pay/accounts/play-money").Want(503).WantText(`"switched-off"`)
	admin.Put("/admin/routes/pay/switch", on).Want(200).WantText(on)
	anonymous.Get("/health").Want(200).WantText(`"status":"ok"`)

	anonymous.Put("/admin/routes/pay/switch", off).Want(401).WantText(`"unauthenticated"`)
	admin.Put("/admin/routes/auth/switch", off).Want(409).WantText(`"lockout"`)
	admin.Put("/admin/routes/mail/switch", off).Want(404).WantText(`"unknown"`)
	admin.Put("/admin/routes/geo/switch", `{"mode":"half"}`).Want(400).WantText(`"request-invalid"`)
}

// checkExchanges validates requests and responses against the spec, which must also declare each
// field of a response. Exactly the requests in wantInvalid, as "METHOD URL", must violate it.
func checkExchanges(t *testing.T, spec *apiSpec, all []servetest.Exchange, wantInvalid ...string) {
	t.Helper()
	var invalid []string
	for _, e := range all {
		name := e.Method + " " + e.URL
		r, err := requestOf(e)
		testcheck.NoError(t, err)
		route, params, err := spec.router.FindRoute(r)
		if err != nil {
			t.Errorf("%s is not in the spec: %v", name, err)
			continue
		}
		err = openapi3filter.ValidateRequest(t.Context(), &openapi3filter.RequestValidationInput{
			Request: r, PathParams: params, Route: route,
			Options: &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc},
		})
		if err != nil {
			t.Logf("%s: %.200v", name, err)
			invalid = append(invalid, name)
		}

		e.Route = e.Method + " " + route.Path
		if _, err := spec.check(e); err != nil {
			t.Errorf("%s with status %d violates the spec: %v", name, e.Response.Status, err)
		}
		if e.Stream {
			content := route.Operation.Responses.Status(200).Value.Content
			checkEvents(t, content["text/event-stream"].Schema.Value, e.Response.Body)
		} else if err := spec.servetestDoc.Check(e); err != nil {
			t.Errorf("%s with status %d: servetest's validator: %v", name, e.Response.Status, err)
		}
	}
	if diff := cmp.Diff(wantInvalid, invalid); diff != "" {
		t.Errorf("the requests that violate the spec differ (-want +got):\n%s", diff)
	}
}

// eventPattern captures the name, if there is one, and the data of a complete event.
var eventPattern = regexp.MustCompile(`(?m)^(?:event: (.*)\n)?data: (.*)\n\n`)

// checkEvents validates a stream's events in the form that the spec describes.
func checkEvents(t *testing.T, schema *openapi3.Schema, stream string) {
	t.Helper()
	matches := eventPattern.FindAllStringSubmatch(stream, -1)
	if len(matches) == 0 {
		t.Errorf("the stream %q has no event", stream)
	}
	for _, match := range matches {
		var data any
		testcheck.NoError(t, json.Unmarshal([]byte(match[2]), &data))
		event := map[string]any{"event": "message", "data": data}
		if match[1] != "" {
			event["event"] = match[1]
		}
		if err := schema.VisitJSON(event, openapi3.EnableJSONSchema2020()); err != nil {
			t.Errorf("the event %q violates the spec: %v", match[0], err)
		}
	}
}

// A recordingProxy adds no forwarding headers, so the demo accepts its requests.
type recordingProxy struct {
	*httptest.Server
	target *url.URL

	mu        sync.Mutex
	exchanges []servetest.Exchange // guarded by mu
}

func startRecordingProxy(t *testing.T, address string) *recordingProxy {
	p := &recordingProxy{target: &url.URL{Scheme: "http", Host: address}}
	p.Server = httptest.NewServer(http.HandlerFunc(p.forward))
	t.Cleanup(p.Close)
	return p
}

func (p *recordingProxy) forward(w http.ResponseWriter, r *http.Request) {
	requestBody, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	r.Body = io.NopCloser(bytes.NewReader(requestBody))
	e := servetest.Exchange{Method: r.Method, URL: r.RequestURI}
	e.Request = servetest.Message{Header: r.Header.Clone(), Body: string(requestBody)}

	var responseBody strings.Builder
	defer func() { // ReverseProxy panics when a client closes its stream.
		e.Response.Body = responseBody.String()
		p.mu.Lock()
		defer p.mu.Unlock()
		p.exchanges = append(p.exchanges, e)
	}()
	proxy := httputil.ReverseProxy{
		Rewrite: func(request *httputil.ProxyRequest) { request.SetURL(p.target) },
		ModifyResponse: func(response *http.Response) error {
			e.Response.Status, e.Response.Header = response.StatusCode, response.Header.Clone()
			e.Stream = response.Header.Get("Content-Type") == "text/event-stream"
			e.Response.Truncated = e.Stream
			response.Body = struct {
				io.Reader
				io.Closer
			}{io.TeeReader(response.Body, &responseBody), response.Body}
			return nil
		},
	}
	proxy.ServeHTTP(w, r)
}

// stop waits for the open requests, and returns all exchanges.
func (p *recordingProxy) stop() []servetest.Exchange {
	p.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.exchanges
}
