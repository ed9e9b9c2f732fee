package serve

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/internal/journal"
)

// newRequest returns a request from this machine. Its headers are separated by "; ". The headers Key
// and Socket stand for Basic authentication and for the gateway's socket.
func newRequest(method, headers string) *http.Request {
	r := httptest.NewRequest(method, "http://localhost/own", nil)
	r.RemoteAddr = "127.0.0.1:1"
	for header := range strings.SplitSeq(headers, "; ") {
		switch name, value, _ := strings.Cut(header, ": "); name {
		case "Key":
			user, password, _ := strings.Cut(value, ":")
			r.SetBasicAuth(user, password)
		case "Socket":
			r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, &net.UnixAddr{}))
		default:
			r.Header.Add(name, value)
		}
	}
	return r
}

func writeUser(w http.ResponseWriter, _ *http.Request, user string) error {
	_, err := io.WriteString(w, user)
	return err
}

func writeOK(w http.ResponseWriter, r *http.Request) error { return writeUser(w, r, "ok") }

func TestAccess(t *testing.T) {
	const none, notAdmin, invalid = "unauthenticated", "scope-missing", "user-invalid"
	long := strings.Repeat("a", 255)
	for _, test := range []struct{ userHeader, headers, wantUser, wantAdmin, wantOperator string }{
		{"", "", none, none, none},
		{"", "X-User: admin", none, none, none},
		{"", "Key: admin:secret", "admin", "ok", "ok"},
		{"", "Key: anna:secret; X-User: admin", "anna", notAdmin, "ok"},
		{"", "Key: anna:secret; X-Forwarded-For: 192.0.2.1", "anna", notAdmin, "ok"},
		{"", "Key: :secret", invalid, invalid, "ok"},
		{"", "Key: admin:", none, none, none},
		{"", "Key: admin:secre", none, none, none},
		{"", "Authorization: Bearer secret", none, none, none},

		{"", "Socket; X-User: admin", "admin", "ok", "ok"},
		{"", "Socket; X-User: anna", "anna", notAdmin, notAdmin},
		{"", "Socket; Key: admin:secret", none, none, "ok"},
		{"X-Login", "Socket; X-User: anna; X-Login: admin", "anna", notAdmin, notAdmin},

		{"X-Login", "X-Login: admin", "admin", "ok", "ok"},
		{"X-Login", "X-Login: anna; Key: anna:her-password", "anna", notAdmin, notAdmin},
		{"X-Login", "X-User: admin", none, none, none},
		{"X-Login", "Key: admin:secret", none, none, "ok"},
		{"X-Login", "X-Login: anna@corp.example", "anna@corp.example", notAdmin, notAdmin},
		{"X-Login", "X-Login: auth0|64f1c2", "auth0|64f1c2", notAdmin, notAdmin},
		{"X-Login", "X-Login: " + long, long, notAdmin, notAdmin},
		{"X-Login", "X-Login: a" + long, invalid, invalid, invalid},
		{"X-Login", "X-Login: \xff", invalid, invalid, invalid},
		{"X-Login", "X-Login: admin; X-Login: anna", invalid, invalid, invalid},
	} {
		access := Access{test.userHeader, "admin", Key{Secret: "secret"}}
		r := newRequest("GET", test.headers)
		user := outcome(r, access.WithUser(writeUser))
		admin := outcome(r, access.WithAdmin(writeOK))
		operator := outcome(r, access.WithOperator(writeOK))
		if user != test.wantUser || admin != test.wantAdmin || operator != test.wantOperator {
			t.Errorf("got %s, %s and %s for %+v", user, admin, operator, test)
		}
	}
	if err := (Key{}).Check(newRequest("GET", "Key: admin:")); err == nil {
		t.Error("an empty password matches a missing key")
	}
}

func TestWritesOfOtherSitesAreRejected(t *testing.T) {
	const crossSite, json = "; Sec-Fetch-Site: cross-site", "; Content-Type: application/json"
	const key, login = "Key: anna:secret", "X-Login: anna"
	for _, test := range []struct{ userHeader, method, headers, want string }{
		{"", "POST", key + crossSite, "cross-origin"},
		{"", "PUT", key + json + "; Sec-Fetch-Site: same-site", "cross-origin"}, // another port
		{"", "POST", key + "; Origin: http://other.example", "cross-origin"},
		{"", "POST", key + "; Sec-Fetch-Site: same-origin", "anna"},
		{"", "GET", key + crossSite, "anna"},
		{"X-Login", "POST", login + crossSite, "cross-origin"},

		// An app on another origin works if the owner's proxy has allowed it.
		{"X-Login", "POST", login + json + crossSite, "anna"},
		{"X-Login", "DELETE", login + crossSite, "anna"},
		{"", "POST", "Socket; X-User: anna" + crossSite, "anna"},
	} {
		access := Access{UserHeader: test.userHeader, Key: Key{Secret: "secret"}}
		got := outcome(newRequest(test.method, test.headers), access.WithUser(writeUser))
		if got != test.want {
			t.Errorf("got %s for %+v", got, test)
		}
	}
}

func TestRejectionNamesTheFileButNotTheKey(t *testing.T) {
	access := Access{Key: Key{"secret", "data/own/access-key"}}
	w, log := send(newRequest("GET", "Key: anna:secret2"), access.WithUser(writeUser))
	wantProblem(t, w, 401, "unauthenticated")
	got := w.Body.String() + log
	if !strings.Contains(got, "curl -u anna:$(cat data/own/access-key)") || strings.Contains(got, "secret") {
		t.Errorf("the response and the log are %s, want the command, and no password", got)
	}
	if got := w.Header().Get("WWW-Authenticate"); got != "" {
		t.Errorf("WWW-Authenticate is %s, so a browser would remember the key", got)
	}
}

func TestExistingKeyIsOnlyRead(t *testing.T) {
	const secret = "0123456789abcdef"
	dir := journal.NewDir(t.TempDir(), discard)
	path := filepath.Join(dir.Path, KeyFile)
	must(t, os.WriteFile(path, []byte(secret), 0o400))
	if key, err := OpenKey(dir, KeyFile); err != nil || key.Secret != secret {
		t.Errorf("OpenKey() = %v, %v, want the key in the file", key, err)
	}
}

func TestKeyIsCreatedOnce(t *testing.T) {
	dir := journal.NewDir(filepath.Join(t.TempDir(), "new"), discard)
	var keys [2]Key
	for i := range keys {
		keys[i], _ = OpenKey(dir, KeyFile)
	}
	path := filepath.Join(dir.Path, "access-key")
	stored, err := os.ReadFile(path)
	must(t, err)
	for _, key := range keys {
		if key.Secret+"\n" != string(stored) || key.Path != path || len(key.Secret) < 26 {
			t.Errorf("OpenKey() = %v, want the long key in %s, which is %q", key, path, stored)
		}
	}
	if info, _ := os.Stat(path); info.Mode().Perm() != 0o600 {
		t.Errorf("the key's file has the mode %v, want 0600", info.Mode())
	}

	must(t, os.WriteFile(path, nil, 0o600)) // as after a kill during the first startup
	if key, err := OpenKey(dir, KeyFile); err != nil || key == keys[0] {
		t.Errorf("OpenKey(an empty file) = %v, %v, want a new key", key, err)
	}
	for _, guessable := range []string{"\n", "secret", strings.Repeat("\x00", 27)} {
		must(t, os.WriteFile(path, []byte(guessable), 0o600))
		if _, err := OpenKey(dir, KeyFile); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("OpenKey(%q) = %v, want an error that names the file", guessable, err)
		}
	}
}
