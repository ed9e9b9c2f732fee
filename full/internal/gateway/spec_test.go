package gateway

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/openapi"
	"dongne/full/internal/yaml"
)

const rootSpec = `openapi: 3.1.0
info:
  title: dongne
paths:
  /:
    get:
      operationId: page
      responses:
        "200": { description: the page }
components:
  schemas:
    Problem:
      type: object
  securitySchemes:
    token: { type: http, scheme: bearer }
`

const chatSpec = `# chat speaks so
openapi: 3.1.0
info:
  title: chat
  summary: "Rooms: for talk"
  description: |
    paths:
      not a path
servers:
  - url: http://127.0.0.1:8082
security:
  - caller: []
paths:
  /:
    get:
      operationId: page
      security: []
      responses:
        "200": { description: the page }
  /rooms/{room}:
    parameters:
      - $ref: "#/components/parameters/room"
    get: # reads
      operationId: getRoom
      responses:
        "200":
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Problem" }
    put:
      operationId: putRoom
      security: [{ caller: [] }, { other: [] }]
      responses:
        "204": { description: done }

    delete:
      security:
        - other: []
      responses:
        "204": { description: done }
  /stream:
    get:
      responses:
        "200":
          content:
            text/event-stream: {}
components:
  parameters:
    room:
      name: room
      in: path
  schemas:
    Problem:
      properties:
        cause: { $ref: '#/components/schemas/Problem' }
  securitySchemes:
    caller: { type: apiKey, in: header, name: X-User }
    other: { type: http, scheme: basic }
`

func newTestBackend(name, spec string) *Backend { return NewBackend(name, []byte(spec)) }

// merge returns the merged spec of rootSpec and the backends, which must not cause warnings.
func merge(t *testing.T, backends []*Backend, routes ...Route) *yaml.Node {
	t.Helper()
	text, warnings := mergeSpecs([]byte(rootSpec), backends, routes)
	check(t, errors.Join(warnings...))
	merged, err := openapi.Parse(text)
	check(t, err)
	return merged.Root
}

// If a route requires a token, the merged spec lists no other security scheme for its operations.
// An app at "/" removes the start page from the spec.
func TestMergeSpecsFollowsRoutes(t *testing.T) {
	merged := merge(t, []*Backend{newTestBackend("chat", chatSpec), newTestBackend("geo", chatSpec)},
		Route{Name: "chat", Auth: AuthRequired}, Route{Name: "geo"}, Route{Path: "/"})
	if merged.Get("paths", "/") != nil {
		t.Error("the merged spec has the start page, want it removed")
	}
	for path, want := range map[string]string{
		"/chat/rooms/{room}": `[{"token":[]}]`,
		"/geo/rooms/{room}":  `[{"token":[]},{"chat_other":[]}]`,
	} {
		if got := string(merged.Get("paths", path, "put", "security").JSON()); got != want {
			t.Errorf("%s: security is %s, want %s", path, got, want)
		}
	}
}

// A spec with an error is left out of the merged spec, with a warning. The gateway still reads the
// valid parts of that spec, and routes requests to its service.
func TestInvalidSpecIsWarning(t *testing.T) {
	b := newTestBackend("shop", strings.NewReplacer(
		"  title: shop\n", "  title: @shop\n  summary: Sell: things\n  x-needs: chat geo\n",
		"summary: Another", "summary: `code`: another",
	).Replace(keyedSpec))
	if b.info.summary != "Sell: things" || len(b.info.needs) != 2 || len(b.operations()) != 8 {
		t.Errorf("read %+v and %d operations, want the summary, 2 needed services and 8 operations",
			b.info, len(b.operations()))
	}
	catalog := Catalog{Spec: []byte(rootSpec), Backends: []*Backend{
		newTestBackend("auth", chatSpec), b, newTestBackend("chat", chatSpec), newTestBackend("geo", chatSpec),
	}}
	config, err := readTestConfig(t, catalog, "DEMO=true")
	check(t, err)
	var log strings.Builder
	g, err := Open(t.Context(), config, &log)
	check(t, err)
	check(t, g.Close())
	if !regexp.MustCompile(`"WARN".*shop/openapi.yaml: line 3: `).MatchString(log.String()) {
		t.Errorf("want a warning about line 3 of shop/openapi.yaml in the log:\n%s", &log)
	}
	spec := string(g.Service.OpenAPI)
	if g.router.Proxy("shop") == nil || strings.Contains(spec, "shop") || !strings.Contains(spec, "/geo/stream") {
		t.Errorf("want a route for shop, and a merged spec with only the other services:\n%s", spec)
	}
}
