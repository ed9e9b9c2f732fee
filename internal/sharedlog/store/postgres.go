package store

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"dongne/internal/pgwire"
	"dongne/internal/sharedlog/pglog"
	"dongne/internal/sharedlog/snapshots"
)

var postgresKind = &kind{
	engine: "postgres",
	title:  "PostgreSQL",
	usage: "postgres://user:password@host:port/database?sslmode=…&prefix=… " +
		"(recommended for several processes)",
	waiting: "check that it is running, and that STORE lists the address of a primary " +
		"that accepts writes",
	prefixInQuery: true,
	vars:          tlsVars,
	schemes:       map[string]map[string]string{"postgres": tlsParameters, "postgresql": tlsParameters},
	open:          openPostgres,
}

// libpqParameters are libpq's names for tlsParameters.
var libpqParameters = map[string]string{"ca": "sslrootcert", "cert": "sslcert", "key": "sslkey"}

// postgresBackend stores logs in a PostgreSQL database.
type postgresBackend struct {
	shared
	db *pglog.Database
}

func (p postgresBackend) engineAt(path string) (sharedEngine, error) { return p.db.Log(path) }

func (p postgresBackend) objectsAt(path string) snapshots.Objects { return p.db.Objects(path) }

func (p postgresBackend) bulk() bulkStore { return p.db }

func openPostgres(s *Store, store string) (backend, error) {
	store, prefix, _ := cutParameter(store, prefixParameter)
	for ours, theirs := range libpqParameters {
		rest, file, found := cutParameter(store, ours)
		if !found {
			continue
		}
		if _, _, both := cutParameter(store, theirs); both {
			return nil, fmt.Errorf("%s and the parameter %s are both set; remove one", tlsParameters[ours], theirs)
		}
		// Where encodes a space as +, which libpq's URLs do not.
		store = addParameters(rest, theirs+"="+strings.ReplaceAll(file, "+", "%20"))
	}
	config, err := pgwire.ParseURL(store)
	if err != nil {
		return nil, err
	}
	s.prefix, err = url.PathUnescape(prefix)
	if err != nil || strings.HasPrefix(s.prefix, "/") {
		return nil, fmt.Errorf("invalid prefix %q; use a name such as acme", prefix)
	}
	config.ApplicationName = cmp.Or(config.ApplicationName, s.service)
	s.where = "PostgreSQL " + config.String()
	return postgresBackend{shared{s}, pglog.Connect(config)}, nil
}
