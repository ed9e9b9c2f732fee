// Package authsetup checks the settings that auth needs outside a demo. The gateway makes the same
// check before it starts auth, so that one message lists everything that is missing.
package authsetup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
)

// LoginsFile is the file in the gateway's DATA_DIR that has the sample users' passwords.
const LoginsFile = "development-logins.json"

const minKeyBytes = 32

// adminSeed is an example of SEED.
const adminSeed = `[{"login":"root","password":"…","groups":` +
	`["admin","logs:read","logs:write","pay:write","search:write","geo:write"]}]`

// Vars are the variables that Check reads, besides the common ones, ISSUER and STORE.
var Vars = []serve.Var{
	{Name: "AUTH_KEY", Secret: true,
		Help: "secret of at least 32 bytes that encrypts auth's private keys and TOTP secrets; " +
			"auth needs it unless it runs with -demo"},
	{Name: "SEED", Secret: true,
		Help: `users to create at startup, as JSON: [{"login","password","name","email","groups"}]; ` +
			`the group admin makes a user an administrator, and "id" sets the user's ID`},
}

// Check records in env each setting that is missing or unsafe for an auth with the given DATA_DIR.
func Check(env *serve.Settings, dir string) {
	key, issuer := env.String("AUTH_KEY"), env.URL("ISSUER")
	if key != "" && len(key) < minKeyBytes {
		env.Check("AUTH_KEY", fmt.Errorf("has %d bytes; must have at least %d", len(key), minKeyBytes))
	}
	if env.Demo() {
		if issuer != nil && !serve.IsLocalHost(issuer.Host) {
			env.Reject("ISSUER", "-demo works only on this machine; unset ISSUER, or remove -demo")
		}
		return
	}
	if key == "" {
		env.Check("AUTH_KEY", errors.New("not set; add -demo to try dongne on this machine; otherwise "+
			`set your existing key, or generate one with "openssl rand -hex 32" and store a copy`))
	}
	if issuer == nil && !serve.IsLoopback(env.String("HOST")) {
		env.Check("ISSUER", errors.New("not set, although HOST is not a loopback address; set it to "+
			"the URL at which users reach auth, such as https://dongne.example/auth"))
	}
	if env.String("SEED") == "" && mayLackAdmin(env, dir) {
		env.Check("SEED", errors.New("not set; create your administrator with "+adminSeed+
			", or set it to [] if you have one other than the sample user admin"))
	}
}

// mayLackAdmin reports whether auth is new, or has the sample users, whose passwords it removes.
// A new directory proves nothing about a shared store, which other processes may have filled.
func mayLackAdmin(env *serve.Settings, dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "realm"))
	isNew := errors.Is(err, os.ErrNotExist) && !store.IsShared(env.String("STORE"))
	return isNew || FindLogins(dir) != ""
}

// FindLogins returns the path of the LoginsFile that belongs to an auth's DATA_DIR, or "" if there
// is none.
func FindLogins(dir string) string {
	path := filepath.Join(dir, "..", LoginsFile)
	if _, err := os.Stat(path); err != nil || filepath.Base(dir) != "auth" {
		return ""
	}
	return path
}
