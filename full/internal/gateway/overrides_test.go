package gateway

import "testing"

// A variable with a service prefix, such as PAY_SHARDS, overrides the shared variable only for that
// service.
func TestOverridesReachOneService(t *testing.T) {
	d := Development{gatewayBackend: newTestBackend("gateway", ""), Environ: []string{
		"SEARCH_ENGINE=elasticsearch://cluster/listings", "PHOTOS_ENGINE=go",
		"PAY_SHARDS=32", "SHARDS=4", "CHAT_SHARDS=",
		"STORAGE=s3://lines", "PHOTOS_STORAGE=dir",
	}}
	for _, c := range []struct{ service, variable, want string }{
		{"search", "ENGINE", "elasticsearch://cluster/listings"},
		{"photos", "ENGINE", "go"},
		{"pay", "ENGINE", ""},
		{"pay", "SHARDS", "32"},
		{"chat", "SHARDS", "4"},
		{"search", "SHARDS", "4"},
		{"logs", "STORAGE", "s3://lines"},
		{"photos", "STORAGE", "dir"},
	} {
		env := d.environment(newTestBackend(c.service, ""), "0", "", "")
		if got := lookupEnv(env, c.variable); got != c.want {
			t.Errorf("%s gets %s=%q, want %q", c.service, c.variable, got, c.want)
		}
	}
}

// The gateway adds the hosts of its routes to LOGIN_HOSTS, so that auth may redirect to them after
// a social login.
func TestLoginHosts(t *testing.T) {
	auth := newTestBackend("auth", "")
	d := Development{
		gatewayBackend: newTestBackend("gateway", ""),
		Auth:           auth,
		appHosts:       []string{"a.example", "b.example"},
		Environ:        []string{"LOGIN_HOSTS=c.example"},
	}
	got := lookupEnv(d.environment(auth, "1", "", ""), "LOGIN_HOSTS")
	if got != "c.example,a.example,b.example" {
		t.Errorf("LOGIN_HOSTS = %s, want c.example,a.example,b.example", got)
	}
}
