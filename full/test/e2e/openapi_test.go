package e2e

// The required step specs of .ci/run has the tests whose names start with TestOpenAPI or TestYAML.
// They must need only Go and git.

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/legacy"
)

// An apiSpec is a parsed OpenAPI spec that validates recorded exchanges.
type apiSpec struct {
	doc          *openapi3.T
	router       routers.Router
	servetestDoc *servetest.Document // the same spec, for the validator that the services' own tests use
}

func loadSpec(data []byte) (*apiSpec, error) {
	doc, err := openapi3.NewLoader().LoadFromData(data)
	if err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	if !doc.IsOpenAPI31OrLater() {
		return nil, fmt.Errorf("openapi: %s, want 3.1", doc.OpenAPI)
	}
	if err := doc.Validate(context.Background()); err != nil {
		return nil, fmt.Errorf("validate: %w", err)
	}
	doc.Servers = nil // The test servers have other addresses.
	router, err := legacy.NewRouter(doc)
	if err != nil {
		return nil, fmt.Errorf("routes: %w", err)
	}
	servetestDoc, err := servetest.ReadDocument(data)
	if err != nil {
		return nil, fmt.Errorf("servetest: %w", err)
	}
	return &apiSpec{doc: doc, router: router, servetestDoc: servetestDoc}, nil
}

// serviceNames returns the top-level directories that contain an OpenAPI spec.
func serviceNames(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob("../../*/openapi.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no */openapi.yaml (%v)", err)
	}
	for i, file := range files {
		files[i] = filepath.Base(filepath.Dir(file))
	}
	return files
}

// gatewayOperations returns the IDs of the gateway's own operations, from the spec in the
// repository's root.
func gatewayOperations(t *testing.T) (ids []string) {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromFile("../../openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, item := range doc.Paths.Map() {
		for _, operation := range item.Operations() {
			ids = append(ids, operation.OperationID)
		}
	}
	slices.Sort(ids)
	return ids
}

// TestOpenAPISpecsAreValid also checks that the examples in each spec match their schemas.
func TestOpenAPISpecsAreValid(t *testing.T) {
	files, _ := fs.Glob(os.DirFS(root), "examples/*/openapi.yaml") // the pattern is valid
	files = append(files, "openapi.yaml", "internal/project/testdata/example/openapi.yaml")
	for _, name := range serviceNames(t) {
		files = append(files, name+"/openapi.yaml")
	}
	for _, file := range files {
		data, err := os.ReadFile("../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := loadSpec(data); err != nil {
			t.Errorf("loadSpec(%s): %v", file, err)
		}
	}
}

// TestOpenAPIMergedSpecHasAllOperations checks that the gateway's merged spec is valid and contains
// every operation of every service.
func TestOpenAPIMergedSpecHasAllOperations(t *testing.T) {
	t.Parallel()
	data := mergedSpec(t)
	combined, err := loadSpec(data)
	if err != nil {
		t.Fatal(err)
	}
	components := combined.doc.Components
	schemes := slices.Sorted(maps.Keys(components.SecuritySchemes))
	if !slices.Equal(schemes, []string{"auth_basic", "token"}) {
		t.Errorf("the security schemes are %q, want auth_basic and token", schemes)
	}
	for name := range components.Schemas {
		if strings.HasSuffix(name, "_Problem") {
			t.Errorf("the merged spec has %s next to Problem", name)
		}
	}
	for _, name := range serviceNames(t) {
		own, err := openapi3.NewLoader().LoadFromFile("../../" + name + "/openapi.yaml")
		if err != nil {
			t.Fatal(err)
		}
		for path, item := range own.Paths.Map() {
			if path == "/" { // the service's HTML page
				continue
			}
			merged := combined.doc.Paths.Value("/" + name + path)
			if merged == nil {
				t.Errorf("%s is not in the merged spec", "/"+name+path)
				continue
			}
			for method := range item.Operations() {
				if merged.GetOperation(method) == nil {
					t.Errorf("%s /%s%s is not in the merged spec", method, name, path)
				}
			}
		}
	}
}

func mergedSpec(t *testing.T) []byte {
	t.Helper()
	g := startGateway(t, "-demo", gatewayData(t))
	defer g.Kill() // its services may still be starting
	return []byte(g.Client(t).Get("/openapi.yaml").Want(200).Body)
}

// maxSimilarExchanges limits how many exchanges with the same test, route and status are validated.
// Some tests record thousands.
const maxSimilarExchanges = 100

