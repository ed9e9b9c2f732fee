package gateway

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/serve/servetest"
)

// The error names every invalid setting and every port that is in use, before anything is opened or
// built.
func TestInvalidSettings(t *testing.T) {
	file := routesFile(t, `{"routes":{"auth":false}}`)
	noAuth := "ROUTES=" + file + " "
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer taken.Close()
	addr := taken.Addr().String()
	_, port, _ := net.SplitHostPort(addr)
	// Each value is a part of the expected error, or "<nil>" if the settings are valid.
	for environ, want := range map[string]string{
		"":                            "<nil>",
		noAuth:                        "<nil>",
		"ADMIN_ADDR=here":             `ADMIN_ADDR="here": want host:port`,
		"LOG_LEVEL=loud":              "LOG_LEVEL=",
		"DEBUG_ADDR=0.0.0.0:1":        "DEBUG_ADDR=",
		"GATEWAY_ID=a/b":              "GATEWAY_ID: ",
		"PEERS=there":                 "PEERS: ",
		"PEERS=g1=http://a.example":   "own GATEWAY_ID",
		"PEERS=g2=http://a.example":   "PEER_SECRET: ",
		"AUTH_URL=auth":               "AUTH_URL=",
		"ROUTES=none.json":            "ROUTES: ",
		"TLS_CERT=" + file:            "TLS_CERT and TLS_KEY: ",
		"TLS_KEY=" + file:             "TLS_CERT and TLS_KEY: ",
		"AUTH_PORT=99999":             "AUTH_PORT: ",
		"PORT=" + port:                "HOST and PORT: ",
		"ADMIN_ADDR=" + addr:          "ADMIN_ADDR: ",
		"DEBUG_ADDR=" + addr:          "DEBUG_ADDR: ",
		"DATA_DIR=" + file:            "DATA_DIR: ",
		"DATA_DIR=" + file + "/below": "DATA_DIR: ",

		"TLS_CERT=" + file + " TLS_KEY=" + file: "TLS_CERT and TLS_KEY: ",
		"COOKIE_DOMAIN=https://example.com":     `COOKIE_DOMAIN="https://example.com": want a lowercase domain`,
		"ADMIN_ADDR=here PEERS=there":           "\nADMIN_ADDR=",
	} {
		config, err := readTestConfig(t, Catalog{Backends: []*Backend{newTestBackend("auth", "")}},
			"DEMO=true "+environ)
		if err == nil {
			err = config.CheckResources()
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("with %q, the error is %v, want it to contain %q", environ, err, want)
		}
		if files, _ := os.ReadDir(config.dir); len(files) > 0 {
			t.Errorf("with %q, DATA_DIR contains %v after the check, want nothing", environ, files)
		}
	}
}

// One error names every setting that is missing without -demo, or that contradicts it.
func TestSettingsOfEachMode(t *testing.T) {
	const complete = "SEED=[] " + servetest.AuthKey
	noAuth := "ROUTES=" + routesFile(t, `{"routes":{"auth":false}}`)
	for environ, want := range map[string]string{
		"":                                      "AUTH_KEY SEED",
		"HOST=0.0.0.0":                          "AUTH_KEY ISSUER SEED",
		"AUTH_KEY=short SEED=[]":                "AUTH_KEY",
		"STORE=etcd://127.0.0.1:1":              "AUTH_KEY",
		"AUTH_URL=http://auth HOST=0.0.0.0":     "",
		noAuth:                                  "AUTH_URL",
		complete:                                "",
		complete + " METRICS_KEY=short":         "METRICS_KEY",
		complete + " HOST=:: ISSUER=https://a":  "",
		"DEMO=true":                             "",
		"DEMO=yes " + complete:                  "DEMO",
		"DEMO=true ISSUER=http://id.localhost":  "",
		"DEMO=true ISSUER=https://a.example":    "ISSUER",
		"DEMO=true TRUSTED_PROXIES=127.0.0.1":   "TRUSTED_PROXIES",
		"DEMO=true HOST=:: ADMIN_ADDR=[::]:807": "ADMIN_ADDR HOST",
	} {
		_, err := readTestConfig(t, Catalog{Backends: []*Backend{newTestBackend("auth", "")}}, environ)
		names := regexp.MustCompile(`(?m)^[A-Z_]+`).FindAllString(fmt.Sprint(err), -1)
		if got := strings.Join(names, " "); got != want {
			t.Errorf("with %q, the error is %v, want one about %q", environ, err, want)
		}
	}
}

