package gateway

import "dongne/full/internal/serve"

// overrides lists the variables that several services read, but that might need a different value
// for each service. All services that the gateway starts inherit the same environment. To give one
// service its own value, prefix the variable with the service's name. For example, SEARCH_ENGINE
// sets ENGINE only for the search service.
var overrides = []struct{ service, variable string }{
	{"search", "ENGINE"},
	{"photos", "ENGINE"},
	{"chat", "SHARDS"},
	{"pay", "SHARDS"},
	{"search", "SHARDS"},
	{"logs", "STORAGE"},
	{"photos", "STORAGE"},
}

// OverrideVars returns the gateway's variables that configure only the given service.
func OverrideVars(service string) []serve.Var {
	var vars []serve.Var
	for _, o := range overrides {
		if o.service != service {
			continue
		}
		vars = append(vars, serve.Var{
			Name:   overrideName(service, o.variable),
			Help:   "value of " + o.variable + " for the " + service + " service that the gateway starts",
			Secret: o.variable == "ENGINE", // the URL of a cluster may contain a password
		})
	}
	return vars
}

// overridesFor returns the NAME=value entries to append to a service's inherited environment.
func overridesFor(service string, environ []string) []string {
	var entries []string
	for _, o := range overrides {
		setting := lookupEnv(environ, overrideName(service, o.variable))
		if o.service == service && setting != "" {
			entries = append(entries, o.variable+"="+setting)
		}
	}
	return entries
}

func overrideName(service, variable string) string {
	return serve.VariablePrefix(service) + variable
}