// TestOpenAPIRecordedExchanges validates recorded exchanges against each service's spec. An
// exchange is a request with its response, and the services' own tests record them.
func TestOpenAPIRecordedExchanges(t *testing.T) {
	t.Parallel() // Most other parallel tests are idle.
	dir := exchangesDir(t)
	for _, name := range serviceNames(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := serviceSpec(t, name)
			all := slices.DeleteFunc(readExchanges(t, filepath.Join(dir, name+".jsonl")), newExcessFilter())
			// A service that the command "new" generated has no list of codes.
			codes := c.doc.Components.Schemas["Code"]
			seen := make(map[string]int)
			for i, e := range all {
				operation, err := c.check(e)
				if err != nil {
					t.Errorf("exchange %d (%s, %s): %s %s with status %d violates the spec: %v",
						i+1, e.Test, e.Route, e.Method, e.URL, e.Response.Status, err)
				}
				if err := c.servetestDoc.Check(e); err != nil {
					t.Errorf("exchange %d: %s %s: %d: servetest's validator: %v",
						i+1, e.Method, e.URL, e.Response.Status, err)
				}
				code := codeOf(e)
				if code != "" && codes != nil && !slices.Contains(codes.Value.Examples, any(code)) {
					t.Errorf("%s %s: %d: the spec does not list the code %s",
						e.Method, e.URL, e.Response.Status, code)
				}
				seen[operation]++
			}
			t.Logf("validated %d exchanges of %s, by operation:", len(all), name)
			for _, operation := range slices.Sorted(maps.Keys(seen)) {
				t.Logf("%6d %s", seen[operation], operation)
			}
			for path, item := range c.doc.Paths.Map() {
				for method, operation := range item.Operations() {
					if seen[operation.OperationID] == 0 {
						t.Errorf("no test of %s makes a request to %s %s", name, method, path)
					}
				}
			}
		})
	}
}

// codeOf returns the problem code of a response, or "" if it is not a problem.
func codeOf(e servetest.Exchange) string {
	var problem struct{ Code string }
	if slices.Contains(e.Response.Header["Content-Type"], "application/problem+json") {
		json.Unmarshal([]byte(e.Response.Body), &problem) // apiSpec.check reports an invalid body.
	}
	return problem.Code
}

// newExcessFilter returns a function that reports whether to skip an exchange. The function returns
// true once it has already seen maxSimilarExchanges exchanges with the same test, route and status.
func newExcessFilter() func(e servetest.Exchange) bool {
	type kind struct {
		test, route string
		status      int
	}
	seen := make(map[kind]int)
	return func(e servetest.Exchange) bool {
		k := kind{e.Test, e.Route, e.Response.Status}
		seen[k]++
		return seen[k] > maxSimilarExchanges
	}
}

// exampleDirs are the directories of the examples whose tests record exchanges.
var exampleDirs = []string{"examples/desk", "examples/market", "examples/photos"}

// exchangesMu guards the directory that exchangesDir fills, which all tests share.
var exchangesMu sync.Mutex

// exchangesDir returns the directory of recorded exchanges. It runs the services' tests if needed.
func exchangesDir(t *testing.T) string {
	t.Helper()
	if dir := os.Getenv("DONGNE_EXCHANGES"); dir != "" {
		return dir
	}
	exchangesMu.Lock()
	defer exchangesMu.Unlock()
	dir := filepath.Join(shared.dir, "exchanges")
	if err := os.Mkdir(dir, 0o755); errors.Is(err, fs.ErrExist) {
		return dir
	}
	// These packages make most of the requests to logs.
	args := []string{
		"test", "-count=1", "./logs/api", "./logs/elastic", "./logs/loki", "./logs/alert", "./logs/topic",
	}
	for _, name := range append(serviceNames(t), exampleDirs...) {
		args = append(args, "./"+name)
		if _, err := os.Stat(filepath.Join(root, name, "service")); err == nil {
			args = append(args, "./"+name+"/service")
		}
	}
	runIn(t, root, []string{"DONGNE_EXCHANGES=" + dir}, "go", args...)
	return dir
}

func serviceSpec(t *testing.T, service string) *apiSpec {
	t.Helper()
	data, err := os.ReadFile("../../" + service + "/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	c, err := loadSpec(data)
	if err != nil {
		t.Fatalf("%s/openapi.yaml: %v", service, err)
	}
	return c
}

// readExchanges reads a file of recorded exchanges. It fails the test if there are none.
func readExchanges(t *testing.T, file string) []servetest.Exchange {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatalf("no exchange was recorded: %v", err)
	}
	defer f.Close()
	var all []servetest.Exchange
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var e servetest.Exchange
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			t.Fatalf("%s:%d: decoding the exchange: %v", file, len(all)+1, err)
		}
		all = append(all, e)
	}
	if err := lines.Err(); err != nil {
		t.Fatal(err)
	}
	if len(all) == 0 {
		t.Fatalf("%s: no exchange was recorded", file)
	}
	return all
}

