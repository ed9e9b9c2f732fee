// Graphql is an example of a read-only GraphQL endpoint over the public APIs of auth, chat, pay and
// the market. It stores nothing, and calls the services with the caller's credentials.
//
// It is a separate Go module, so that dongne itself does not depend on the GraphQL library. The
// gateway does not start this program. It only forwards requests to it, as routes.json specifies.
//
// Start reading at schema.graphql, whose fields resolvers.go and pagination.go implement.
// upstream.go calls the services, and loader.go batches those calls. http.go is the handler, and
// limits.go limits the cost of a query.
//
// Run go run -C examples/graphql . -h to list the settings.
package main

import (
	"context"
	_ "embed"
	"io"
	"net/http"
	"net/url"

	"github.com/graph-gophers/graphql-go"

	"dongne/full/internal/serve"
)

//go:embed schema.graphql
var schemaText string

var vars = []serve.Var{
	{Name: "PORT", Default: "8095"},
	{Name: "AUTH_URL", Default: "http://127.0.0.1:8080/auth"},
	{Name: "GATEWAY_URL", Default: "http://127.0.0.1:8080",
		Help: "base URL of the gateway, through which the resolvers call the services"},
}

func main() {
	const about = "graphql: an example read-only GraphQL endpoint over the other services"
	serve.Program{About: about, Vars: vars, Run: run}.Main()
}

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	a, err := open(getenv)
	if err != nil {
		return err
	}
	return serve.Run(ctx, getenv, stdout, a.service())
}

// api is the running service.
type api struct {
	schema  *graphql.Schema
	gateway *url.URL
	client  *http.Client
}

// open validates the settings. It also fails if the resolvers do not match the schema.
func open(getenv func(string) string) (*api, error) {
	env := serve.NewSettings(getenv)
	gateway := env.URL("GATEWAY_URL")
	if err := env.Err(); err != nil {
		return nil, err
	}
	schema, err := graphql.ParseSchema(schemaText, &root{},
		graphql.UseStringDescriptions(),
		graphql.UseFieldResolvers(),
		graphql.MaxDepth(maxDepth),
		graphql.MaxSelections(maxSelections),
		graphql.Tracer(costTracer{}),
	)
	if err != nil {
		return nil, err
	}
	client := &http.Client{Transport: serve.Transport(nil), Timeout: upstreamTimeout}
	return &api{schema: schema, gateway: gateway, client: client}, nil
}

func (a *api) service() serve.Service {
	return serve.Service{Name: "graphql", Routes: map[string]serve.Handler{
		"GET /{$}":  a.handleQuery,
		"POST /{$}": a.handleQuery,
	}}
}
