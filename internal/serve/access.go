// This file finds a request's user. A name is trusted in only three cases: the gateway has sent it
// to the service's private socket, a proxy has put it into USER_HEADER, or it comes with the key.

package serve

import (
	"cmp"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"dongne/internal/journal"
)

// KeyFile is the name of the access key's file in a data directory.
const KeyFile = "access-key"

var keyPattern = regexp.MustCompile(`^[\w-]{16,}$`)

// A Key is a random secret in a program's data directory, which the backup omits. The access key
// proves that a client can read that directory.
type Key struct{ Secret, Path string }

// OpenKey reads the key in the named file of a locked directory. If there is none, it creates one.
func OpenKey(dir *journal.Dir, name string) (Key, error) {
	path := filepath.Join(dir.Path, name)
	data, err := os.ReadFile(path)
	isEmpty := err == nil && len(data) == 0 // A kill can leave a new file like that.
	if isEmpty || errors.Is(err, os.ErrNotExist) {
		data = []byte(rand.Text() + "\n")
		err = journal.CreateFile(path, data)
	}
	if err != nil {
		return Key{}, fmt.Errorf("cannot read or create a key in DATA_DIR: %w", err)
	}
	secret := strings.TrimSpace(string(data))
	if !keyPattern.MatchString(secret) {
		return Key{}, fmt.Errorf("%s must match %s; delete it to get a new key", path, keyPattern)
	}
	return Key{secret, path}, nil
}

// Check returns a 401 unless the key is the request's password in HTTP Basic authentication. Do not
// add the header WWW-Authenticate, because a browser would then remember the key, and attach it to
// other sites' forms.
func (k Key) Check(r *http.Request) error {
	_, password, _ := r.BasicAuth()
	if password == "" || subtle.ConstantTimeCompare([]byte(password), []byte(k.Secret)) != 1 {
		return Errorf(401, "unauthenticated", "the access key is missing or wrong; send it as the "+
			"password of HTTP Basic authentication, with any user's name; in the directory where "+
			"this program was started, use curl -u anna:$(cat %s); see docs/access.md", k.Path)
	}
	return nil
}

// HasToken reports whether a request has a bearer token, which only auth can check.
func HasToken(r *http.Request) bool {
	return strings.HasPrefix(strings.ToLower(r.Header.Get("Authorization")), "bearer ")
}

// IsFromGateway reports whether a request has arrived at a Unix socket; see [Addr].
func IsFromGateway(r *http.Request) bool {
	_, isSocket := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr)
	return isSocket
}

// Access decides who may use a route.
type Access struct {
	UserHeader string // in which a proxy names the user; empty if there is no proxy
	Admin      string
	Key        Key
}

// UserHeaderUsage is the line of USER_HEADER for [Usage].
const UserHeaderUsage = `
  USER_HEADER      the header in which your proxy names the user (none, so clients need the key)`

// OpenAccess returns the settings USER_HEADER and ADMIN, and the access key.
func OpenAccess(getenv func(string) string, dir *journal.Dir) (Access, error) {
	key, err := OpenKey(dir, KeyFile)
	return Access{getenv("USER_HEADER"), cmp.Or(getenv("ADMIN"), "admin"), key}, err
}

// UserPattern matches the names that [Access.WithUser] accepts. They can be as long as a subject in
// OpenID Connect, such as auth0|64f1c2.
var UserPattern = regexp.MustCompile(`^[!-~]{1,255}$`)

// A UserHandler is like a [HandlerFunc], but also gets the user who has sent the request.
type UserHandler func(w http.ResponseWriter, r *http.Request, user string) error

// WithUser returns a handler that calls handle only if it can trust the name of the request's user.
func (a Access) WithUser(handle UserHandler) HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		user, err := a.findUser(r)
		if err != nil {
			return err
		}
		if !UserPattern.MatchString(user) {
			return Errorf(400, "user-invalid", "the user %.50q must match %s", user, UserPattern)
		}
		return handle(w, r, user)
	}
}

func (a Access) findUser(r *http.Request) (string, error) {
	if IsFromGateway(r) {
		return userIn(r, "X-User")
	}
	if a.UserHeader == "" {
		user, _, _ := r.BasicAuth()
		return user, errors.Join(a.Key.Check(r), checkOrigin(r))
	}
	// The proxy may accept a cookie, which a browser attaches to another site's form. For any other
	// write, the browser needs the proxy's permission.
	isForm := r.Method == "POST" && !IsJSON(r)
	if err := checkOrigin(r); err != nil && isForm {
		return "", err
	}
	return userIn(r, a.UserHeader)
}

func userIn(r *http.Request, header string) (string, error) {
	user := strings.Join(r.Header.Values(header), " ") // UserPattern rejects the space.
	if user == "" {
		return "", Errorf(401, "unauthenticated", "the header %s is missing; see USER_HEADER", header)
	}
	return user, nil
}

// checkOrigin fails for a write that another site's page has sent.
func checkOrigin(r *http.Request) error {
	if err := new(http.CrossOriginProtection).Check(r); err != nil {
		return Errorf(403, "cross-origin", "%v; see docs/access.md", err)
	}
	return nil
}

// ErrNotAdmin rejects a user other than the administrator.
var ErrNotAdmin = Errorf(403, "scope-missing", "only the user in ADMIN can use this route")

// WithAdmin returns a handler that calls handle only for the administrator.
func (a Access) WithAdmin(handle HandlerFunc) HandlerFunc {
	return a.WithUser(func(w http.ResponseWriter, r *http.Request, user string) error {
		if user != a.Admin {
			return ErrNotAdmin
		}
		return handle(w, r)
	})
}

// WithOperator is like [Access.WithAdmin], but also admits anyone with the key.
func (a Access) WithOperator(handle HandlerFunc) HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) error {
		keyErr := a.Key.Check(r)
		if keyErr == nil {
			return handle(w, r)
		}
		if _, err := a.findUser(r); err != nil {
			return keyErr // Its advice is the one that a monitor's operator needs.
		}
		return a.WithAdmin(handle)(w, r)
	}
}
