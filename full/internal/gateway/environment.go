package gateway

import (
	"cmp"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"

	"dongne/full/internal/sharedlog/store"
)

// environment returns the environment of a supervised service. authURL is empty for auth itself,
// and geoURL is set only for search.
func (d *Development) environment(b *Backend, port, authURL, geoURL string) []string {
	env := slices.Clone(d.Environ)
	set := func(name, text string) { env = append(env, name+"="+text) }
	setDefault := func(name, text string) { set(name, cmp.Or(lookupEnv(d.Environ, name), text)) }

	set("HOST", "127.0.0.1")
	set("PORT", port)
	set("DATA_DIR", filepath.Join(d.Dir, b.Name))
	set("TRUSTED_PROXIES", "127.0.0.1")
	for _, gatewayOnly := range []string{"DEBUG_ADDR", "PEERS", "PEER_SECRET"} {
		set(gatewayOnly, "")
	}
	set("METRICS_KEY", d.metricsKey)
	set("AUTH_URL", authURL)
	set("GEO_URL", geoURL)
	setDefault("GATEWAY_URL", d.url())
	env = append(env, overridesFor(b.Name, d.Environ)...)
	if location := lookupEnv(d.Environ, "STORE"); location != "" {
		set("STORE", store.ForInstallation(location))
	}
	if b == d.Auth {
		setDefault("ISSUER", d.Issuer)
		if len(d.logins) > 0 {
			set("SEED", string(encode(d.logins)))
		}
		set("CLIENTS", d.withClients(lookupEnv(d.Environ, "CLIENTS")))
		set("LOGIN_HOSTS", joinList(lookupEnv(d.Environ, "LOGIN_HOSTS"), strings.Join(d.appHosts, ",")))
	}
	// If the gateway does not start auth, it cannot register the generated client there. The
	// service then inherits the operator's CLIENT_ID and CLIENT_SECRET.
	if secret := d.clientSecrets[b]; secret != "" && slices.Contains(d.Supervised, d.Auth) {
		set("CLIENT_ID", clientID(b))
		set("CLIENT_SECRET", secret)
	}
	if d.LogsURL != nil {
		set("LOGS_URL", d.LogsURL.String())
		set("LOGS_KEY", d.LogsKey)
	}
	if b.Name == logsName {
		set("INGEST_KEYS", joinList(d.LogsKey, lookupEnv(d.Environ, "INGEST_KEYS")))
	}
	return env
}

// joinList joins two comma-separated lists, either of which may be empty.
func joinList(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "," + b
}

// clientID returns the OAuth client ID of a service that needs tokens of its own.
func clientID(b *Backend) string {
	switch b.Name {
	case "chat", "pay", "photos":
		// In older versions (release 0.2.0), these services had no OAuth client, so a user might
		// have signed up with a login such as dongne-pay. Auth refuses to start if a client's ID is
		// also a user's ID. Logins are always in lower case, so the capital letter avoids that
		// conflict.
		return "Dongne-" + b.Name
	}
	return "dongne-" + b.Name
}

// withClients adds the clients of the supervised services to a value of auth's CLIENTS, which is
// either a JSON array or a comma-separated list.
func (d *Development) withClients(text string) string {
	var array []json.RawMessage
	isArray := json.Unmarshal([]byte(text), &array) == nil
	for _, b := range d.Supervised {
		secret := d.clientSecrets[b]
		switch {
		case secret == "":
		case isArray:
			array = append(array, encode(map[string]string{
				"client_id": clientID(b), "client_secret": secret, "scope": b.info.scope,
			}))
		default:
			text = joinList(text, clientID(b)+":"+secret+":"+b.info.scope)
		}
	}
	if isArray {
		return string(encode(array))
	}
	return text
}

// lookupEnv returns the value of a variable in an environment, or "". The last entry wins.
func lookupEnv(environ []string, name string) string {
	for _, entry := range slices.Backward(environ) {
		if v, ok := strings.CutPrefix(entry, name+"="); ok {
			return v
		}
	}
	return ""
}
