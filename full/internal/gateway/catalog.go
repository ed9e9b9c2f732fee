package gateway

import (
	"io/fs"
	"path"
	"reflect"
	"slices"
	"strings"

	"dongne/full/internal/serve"
)

// module is the path of this Go module. It is not a constant, because users may rename the module.
var module = strings.TrimSuffix(reflect.TypeFor[Gateway]().PkgPath(), "/internal/gateway")

// A Catalog lists the services that the gateway knows.
type Catalog struct {
	Spec     []byte     // the gateway's own openapi.yaml
	Backends []*Backend // they have no addresses until ReadConfig sets them
}

// Discover returns a service for each directory in the embedded file system that contains an
// openapi.yaml. If workDir is a checkout of this module, Discover adds the services under
// examples/. The examples are not embedded, because users may delete them. An example whose name is
// invalid or already in use is skipped.
func Discover(embedded, workDir fs.FS) Catalog {
	var c Catalog
	c.Spec, _ = fs.ReadFile(embedded, "openapi.yaml") // Open logs a warning if the file is missing
	c.Backends = readBackends(embedded, "*/openapi.yaml")
	goMod, _ := fs.ReadFile(workDir, "go.mod")
	if !slices.Contains(strings.Split(string(goMod), "\n"), "module "+module) {
		return c
	}
	for _, b := range readBackends(workDir, "examples/*/openapi.yaml") {
		if CheckName(b.Name) == nil && !slices.Contains(c.Names(), b.Name) {
			c.Backends = append(c.Backends, b)
		}
	}
	return c
}

// readBackends returns the services whose specs match a pattern.
func readBackends(tree fs.FS, pattern string) (backends []*Backend) {
	files, _ := fs.Glob(tree, pattern) // fails only for a malformed pattern
	for _, file := range files {
		if spec, err := fs.ReadFile(tree, file); err == nil {
			backends = append(backends, NewBackend(path.Dir(file), spec))
		}
	}
	return backends
}

// Names returns the names of the services.
func (c Catalog) Names() (names []string) {
	for _, b := range c.Backends {
		names = append(names, b.Name)
	}
	return names
}

// Vars returns the variables that the gateway has for each service, such as CHAT_URL.
func (c Catalog) Vars() (vars []serve.Var) {
	for _, name := range c.Names() {
		help := "base URL of " + name
		if supportsReplicas(name) {
			help += ", or a comma-separated list of replicas to balance requests across"
		}
		help += "; if unset, the gateway starts " + name
		vars = append(vars, serve.Var{Name: Variable(name), Help: help})
		if old := serve.OldVariablePrefix(name) + "URL"; old != Variable(name) {
			vars = append(vars, serve.Var{Name: old, Help: "old spelling of " + Variable(name)})
		}
		vars = append(vars, OverrideVars(name)...)
	}
	return vars
}
