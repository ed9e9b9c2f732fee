package node

import (
	"encoding/json"
	"testing"

	"dongne/auth/provider"
)

// During a rolling upgrade, one version may start a social login and another may finish it. The
// field names in the stored JSON must therefore stay the same.
func TestStoredSocialLogin(t *testing.T) {
	flow := provider.Flow{State: "s", Nonce: "n", Verifier: "v", Redirect: "r"}
	const flowJSON = `"Flow":{"State":"s","Nonce":"n","Verifier":"v","Redirect":"r"}`
	for _, test := range []struct {
		value any
		want  string
	}{
		{pendingLogin{"work", ReturnPage{Path: "/x"}, flow},
			`{"Provider":"work","Return":"/x",` + flowJSON + `}`},
		{pendingLogin{"work", ReturnPage{"https://shop.example", "/x"}, flow},
			`{"Provider":"work","Origin":"https://shop.example","Return":"/x",` + flowJSON + `}`},
		{provider.Profile{Name: "Kim", Username: "kim", Email: "k@example.com", EmailVerified: true},
			`{"Name":"Kim","Username":"kim","Email":"k@example.com","Proven":true}`},
	} {
		if got := string(must(json.Marshal(test.value))); got != test.want {
			t.Errorf("got %s, want %s", got, test.want)
		}
	}
}
