package store

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/pglog"
	"dongne/full/internal/sharedlog/pgwire"
	"dongne/full/internal/sharedlog/snapshots"
)

var postgresKind = &kind{
	engine: "postgres",
	title:  "PostgreSQL",
	usage: "postgres://user:password@host:port/database?sslmode=…&prefix=… " +
		"(recommended for several processes)",
	unreachableHint: "check that it is running, and that STORE lists the address of a primary " +
		"that accepts writes",
	prefixInQuery: true,
	vars:          slices.Concat(tlsVars, libpqVars),
	schemes: map[string]map[string]string{
		"postgres":   postgresParameters(),
		"postgresql": postgresParameters(),
	},
	open: openPostgres,
}

const libpqUnsupported = "not supported with a postgres:// store, so the start fails if it is set"

// libpqVars are the variables of libpq that affect the security of a connection. Those that select
// the data, such as PGDATABASE, PGUSER and PGOPTIONS, are left out on purpose: they may be set for
// another program, and a service with a new data directory would then silently start empty.
var libpqVars = []serve.Var{
	{Name: "PGPASSWORD", Secret: true, Help: "password for a postgres:// store whose URL has none"},
	{Name: "PGSSLMODE", Help: "default for sslmode in a postgres:// store"},
	{Name: "PGREQUIRESSL", Help: "1 requires TLS for a postgres:// store"},
	{Name: "PGSSLROOTCERT", Help: "default for STORE_CA with a postgres:// store"},
	{Name: "PGSSLCERT", Help: "default for STORE_CERT with a postgres:// store"},
	{Name: "PGSSLKEY", Help: "default for STORE_KEY with a postgres:// store"},
	{Name: "PGCHANNELBINDING", Help: "default for channel_binding in a postgres:// store"},
	{Name: "PGSSLMINPROTOCOLVERSION", Help: "default for ssl_min_protocol_version in a postgres:// store"},
	{Name: "PGSSLSNI", Help: "default for sslsni in a postgres:// store"},
	{Name: "PGGSSENCMODE", Help: "must be unset, disable or prefer with a postgres:// store"},
	{Name: "PGSSLCERTMODE", Help: "must be unset or allow with a postgres:// store"},
	{Name: "PGSSLNEGOTIATION", Help: "must be unset or postgres with a postgres:// store"},
	{Name: "PGSSLCRL", Help: libpqUnsupported},
	{Name: "PGSSLCRLDIR", Help: libpqUnsupported},
	{Name: "PGREQUIREAUTH", Help: libpqUnsupported},
	{Name: "PGREQUIREPEER", Help: libpqUnsupported},
	{Name: "PGSERVICE", Help: libpqUnsupported},
	{
		Name: "HOME",
		Help: "home directory, whose .postgresql has the default certificates for a postgres:// store",
	},
}

// postgresParameters returns the URL parameters that the function Where adds to STORE. These are
// tlsParameters, and one parameter for each of libpqVars, named after the variable.
func postgresParameters() map[string]string {
	parameters := maps.Clone(tlsParameters)
	for _, v := range libpqVars {
		parameters[v.Name] = v.Name
	}
	return parameters
}

// libpqParameters maps the keys of tlsParameters to the names that libpq uses.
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
	// Remove the parameters that only this package knows, or translate them to libpq's names.
	store, prefix, _ := cutParameter(store, prefixParameter)
	for name, libpqName := range libpqParameters {
		rest, file, found := cutParameter(store, name)
		if !found {
			continue
		}
		if _, _, both := cutParameter(store, libpqName); both {
			return nil, fmt.Errorf("%s and the parameter %s are both set; remove one",
				tlsParameters[name], libpqName)
		}
		store = addParameters(rest, libpqName+"="+file)
	}
	env := map[string]string{}
	for _, v := range libpqVars {
		rest, encoded, _ := cutParameter(store, v.Name)
		value, err := url.PathUnescape(encoded)
		if err != nil {
			return nil, fmt.Errorf("%s is not a parameter of the URL; set it as a variable", v.Name)
		}
		store = rest
		env[v.Name] = value
	}
	config, err := pgwire.ParseURL(store, env)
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
