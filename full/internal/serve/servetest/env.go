package servetest

import "dongne/full/internal/serve"

// AuthKey is a setting with which auth can run without -demo.
const AuthKey = "AUTH_KEY=a-key-that-only-the-tests-use-0123456789"

// Env is like serve.Env, but DEMO defaults to true unless AUTH_URL is set. The service then trusts
// the X-User header, which Client.As sends.
func Env(vars []serve.Var, lookup func(string) string) (getenv func(string) string) {
	return serve.Env(vars, func(name string) string {
		value := lookup(name)
		if name == "DEMO" && value == "" && lookup("AUTH_URL") == "" {
			return "true"
		}
		return value
	})
}
