package store

import (
	"net/url"
	"strings"

	"dongne/internal/aws"
	"dongne/internal/serve"
)

// Vars are the variables that say where a service keeps its logs; Where reads them.
var Vars = append([]serve.Var{
	{Name: "STORE", Default: "file", Help: "file, or etcd://user:password@host:port,host:port/prefix, of which user and prefix may be left out; etcds:// with TLS; or dynamodb://table/prefix?region=…"},
	{Name: "STORE_CA", Help: "file of the certificates, in PEM, that vouch for an etcds:// store; empty: those of the system"},
	{Name: "STORE_CERT", Help: "file of the certificate, in PEM, that this process shows an etcds:// store"},
	{Name: "STORE_KEY", Help: "file of its private key"},
}, aws.Vars...)

// parameters are those of an etcds:// store, and the variables that they come from.
var parameters = []struct{ name, variable string }{{"ca", "STORE_CA"}, {"cert", "STORE_CERT"}, {"key", "STORE_KEY"}}

// Where returns what Open reads: STORE, with the files or credentials that it needs.
func Where(getenv func(string) string) string {
	where := getenv("STORE")
	if strings.HasPrefix(where, tableScheme) {
		return withKeys(where, getenv)
	}
	if !strings.HasPrefix(where, secureScheme) {
		return where // and the others need not be declared
	}
	files := url.Values{}
	for _, p := range parameters {
		if file := getenv(p.variable); file != "" {
			files.Set(p.name, file)
		}
	}
	return addParameters(where, files.Encode())
}

// Read returns what Where returns, and records an error in env if Open would reject that.
func Read(env *serve.Settings) string {
	where := Where(env.String)
	_, err := Open(where, "", "any")
	env.Check("STORE", err)
	return where
}