// These are the names for exchanges that belong to no operation in the spec.
const (
	unroutedOperation = "(rejected before routing)"
	builtinOperation  = "(built into the server framework)"
)

// check validates one exchange against the spec, and returns its operation ID.
func (c *apiSpec) check(e servetest.Exchange) (operation string, err error) {
	if e.IsErrorPage() || e.IsPreflight() {
		return builtinOperation, nil
	}
	if e.Route == "" {
		return unroutedOperation, c.checkUnrouted(e)
	}
	r, err := requestOf(e)
	if err != nil {
		return "", err
	}
	route, params, err := c.router.FindRoute(r)
	getRoute := strings.Replace(e.Route, "HEAD ", "GET ", 1)
	switch {
	// A built-in route that is not in the spec needs no validation. Check the matched path too,
	// because kin-openapi can match /ready to a pattern such as /{index}/{action}.
	case slices.Contains(serve.BuiltinRoutes, getRoute) && (err != nil || "GET "+route.Path != getRoute):
		return builtinOperation, nil
	case err != nil:
		return "", fmt.Errorf("%s is not in the spec: %w", e.Route, err)
	}
	return route.Operation.OperationID, c.checkRouted(e, r, route, params)
}

// checkDeclared returns an error if the response has a field that the spec does not declare.
// kin-openapi allows such fields, so the method check does not report them. The exchange must have
// passed check. checkDeclared looks up the route itself, so e.Route is allowed to contain parameter
// values.
func (c *apiSpec) checkDeclared(e servetest.Exchange) error {
	r, err := requestOf(e)
	if err != nil || e.Route == "" {
		return err
	}
	route, _, err := c.router.FindRoute(r)
	if err != nil {
		return nil // a built-in route, because check has accepted it
	}
	e.Route = e.Method + " " + route.Path
	return c.servetestDoc.Check(e)
}

// requestOf reconstructs an exchange's request. It turns HEAD into GET, because the spec describes
// only GET.
func requestOf(e servetest.Exchange) (*http.Request, error) {
	body, err := bodyOf(e.Request)
	if err != nil {
		return nil, err
	}
	method := e.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	r := httptest.NewRequest(method, "/", strings.NewReader(body))
	if r.URL, err = r.URL.Parse(e.URL); err != nil {
		return nil, err
	}
	// kin-openapi does not support wildcards that span several segments, so join the segments of
	// such a wildcard into one.
	if _, pattern, ok := strings.Cut(e.Route, "/"); ok && strings.HasSuffix(pattern, "...}") {
		segments := strings.SplitN(r.URL.Path, "/", strings.Count(pattern, "/")+2)
		last := len(segments) - 1
		segments[last] = strings.ReplaceAll(segments[last], "/", "~")
		r.URL.Path, r.URL.RawPath = strings.Join(segments, "/"), ""
	}
	r.Header = e.Request.Header.Clone()
	return r, nil
}

func bodyOf(m servetest.Message) (string, error) {
	if !m.Base64 {
		return m.Body, nil
	}
	b, err := base64.StdEncoding.DecodeString(m.Body)
	return string(b), err
}

// checkUnrouted validates the response to a request that was rejected before routing. The response
// must have an error status and a problem+json body.
func (c *apiSpec) checkUnrouted(e servetest.Exchange) error {
	kind := e.Response.Header.Get("Content-Type")
	if e.Response.Status < 400 || kind != "application/problem+json" {
		return fmt.Errorf("status %d, content type %q: want a problem", e.Response.Status, kind)
	}
	if e.Method == http.MethodHead {
		return nil
	}
	var body any
	if err := json.Unmarshal([]byte(e.Response.Body), &body); err != nil {
		return err
	}
	return c.doc.Components.Schemas["Problem"].Value.VisitJSON(body, openapi3.EnableJSONSchema2020())
}

// plainTextTypes are the content types whose bodies are validated as plain strings.
var plainTextTypes = []string{
	"text/html", "text/javascript", "text/event-stream", "application/yaml", "application/x-ndjson",
}

func init() { // The decoders are global in kin-openapi, so register them before any test runs.
	for _, kind := range plainTextTypes {
		openapi3filter.RegisterBodyDecoder(kind, openapi3filter.PlainBodyDecoder)
	}
	openapi3filter.RegisterBodyDecoder("application/json", decodeJSONBody)
}

