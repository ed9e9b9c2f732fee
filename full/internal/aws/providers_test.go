package aws

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
)

const relativeURI = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"

type variables map[string]string

func (v variables) get(name string) string { return v[name] }

func TestMain(m *testing.M) {
	// net/http reads these variables only once, so they must be set before any test runs. It never
	// uses a proxy for loopback addresses, so the tests' own servers are not affected.
	os.Setenv("HTTPS_PROXY", "http://127.0.0.1:3128")
	os.Setenv("HTTP_PROXY", "http://127.0.0.1:3128")
	os.Setenv("NO_PROXY", "direct.test")
	m.Run()
}

// TestProxy checks which URLs would use a proxy. It sends no requests.
func TestProxy(t *testing.T) {
	for target, want := range map[string]bool{
		"https://store.test/":  true,
		"https://direct.test/": false,
		"http://store.test/":   false,
	} {
		proxy, err := client.Transport.(*http.Transport).Proxy(httptest.NewRequest("GET", target, nil))
		if err != nil || (proxy != nil) != want {
			t.Errorf("%s: proxy %v, error %v; want a proxy: %v", target, proxy, err, want)
		}
	}
}

// TestContainerURL checks which URL the variables select, and sends no requests. An empty want
// means that containerURL must fail.
func TestContainerURL(t *testing.T) {
	for _, test := range []struct{ relative, full, want string }{
		{"/v2/credentials/id", "", "http://169.254.170.2/v2/credentials/id"},
		{"/v2/credentials/id", "http://127.0.0.1:1/full", "http://127.0.0.1:1/full"},
		{"@other.test/", "", ""},
		{".other.test/", "", ""},
		{"/%zz", "", ""},
	} {
		env := variables{relativeURI: test.relative, "AWS_CONTAINER_CREDENTIALS_FULL_URI": test.full}
		got, err := containerURL(env.get, ecsEndpoint)
		if got != test.want || (err != nil) != (test.want == "") {
			t.Errorf("containerURL for %+v = %q, %v; want %q", test, got, err, test.want)
		}
	}
}

// The path of the ECS credentials is a secret ("hush"), so it must not appear in an error.
func TestECSCredentialsAndErrors(t *testing.T) {
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/abort/hush" {
			panic(http.ErrAbortHandler)
		}
		if r.URL.Path != "/v2/credentials/hush" {
			http.NotFound(w, r)
			return
		}
		fmt.Fprintf(w, `{"RoleArn":"arn:role","AccessKeyId":"id","SecretAccessKey":"secret",`+
			`"Token":"session","Expiration":%q}`, time.Now().Add(time.Hour).Format(time.RFC3339))
	}))
	defer agent.Close()
	fetch := func(path string) (Keys, error) {
		c, err := environment(variables{relativeURI: path}.get, agent.URL)
		testcheck.NoError(t, err)
		return c.Keys(t.Context())
	}
	if keys, err := fetch("/v2/credentials/hush"); err != nil || keys != (Keys{"id", "secret", "session"}) {
		t.Errorf("Keys() = %+v, %v; want the agent's keys", keys, err)
	}
	if _, err := fetch("/other"); err == nil || !strings.Contains(err.Error(), "returned 404") {
		t.Errorf("Keys() with an unknown path returned %v, want an error with the status 404", err)
	}
	if _, err := fetch("/abort/hush"); err == nil || strings.Contains(err.Error(), "hush") {
		t.Errorf("Keys() with an aborted connection returned %v, want an error without the path", err)
	}
}

func TestOnlyAccessDeniedIsPermanent(t *testing.T) {
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		// The test passes the error code that it wants as the role's name.
		fmt.Fprintf(w, "<ErrorResponse><Error><Code>%s</Code></Error></ErrorResponse>", r.FormValue("RoleArn"))
	}))
	defer sts.Close()
	file := filepath.Join(t.TempDir(), "token")
	testcheck.NoError(t, os.WriteFile(file, []byte("token"), 0o600))
	for _, code := range []string{"AccessDenied", "InvalidIdentityToken", "ExpiredTokenException"} {
		env := variables{"AWS_WEB_IDENTITY_TOKEN_FILE": file, "AWS_ROLE_ARN": code, "AWS_ENDPOINT_URL_STS": sts.URL}
		c, err := Environment(env.get)
		testcheck.NoError(t, err)
		_, err = c.Keys(t.Context())
		if err == nil || errors.Is(err, ErrDenied) != (code == "AccessDenied") {
			t.Errorf("with the code %s, Keys returned %v; want an error that wraps ErrDenied only for AccessDenied", code, err)
		}
	}
}

func TestRegion(t *testing.T) {
	for want, env := range map[string]variables{
		"us-east-1":      {},
		"eu-west-1":      {"AWS_DEFAULT_REGION": "eu-west-1"},
		"ap-northeast-2": {"AWS_DEFAULT_REGION": "eu-west-1", "AWS_REGION": "ap-northeast-2"},
	} {
		if got := Region(env.get); got != want {
			t.Errorf("Region(%v) = %s, want %s", env, got, want)
		}
	}
}
