// Desk is an example help desk. Users file reports and ask questions, and operators handle the
// resulting cases.
//
// Each JSON file in kinds/ defines a kind of case: its form, the scope that its operators need, and
// the actions that they can run.
//
// Start reading at kinds.go, which has the types for these files. kindfile.go loads and validates
// the files, cases.go is the state machine, and handlers.go has the HTTP handlers. client.go calls
// other services with the caller's token, so the desk gives no one additional permissions.
// people.go checks the names of users, and erase.go removes the texts of deleted users.
//
// Run go run ./examples/desk -h to list the settings.
package main

import (
	"context"
	"embed"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/backup"
	"dongne/full/internal/people"
	"dongne/full/internal/people/naming"
	"dongne/full/internal/serve"
	"dongne/full/internal/servicetoken"
	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/web"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page
var pageFiles embed.FS

var page = web.Page(pageFiles)

var vars = slices.Concat(serve.Common("desk", 8094), store.Vars, journal.Vars, servicetoken.Vars, []serve.Var{
	{Name: "GATEWAY_URL", Default: "http://127.0.0.1:8080",
		Help: "base URL of the gateway, through which the desk calls the other services"},
	{Name: "KINDS", Default: "examples/desk/kinds",
		Help: "directory of the JSON files that define the kinds of cases; edits need no restart"},
	{Name: "REPORTS_PER_DAY", Default: "20",
		Help: "maximum number of reports per user in 24 hours"},
})

func main() {
	const about = "desk: an example help desk for user reports and questions"
	serve.Program{
		About:    about + "\n\n" + backup.Help,
		Vars:     vars,
		Run:      run,
		Commands: []serve.Command{backup.Command("desk", vars, nil)},
	}.Main()
}

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	d, err := open(ctx, getenv, stdout)
	if err != nil {
		return err
	}
	err = serve.Run(ctx, getenv, stdout, d.service())
	return errors.Join(err, d.db.Close())
}

// desk is the running service.
type desk struct {
	db            *journal.DB[state, change, *Case]
	kinds         kindLoader
	reportsPerDay int
	gateway       *url.URL
	client        http.Client
	names         naming.Resolver
}

// open validates the settings and the kinds, and loads the state. The desk follows account
// deletions until ctx is done.
func open(ctx context.Context, getenv func(string) string, stdout io.Writer) (*desk, error) {
	env := serve.NewSettings(getenv)
	d := &desk{
		kinds:         kindLoader{dir: env.String("KINDS")},
		reportsPerDay: env.Int("REPORTS_PER_DAY", 1, 1_000_000),
		gateway:       env.URL("GATEWAY_URL"),
		client:        http.Client{Transport: serve.Transport(nil), Timeout: 10 * time.Second},
	}
	if authURL := people.AuthURL(env); authURL != nil {
		d.names.People = people.NewClient(authURL, &d.client)
	}
	kinds, problems := d.kinds.load()
	if len(problems) > 0 {
		env.Reject("KINDS", "%s", strings.Join(problems, "; "))
	} else if len(kinds) == 0 {
		env.Reject("KINDS", "must be a directory with at least one .json file")
	}
	store.Read(env) // validates STORE
	credentials := servicetoken.Read(env, "desk")
	logger := env.Logger(stdout)
	err := env.Err()
	if err != nil {
		return nil, err
	}

	d.db, err = journal.OpenDB(ctx, getenv, journal.Config[state, change, *Case]{
		Service: "desk",
		Apply:   (*state).apply,
		Copy:    (*state).copyForSnapshot,
		Logger:  logger,
	})
	if err != nil {
		return nil, err
	}
	go d.followDeletions(ctx, credentials, logger)
	return d, nil
}

func (d *desk) service() serve.Service {
	return serve.Service{Name: "desk", OpenAPI: openapi, Routes: map[string]serve.Handler{
		"GET /{$}":                            serve.Page(page),
		"GET /kinds":                          d.route(d.listKinds),
		"POST /cases":                         d.route(d.createCase),
		"GET /cases":                          d.route(d.listCases),
		"GET /cases/{case}":                   d.caseRoute(d.getCase),
		"POST /cases/{case}/steps":            d.caseRoute(d.addStep),
		"POST /cases/{case}/actions/{action}": d.caseRoute(d.runAction),
		"GET /trail":                          d.route(d.listSteps),
	}}
}