// decodeJSONBody accepts duplicate names, because logs returns each line as it was sent. With Go
// 1.27, kin-openapi's own decoder rejects them.
func decodeJSONBody(
	body io.Reader, _ http.Header, _ *openapi3.SchemaRef, _ openapi3filter.EncodingFn,
) (value any, err error) {
	decoder := json.NewDecoder(body)
	decoder.UseNumber()
	err = decoder.Decode(&value)
	return value, err
}

func (c *apiSpec) checkRouted(
	e servetest.Exchange, r *http.Request, route *routers.Route, params map[string]string,
) error {
	// A route that lists this type accepts any other too. The spec cannot list */*, because oazapfts
	// would then send a file as JSON.
	const anyFile = "application/octet-stream"
	if body := route.Operation.RequestBody; body != nil {
		types := body.Value.Content
		if types[anyFile] != nil && types.Get(r.Header.Get("Content-Type")) == nil {
			r.Header.Set("Content-Type", anyFile)
		}
	}
	input := &openapi3filter.RequestValidationInput{
		Request: r, PathParams: params, Route: route,
		Options: &openapi3filter.Options{
			IncludeResponseStatus: true, AuthenticationFunc: openapi3filter.NoopAuthenticationFunc,
		},
	}
	if e.Response.Status < 300 && !e.Request.Truncated {
		if err := openapi3filter.ValidateRequest(context.Background(), input); err != nil {
			return fmt.Errorf("the service accepted a request that violates the spec: %w", err)
		}
	}
	if err := checkContent(e, route.Operation.Responses); err != nil {
		return err
	}
	body, err := bodyOf(e.Response.Message)
	if err != nil {
		return err
	}
	options := *input.Options
	// Skip the body if the response has none, or if the recording has only its start.
	options.ExcludeResponseBody = e.Method == http.MethodHead || e.Response.Truncated
	return openapi3filter.ValidateResponse(context.Background(), &openapi3filter.ResponseValidationInput{
		RequestValidationInput: input, Status: e.Response.Status, Header: e.Response.Header,
		Body: io.NopCloser(strings.NewReader(body)), Options: &options,
	})
}

// checkContent checks that the spec declares the response's content type. If the spec declares no
// content, the response must have no body. kin-openapi skips these checks, at least when the body
// is incomplete.
func checkContent(e servetest.Exchange, responses *openapi3.Responses) error {
	declared := responses.Status(e.Response.Status)
	if declared == nil {
		declared = responses.Default()
	}
	kind := e.Response.Header.Get("Content-Type")
	switch {
	case declared == nil:
		return errors.New("the status is not in the spec")
	case len(declared.Value.Content) == 0 && e.Response.Body != "":
		return errors.New("the response has a body, but the spec declares none")
	case len(declared.Value.Content) > 0 && declared.Value.Content.Get(kind) == nil:
		return fmt.Errorf("the content type %q is not in the spec", kind)
	}
	return nil
}

