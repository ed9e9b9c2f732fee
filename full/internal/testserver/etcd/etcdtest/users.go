package etcdtest

import (
	"crypto/tls"
	"net/http"
	"testing"

	"dongne/full/internal/testserver/daemon"
	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testutil/testcheck"
)

const rootPassword = "root's own"

type object = map[string]any

// Root administers the users of a cluster.
type Root struct {
	t      testing.TB
	client *http.Client
	url    string
	token  string // empty until authentication is on
}

// A User may read and write all keys that begin with Prefix.
type User struct{ Name, Password, Prefix string }

// Protect creates users and turns on authentication. tlsConfig is nil if the cluster does not use
// TLS.
func Protect(t testing.TB, cluster *etcd.Cluster, tlsConfig *tls.Config, users ...User) *Root {
	t.Helper()
	r := &Root{
		t:      t,
		client: &http.Client{Transport: &http.Transport{TLSClientConfig: tlsConfig}},
		url:    "http://" + cluster.Endpoints()[0],
	}
	t.Cleanup(r.client.CloseIdleConnections)
	if tlsConfig != nil {
		r.url = "https://" + cluster.Endpoints()[0]
	}
	r.do("/v3/auth/role/add", object{"name": "root"})
	r.do("/v3/auth/user/add", object{"name": "root", "password": rootPassword})
	r.do("/v3/auth/user/grant", object{"user": "root", "role": "root"})
	for _, u := range users {
		// The exclusive end of the key range is the prefix with its last byte incremented.
		end := []byte(u.Prefix)
		end[len(end)-1]++
		r.do("/v3/auth/role/add", object{"name": u.Name})
		r.do("/v3/auth/role/grant", object{"name": u.Name,
			"perm": object{"permType": "READWRITE", "key": []byte(u.Prefix), "range_end": end}})
		r.do("/v3/auth/user/add", object{"name": u.Name, "password": u.Password})
		r.do("/v3/auth/user/grant", object{"user": u.Name, "role": u.Name})
	}
	r.do("/v3/auth/enable", object{})
	r.logIn()
	return r
}

// logIn gets a new token.
func (r *Root) logIn() {
	r.t.Helper()
	r.token = ""
	r.token = r.do("/v3/auth/authenticate", object{"name": "root", "password": rootPassword})
}

// SetPassword sets a user's password. This revokes the user's tokens, even if the password stays
// the same.
func (r *Root) SetPassword(user, password string) {
	r.t.Helper()
	r.do("/v3/auth/user/changepw", object{"name": user, "password": password})
	r.logIn() // any change to a user invalidates all tokens
}

// do sends a request that must succeed. It returns the token in the response, if there is one.
func (r *Root) do(path string, request object) string {
	r.t.Helper()
	header := http.Header{}
	if r.token != "" {
		header.Set("Authorization", r.token)
	}
	var response struct{ Token string }
	testcheck.NoError(r.t, daemon.Post(r.t.Context(), r.client, r.url+path, header, request, &response))
	return response.Token
}
