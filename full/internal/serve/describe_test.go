package serve

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/token"

	"github.com/google/go-cmp/cmp"
)

// Only administrators can see the settings of a process. In open mode, any local client can.
func TestProcessRouteRequiresAdmin(t *testing.T) {
	f := newFakeVerifier(map[string]*token.Claims{
		"minji": newClaims("minji", "chat", "administrator"), "root": newClaims("root", AdminScope),
	})
	c := serveHandler(t, Service{Name: "chat", Verifier: f}, "LOGS_KEY", "hush", "LOG_LEVEL", "warn")
	c.As("root").Get(ProcessPath).Want(401)
	c.Bearer("nonsense").Get(ProcessPath).Want(401)
	c.Bearer("minji").Get(ProcessPath).Want(403)
	got := testhttp.Decode[Process](c.Bearer("root").Get(ProcessPath).Want(200))
	host, _ := os.Hostname()
	want := Process{Service: "chat", Host: host, PID: os.Getpid(), Version: got.Version,
		Commit: got.Commit, Go: runtime.Version(), Started: got.Started,
		Settings: []Setting{{Name: "LOG_LEVEL", Value: "warn"}, {Name: "LOGS_KEY", Secret: true}}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("process mismatch (-want +got):\n%s", diff)
	}
	if got.Version == "" || got.Commit == "" || got.Started.IsZero() {
		t.Errorf("the process is %+v, want it to have a version, commit and start time", got)
	}
	development := serveHandler(t, Service{})
	development.Get(ProcessPath).Want(200)
	development.Get(ProcessPath, "Host", "evil.example").Want(421)
}

// Describe hides variables that are declared or named as secrets, and the credentials in URLs.
func TestDescribeHidesSecrets(t *testing.T) {
	vars := []Var{
		{Name: "SEED", Secret: true},
		{Name: "PEER_SECRET"},
		{Name: "SESSION_TOKEN"},
		{Name: "STORE", Default: "file"},
		{Name: "PEERS"},
		{Name: "ENGINE"},
		{Name: "SHARDS", Default: "4"},
		{Name: "LONG"},
	}
	values := map[string]string{
		"SEED":          "hush",
		"PEER_SECRET":   "hush",
		"SESSION_TOKEN": "hush",
		"LOGS_KEY":      "hush",
		"SHARDS":        "4", // equal to the default, so it is not listed
		"PORT":          "8082",
		"STORE":         "etcd://user:hush,h@sh@10.0.0.1:2379,10.0.0.2:2379/pay",
		"PEERS":         "n2=http://a:hush@n2,n3=http://b:hush@n3",
		"AUTH_URL":      "http://auth:8081",
		"ENGINE":        "elasticsearch://u:hu/sh\nhush@es:9200/x",
		"LONG":          strings.Repeat("가", maxSettingBytes), // 3 bytes per character
	}
	getenv := Env(vars, func(name string) string { return values[name] })
	got := Describe("chat", time.Time{}, getenv).Settings
	want := []Setting{
		{Name: "PORT", Value: "8082"},
		{Name: "AUTH_URL", Value: "http://auth:8081"},
		{Name: "LOGS_KEY", Secret: true},
		{Name: "SEED", Secret: true},
		{Name: "PEER_SECRET", Secret: true},
		{Name: "SESSION_TOKEN", Secret: true},
		{Name: "STORE", Value: "etcd://…@10.0.0.1:2379,10.0.0.2:2379/pay"},
		{Name: "PEERS", Value: "n2=http://…@n3"},
		{Name: "ENGINE", Value: "elasticsearch://…@es:9200/x"},
		{Name: "LONG", Value: strings.Repeat("가", maxSettingBytes/3) + "…"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("settings mismatch (-want +got):\n%s", diff)
	}
}
