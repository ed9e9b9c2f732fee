package servicetoken

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"testing/synctest"
	"time"
)

// fakeServices plays both the auth service and the service that is called. It issues numbered
// tokens, responds to /revoked with a 401, and echoes the credentials of any other request.
type fakeServices struct{ issued int }

func (f *fakeServices) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	switch {
	case r.URL.Path == "/revoked":
		w.WriteHeader(http.StatusUnauthorized)
	case r.URL.Path != "/auth/oauth2/token":
		io.WriteString(w, r.Header.Get("Authorization")+r.Header.Get("X-User"))
	case r.PostFormValue("client_secret") != "secret" || r.PostFormValue("scope") != "pay:read":
		w.WriteHeader(http.StatusBadRequest)
		io.WriteString(w, `{"error":"invalid_scope"}`)
	default:
		f.issued++
		fmt.Fprintf(w, `{"access_token":"t%d","expires_in":300}`, f.issued)
	}
	return w.Result(), nil
}

func credentials() Credentials {
	auth := &url.URL{Scheme: "http", Host: "dongne.example", Path: "/auth"}
	return Credentials{
		Service: "reviews", AuthURL: auth, ID: "reviews", Secret: "secret", Transport: &fakeServices{},
	}
}

func wantBody(t *testing.T, client *http.Client, path, want string) {
	t.Helper()
	response, err := client.Get("http://dongne.example" + path)
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := io.ReadAll(response.Body); string(got) != want {
		t.Errorf("GET %s sent %q, want %q", path, got, want)
	}
}

func TestTokenIsReusedUntilItExpiresOrIsRevoked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := credentials().Client("pay:read")
		wantBody(t, client, "/", "Bearer t1")
		time.Sleep(4 * time.Minute)
		wantBody(t, client, "/", "Bearer t1")
		time.Sleep(50 * time.Second)
		wantBody(t, client, "/", "Bearer t2")
		wantBody(t, client, "/revoked", "")
		wantBody(t, client, "/", "Bearer t3")
	})
}

func TestScopeIsRejected(t *testing.T) {
	_, err := credentials().Client("pay:write").Get("http://dongne.example/")
	if !errors.Is(err, ErrRejected) {
		t.Errorf("Get with a scope that is not granted = %v, want ErrRejected", err)
	}
}

func TestDevelopmentModeSendsServiceName(t *testing.T) {
	c := credentials()
	c.AuthURL = nil
	wantBody(t, c.Client("pay:read"), "/", "reviews")
}