// TestOpenAPIValidatorsRejectMutants tests the validators. It starts from a valid exchange and
// introduces one violation at a time, which must be rejected.
func TestOpenAPIValidatorsRejectMutants(t *testing.T) {
	c := serviceSpec(t, "chat")
	valid := func() servetest.Exchange {
		return servetest.Exchange{
			Method: "POST", URL: "/rooms/0sa5mqe1c01vb/messages", Route: "POST /rooms/{room}/messages",
			Request: servetest.Message{
				Header: http.Header{"Content-Type": {"application/json"}, "X-User": {"minji"},
					"Idempotency-Key": {"k"}}, Body: `{"text":"안녕"}`,
			},
			Response: servetest.Response{Status: 201, Message: servetest.Message{
				Header: http.Header{"Content-Type": {"application/json"}},
				Body:   `{"id":"0sa5mqe1c01vb","room":"0sa5mqe1c01va","from":"minji","text":"안녕","at":"2026-11-22T03:08:17.291Z"}`,
			}},
		}
	}
	if _, err := c.check(valid()); err != nil {
		t.Fatalf("check rejects the valid exchange: %v", err)
	}
	stream := func(e *servetest.Exchange) {
		e.Method, e.URL, e.Route, e.Stream = "GET", "/stream", "GET /stream", true
		e.Request = servetest.Message{Header: http.Header{"X-User": {"minji"}}}
		e.Response = servetest.Response{
			Status: 200, Message: servetest.Message{
				Header: http.Header{"Content-Type": {"text/event-stream"}}, Body: "retry: 1000\n\n",
				Truncated: true,
			},
		}
	}
	e := valid()
	stream(&e)
	if _, err := c.check(e); err != nil {
		t.Fatalf("check rejects the valid stream: %v", err)
	}
	replace := func(old, new string) func(*servetest.Exchange) {
		return func(e *servetest.Exchange) {
			changed := strings.Replace(e.Response.Body, old, new, 1)
			if changed == e.Response.Body {
				t.Fatalf("%q is not in the response", old)
			}
			e.Response.Body = changed
		}
	}
	for name, mutate := range map[string]func(*servetest.Exchange){
		"another status": func(e *servetest.Exchange) { e.Response.Status = 202 },
		"another content type": func(e *servetest.Exchange) {
			e.Response.Header.Set("Content-Type", "text/plain")
		},
		"no content type":         func(e *servetest.Exchange) { e.Response.Header.Del("Content-Type") },
		"a field missing":         replace(`"from":"minji",`, ``),
		"a field of another type": replace(`"안녕"`, `7`),
		"an id of another form":   replace(`0sa5mqe1c01vb`, `1`),
		"not JSON":                replace(`}`, ``),
		"a header of another form": func(e *servetest.Exchange) {
			e.Response.Header.Set("Idempotency-Replayed", "maybe")
		},
		"a required header missing": func(e *servetest.Exchange) {
			e.Response = problemResponse(429)
			e.Response.Header.Del("Retry-After")
		},
		"a problem without code": func(e *servetest.Exchange) {
			e.Response = problemResponse(404)
			replace(`"code":"c",`, ``)(e)
		},
		"an accepted request with an unknown field": func(e *servetest.Exchange) {
			e.Request.Body = `{"text":"안녕","colour":"red"}`
		},
		"an accepted field in a shared schema": func(e *servetest.Exchange) {
			e.Request.Body = `{"attachments":[{"url":"/a","type":"image/png","size":1,"color":"red"}]}`
		},
		"an accepted body missing": func(e *servetest.Exchange) { e.Request.Body = `` },
		"a route that is not there": func(e *servetest.Exchange) {
			e.URL, e.Route = "/hidden", "POST /hidden"
		},
		"a method that is not there":        func(e *servetest.Exchange) { e.Method = "TRACE" },
		"a rejection that is not a problem": func(e *servetest.Exchange) { e.Route = ""; e.Response.Status = 405 },
		"a stream that is not one": func(e *servetest.Exchange) {
			stream(e)
			e.Response.Header.Set("Content-Type", "application/json")
		},
		"a stream of another status": func(e *servetest.Exchange) { stream(e); e.Response.Status = 206 },
		"a body where there is none": func(e *servetest.Exchange) {
			e.URL, e.Route = "/rooms/0sa5mqe1c01vb/typing", "POST /rooms/{room}/typing"
			e.Request.Body = ""
			e.Response.Status = 204
		},
	} {
		e := valid()
		mutate(&e)
		if _, err := c.check(e); err == nil {
			t.Errorf("%s: check returned nil, want an error", name)
		} else {
			t.Logf("%s: %.120s", name, strings.ReplaceAll(err.Error(), "\n", " "))
		}
		// servetest validates only responses. The cases whose names start with "an accepted" break
		// only the request, so servetest must accept them.
		breaksRequest := strings.HasPrefix(name, "an accepted ")
		if err := c.servetestDoc.Check(e); (err == nil) != breaksRequest {
			t.Errorf("%s: servetest's Check = %v, want an error only if the response is invalid", name, err)
		}
	}
	e = valid()
	replace(`"from"`, `"secret":1,"from"`)(&e)
	if _, err := c.check(e); err != nil {
		t.Errorf("a new field is rejected, although clients must accept it: %v", err)
	}
	if err := c.servetestDoc.Check(e); err == nil {
		t.Error("servetest accepts a field that the spec does not declare")
	}
	e = valid()
	e.Response = problemResponse(429)
	if _, err := c.check(e); err != nil {
		t.Errorf("check rejects the valid problem: %v", err)
	}
}

func problemResponse(status int) servetest.Response {
	return servetest.Response{Status: status, Message: servetest.Message{
		Header: http.Header{"Content-Type": {"application/problem+json"}, "Retry-After": {"1"}},
		Body: fmt.Sprintf(
			`{"type":"tag:dongne,2026:c","title":"t","status":%d,"code":"c","trace_id":"0af7651916cd43dd8448eb211c80319c","retryable":false}`, status),
	}}
}
