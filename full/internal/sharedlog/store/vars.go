package store

import (
	"net/url"
	"slices"
	"strings"

	"dongne/full/internal/serve"
)

// Vars are the variables that select and configure a service's store. The functions Read and Where
// use them.
var Vars = func() []serve.Var {
	vars := []serve.Var{{Name: "STORE", Default: fileEngine, Help: "where to store the data: " + usage()}}
	for _, k := range kinds {
		for _, v := range k.vars {
			if !slices.Contains(vars, v) {
				vars = append(vars, v)
			}
		}
	}
	return vars
}()

// tlsVars are the variables of the kinds that support TLS.
var tlsVars = []serve.Var{
	{Name: "STORE_CA",
		Help: "PEM file with the CA certificates of a postgres:// or etcds:// store; " +
			"if unset, the system trust store is used"},
	{Name: "STORE_CERT", Help: "PEM file with the client certificate for a postgres:// or etcds:// store"},
	{Name: "STORE_KEY", Help: "PEM file with the private key for STORE_CERT"},
}

// tlsParameters maps the URL parameters that Where adds to their variables in tlsVars.
var tlsParameters = map[string]string{"ca": "STORE_CA", "cert": "STORE_CERT", "key": "STORE_KEY"}

// Where returns the first argument for Open. This is the value of STORE, with the TLS files or
// credentials from other variables added as URL parameters. Where reads only the variables of the
// selected kind of store, so the caller need not declare the others.
func Where(getenv func(string) string) string {
	where := getenv("STORE")
	values := url.Values{}
	for _, k := range kinds {
		for parameter, variable := range k.schemes[schemeOf(where)] {
			if value := getenv(variable); value != "" {
				values.Set(parameter, value)
			}
		}
	}
	// Encode writes a space as +, which libpq's URLs do not support.
	return addParameters(where, strings.ReplaceAll(values.Encode(), "+", "%20"))
}

// Read returns the value that the function Where computes. It records an error in env if Open would
// reject that value.
func Read(env *serve.Settings) string {
	where := Where(env.String)
	_, err := Open(where, "", "any")
	env.Check("STORE", err)
	return where
}

// IsShared reports whether the text of STORE selects a store that several processes can use.
func IsShared(store string) bool {
	k, err := kindOf(store)
	return err == nil && k != fileKind
}

// prefixParameter is the URL parameter that sets the prefix for a kind with prefixInQuery.
const prefixParameter = "prefix"

// HasPrefix reports whether the text of STORE names a prefix.
func HasPrefix(store string) bool {
	if k, err := kindOf(store); err == nil && k.prefixInQuery {
		_, prefix, _ := cutParameter(store, prefixParameter)
		return prefix != ""
	}
	_, place, _ := strings.Cut(store, "://")
	place, _, _ = strings.Cut(place, "?")
	_, prefix, _ := strings.Cut(place, "/")
	return strings.TrimSuffix(prefix, "/") != ""
}

// installationParameter is the parameter of STORE that ForInstallation adds.
const installationParameter = "installation"

// ForInstallation converts a gateway's value of STORE to the value for its services. The prefix in
// the result names the entire installation, and a new service stores its data under PREFIX/service.
func ForInstallation(store string) string {
	if !strings.Contains(store, "://") {
		return store
	}
	store, _ = cutInstallation(store)
	return addParameters(store, installationParameter+"=true")
}

// cutInstallation removes the parameter that ForInstallation adds, and reports whether it was there.
func cutInstallation(store string) (string, bool) {
	rest, value, _ := cutParameter(store, installationParameter)
	if value != "true" {
		return store, false
	}
	return rest, true
}

// cutParameter removes the first URL parameter with the given name from store. It returns the
// remaining URL, and the parameter's value without decoding it.
func cutParameter(store, name string) (rest, value string, found bool) {
	place, query, _ := strings.Cut(store, "?")
	parameters := strings.Split(query, "&")
	i := slices.IndexFunc(parameters, func(p string) bool { return strings.HasPrefix(p, name+"=") })
	if i < 0 {
		return store, "", false
	}
	value = parameters[i][len(name)+1:]
	return addParameters(place, strings.Join(slices.Delete(parameters, i, i+1), "&")), value, true
}

func addParameters(store, query string) string {
	switch {
	case query == "":
		return store
	case strings.Contains(store, "?"):
		return store + "&" + query
	}
	return store + "?" + query
}