func TestDataInUse(t *testing.T) {
	for _, c := range []struct {
		lock, environ string
		heldFor       time.Duration
		wantError     bool
	}{
		{lock: "chat/log/LOCK", heldFor: time.Hour, wantError: true},
		{lock: "chat/LOCK", heldFor: time.Hour, wantError: true},
		{lock: "gateway/log/LOCK", heldFor: time.Hour, wantError: true},
		{lock: "chat/log/LOCK", heldFor: time.Second},
		{lock: "chat/log/LOCK", heldFor: time.Hour, environ: "CHAT_URL=http://chat.test"},
		{lock: "chat/history/shard-0/LOCK", heldFor: time.Hour},
		{lock: "other/LOCK", heldFor: time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			catalog := Catalog{Backends: []*Backend{newTestBackend("chat", "")}}
			config, err := readTestConfig(t, catalog, "DEMO=true "+c.environ)
			check(t, err)
			path := filepath.Join(config.dir, c.lock)
			check(t, os.MkdirAll(filepath.Dir(path), 0o700))
			lock, err := disk.LockWithPID(path)
			check(t, err)
			defer lock.Close()
			release := time.AfterFunc(c.heldFor, func() { lock.Close() })
			defer release.Stop()
			if err := config.CheckResources(); errors.Is(err, disk.ErrLocked) != c.wantError {
				t.Errorf("CheckResources() = %v, want %+v", err, c)
			}
		})
	}
}

// readTestConfig calls ReadConfig with NAME=value pairs that are separated by spaces.
func readTestConfig(t *testing.T, catalog Catalog, environ string) (*Config, error) {
	env := stringMap{}
	for _, pair := range strings.Fields(environ) {
		name, value, _ := strings.Cut(pair, "=")
		env[name] = value
	}
	return ReadConfig(testEnv(t, catalog, env), catalog, nil)
}

func TestURLOfServiceWithHyphen(t *testing.T) {
	for _, variable := range []string{"USER_PROFILE_URL", "USER-PROFILE_URL"} {
		catalog := Catalog{Backends: []*Backend{newTestBackend("user-profile", "")}}
		config, err := readTestConfig(t, catalog, "DEMO=true "+variable+"=http://127.0.0.1:1")
		check(t, err)
		if findBackend(config.backends, "user-profile").supervised {
			t.Errorf("the gateway would start the service although %s is set", variable)
		}
	}
}

// An external auth is used to verify tokens even if it has no route, and the gateway never starts
// it.
func TestAuthSelection(t *testing.T) {
	noRoute := "ROUTES=" + routesFile(t, `{"routes":{"auth":false}}`)
	// In each case, service is the only service in the catalog. want shows whether the gateway has
	// an auth, the numbers of routes and of services to start, and optionally the issuer URL.
	for _, c := range []struct{ service, environ, want string }{
		{"auth", "PORT=8080", "auth true, 1 routes, 1 to start, http://127.0.0.1:8080/auth"},
		{"auth", "PORT=0", "auth true, 1 routes, 1 to start, http://127.0.0.1/auth"},
		{"auth", noRoute, "auth false, 0 routes, 0 to start"},
		{"auth", noRoute + " AUTH_URL=http://a", "auth true, 0 routes, 0 to start"},
		{"auth", "AUTH_URL=https://a AUDIENCE=shop", "auth false, 0 routes, 0 to start"},
		{"chat", "AUTH_URL=http://a", "auth true, 1 routes, 1 to start"},
		{"chat", "", "auth false, 1 routes, 1 to start"},
	} {
		catalog := Catalog{Backends: []*Backend{newTestBackend(c.service, "")}}
		config, err := readTestConfig(t, catalog, "DEMO=true "+c.environ)
		check(t, err)
		d := NewDevelopment(config, nil, nil)
		got := fmt.Sprintf("auth %v, %d routes, %d to start, %s",
			d.Auth != nil, len(config.routes), len(d.Supervised), d.Issuer)
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s with %q: %s, want %s", c.service, c.environ, got, c.want)
		}
	}
}
