package aws

import (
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

// fakeProvider acts as both the Security Token Service (STS) and a container credentials endpoint.
// It issues new keys for every request that has the current token.
type fakeProvider struct {
	token    string
	lifetime time.Duration
	issued   int
	fails    bool
}

func (p *fakeProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	hasToken := r.Header.Get("Authorization") == p.token || r.FormValue("WebIdentityToken") == p.token
	if p.fails || !hasToken {
		w.WriteHeader(403)
		fmt.Fprintf(w,
			"<ErrorResponse><Error><Code>AccessDenied</Code><Message>%s</Message></Error></ErrorResponse>", p.token)
		return
	}
	p.issued++
	expires := time.Now().Add(p.lifetime).UTC().Format(time.RFC3339)
	if r.Method == http.MethodGet {
		fmt.Fprintf(w,
			`{"AccessKeyId":"id%d","SecretAccessKey":"secret","Token":"session","Expiration":%q}`,
			p.issued, expires)
		return
	}
	if r.FormValue("Action") != "AssumeRoleWithWebIdentity" ||
		r.FormValue("Version") != "2011-06-15" || r.FormValue("RoleArn") != "arn:role" ||
		r.FormValue("RoleSessionName") != "dongne" {
		w.WriteHeader(400)
		return
	}
	fmt.Fprintf(w,
		`<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>`+
			`<SessionToken>session</SessionToken><SecretAccessKey>secret</SecretAccessKey><Expiration>%s</Expiration><AccessKeyId>id%d</AccessKeyId>`+
			`</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`,
		expires, p.issued)
}

// Keys are cached, and are refreshed before they expire. Each refresh reads the token file again.
// If a refresh fails, the old keys are used until they expire.
func TestTemporaryKeysAreRefreshed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	provider := &fakeProvider{}
	server := httptest.NewServer(provider)
	defer server.Close()
	for name, env := range map[string]map[string]string{
		"web identity": {
			"AWS_WEB_IDENTITY_TOKEN_FILE": file, "AWS_ROLE_ARN": "arn:role", "AWS_ENDPOINT_URL_STS": server.URL,
		},
		"container": {
			"AWS_CONTAINER_CREDENTIALS_FULL_URI":     server.URL + "/v1",
			"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": file, "AWS_CONTAINER_AUTHORIZATION_TOKEN": "old",
		},
	} {
		*provider = fakeProvider{token: "hush1", lifetime: time.Hour}
		c, err := Environment(func(name string) string { return env[name] })
		testcheck.NoError(t, err)
		// wantKeys expects keys with the given ID. If id is empty, it expects an error that does
		// not reveal the token. All tokens in this test start with "hush".
		wantKeys := func(step, id string) {
			t.Helper()
			k, err := c.Keys(t.Context())
			ok := err == nil && k == Keys{id, "secret", "session"}
			if id == "" {
				ok = k.ID == "" && err != nil && !strings.Contains(err.Error(), "hush")
			}
			if !ok {
				t.Errorf("%s, %s: Keys() = %+v, %v; want the ID %q", name, step, k, err, id)
			}
		}
		advanceClock := func(d time.Duration) { c.expires, c.retryAt = c.expires.Add(-d), c.retryAt.Add(-d) }
		wantKeys("no file yet", "")
		os.WriteFile(file, []byte("hush1\n"), 0o600)
		wantKeys("first", "id1")
		wantKeys("cached", "id1")
		provider.token = "hush2"
		advanceClock(56 * time.Minute) // the keys expire in four minutes, so a refresh is due
		wantKeys("the refresh fails with the old token", "id1")
		os.WriteFile(file, []byte("hush2\n"), 0o600)
		wantKeys("no immediate retry", "id1")
		advanceClock(time.Minute)
		wantKeys("renewed", "id2")
		provider.fails = true
		advanceClock(time.Hour)
		wantKeys("expired", "")
		os.Remove(file)
	}
}

// Environment uses only the providers that the variables select. Its errors name the invalid
// variable, but never contain a secret, which is "hush" in these cases. The table maps an
// environment to a part of the expected error, or to "" if the environment is valid.
func TestEnvironmentValidatesVariables(t *testing.T) {
	for text, want := range map[string]string{
		"":                              "are not set",
		"AWS_ACCESS_KEY_ID=hush":        "must be set together",
		"AWS_ROLE_ARN=arn":              "are not set",
		"AWS_WEB_IDENTITY_TOKEN_FILE=f": "requires AWS_ROLE_ARN",
		"AWS_WEB_IDENTITY_TOKEN_FILE=f AWS_ROLE_ARN=a AWS_ENDPOINT_URL_STS=http://me:hush@host": "AWS_ENDPOINT_URL_STS: want",
		"AWS_WEB_IDENTITY_TOKEN_FILE=f AWS_ROLE_ARN=a AWS_ENDPOINT_URL=hush":                    "AWS_ENDPOINT_URL: want",
		"AWS_CONTAINER_CREDENTIALS_FULL_URI=http://example.com/hush":                            "a loopback or link-local address",
		"AWS_CONTAINER_CREDENTIALS_FULL_URI=https://me:hush@example.com":                        "a loopback or link-local address",
		"AWS_CONTAINER_CREDENTIALS_FULL_URI=https://example.com":                                "",
		"AWS_CONTAINER_CREDENTIALS_FULL_URI=http://[::1]:8":                                     "",
		"AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b AWS_WEB_IDENTITY_TOKEN_FILE=f":             "",
	} {
		env := map[string]string{}
		for pair := range strings.FieldsSeq(text) {
			name, value, _ := strings.Cut(pair, "=")
			env[name] = value
		}
		_, err := Environment(func(name string) string { return env[name] })
		isExpected := err == nil
		if want != "" {
			isExpected = err != nil && strings.Contains(err.Error(), want) &&
				!strings.Contains(err.Error(), "hush")
		}
		if !isExpected {
			t.Errorf("Environment with %s returned %v, want %q and no secret", text, err, want)
		}
	}
}
