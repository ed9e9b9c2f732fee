package serve

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestEnv(t *testing.T) {
	vars := append(Common("chat", 8082), Var{Name: "NODE_ID", Default: "n1", Help: "name of this node"})
	values := map[string]string{"HOST": "::1", "LOG_LEVEL": ""}
	getenv := Env(vars, func(name string) string { return values[name] })
	for name, want := range map[string]string{
		"HOST": "::1", "LOG_LEVEL": "info", "PORT": "8082", "DATA_DIR": "data/chat", "NODE_ID": "n1",
		"AUTH_URL": "",
	} {
		if got := getenv(name); got != want {
			t.Errorf("getenv(%s) = %q, want %q", name, got, want)
		}
	}
}

func mustPanic(t *testing.T, want string, f func()) {
	t.Helper()
	defer func() {
		if p := fmt.Sprint(recover()); !strings.Contains(p, want) {
			t.Errorf("panic = %q, want one with %q", p, want)
		}
	}()
	f()
}

func TestEnvPanicsAtUndeclaredName(t *testing.T) {
	mustPanic(t, "PEERS is not declared", func() { Env(nil, func(string) string { return "x" })("PEERS") })
}

// A service may redeclare a variable from a shared list.
func TestLastDeclarationOfVariableWins(t *testing.T) {
	vars := []Var{
		{Name: "AWS_REGION", Default: "a", Secret: true},
		{Name: "AWS_REGION", Default: "b"},
	}
	getenv := Env(vars, func(string) string { return "" })
	if got := getenv("AWS_REGION"); got != "b" {
		t.Errorf("getenv(AWS_REGION) = %q, want the last default, b", got)
	}
}

func TestHelpListsEveryVariable(t *testing.T) {
	vars := append(Common("chat", 8082), Var{Name: "NODE_ID", Default: "n1", Help: "name of this node"})
	var out bytes.Buffer
	if code := (Program{About: "chat: rooms", Vars: vars}).execute([]string{"-h"}, &out, io.Discard); code != 0 {
		t.Errorf("exit code of -h = %d, want 0", code)
	}
	for _, v := range withCommon(vars) {
		help := out.String()
		hasNameAndDefault := strings.Contains(help, v.Name) && strings.Contains(help, v.Default)
		if !hasNameAndDefault || v.Help == "" || !strings.Contains(help, v.Help) {
			t.Errorf("-h does not show %+v:\n%s", v, out.String())
		}
	}
	if !strings.HasPrefix(out.String(), "chat: rooms\n") {
		t.Errorf("-h does not start with Program.About:\n%s", out.String())
	}
}

func TestProgramArguments(t *testing.T) {
	// This command has the name "seven" and exits with code 7.
	seven := func(args []string) (int, bool) { return 7, args[0] == "seven" }
	for _, tt := range []struct {
		args        string
		acceptsArgs bool
		code        int
		stderr      string
	}{
		{args: "seven -h", code: 7},
		{args: "--port=1", code: 2, stderr: `"--port=1"`},
		{args: "chat -h", code: 2, stderr: `"chat"`},
		{args: "chat -h", acceptsArgs: true, code: 0},
		{args: "chat -x", acceptsArgs: true, code: 2, stderr: `"-x"`},
	} {
		var stderr strings.Builder
		p := Program{Commands: []Command{seven}, AcceptsArgs: tt.acceptsArgs}
		code := p.execute(strings.Fields(tt.args), io.Discard, &stderr)
		if code != tt.code || !strings.Contains(stderr.String(), tt.stderr) {
			t.Errorf("execute(%q) with AcceptsArgs=%v = %d, stderr %q; want %d, %q",
				tt.args, tt.acceptsArgs, code, &stderr, tt.code, tt.stderr)
		}
	}
}

func TestSettingsReportEveryVariableOnce(t *testing.T) {
	values := map[string]string{
		"N": "x", "B": "x", "C": "x", "KEY": "hush", "OK": "true", "LOG_LEVEL": "x", "PORT": "x",
	}
	vars := []Var{{Name: "N"}, {Name: "B"}, {Name: "C"}, {Name: "KEY"}, {Name: "OK"}}
	s := NewSettings(Env(vars, func(name string) string { return values[name] }))
	s.Int("N", 1, 2)
	s.Bool("B")
	s.OneOf("C", "a", "b", "c")
	Parse(s, "KEY", func(string) (int, error) { return 0, io.EOF })
	s.Logger(io.Discard)
	if !s.Bool("OK") || !Parse(s, "OK", strconv.ParseBool) {
		t.Error("OK=true was read as false")
	}
	want := `N="x": want an integer from 1 to 2
B="x": want true or false
C="x": want a, b or c
KEY: EOF
LOG_LEVEL="x": want debug, info, warn or error
PORT="x": want an integer from 0 to 65535
AUTH_URL: not set, so callers cannot be verified; ` +
		"set it to the URL of auth, or add -demo to trust the X-User header on this machine"
	if err := s.Err(); !errors.Is(err, io.EOF) || err.Error() != want {
		t.Errorf("Err() = %v\nwant %s", err, want)
	}
}

func TestIntDurationAndURLValidateValues(t *testing.T) {
	allSetTo := func(value string) *Settings { return NewSettings(func(string) string { return value }) }
	for _, value := range []string{"", "x", "1.5", "0", "11", "99999999999999999999"} {
		env := allSetTo(value)
		env.Int("N", 1, 10)
		env.Duration("D", time.Second, time.Minute)
		wantError(t, env.readErr(), `N="`+value+`"`)
		wantError(t, env.readErr(), `D="`+value+`"`)
	}
	if n := allSetTo("10").Int("N", 1, 10); n != 10 {
		t.Errorf("Int(10) = %d, want 10", n)
	}
	if d := allSetTo("1.5s").Duration("D", time.Second, time.Minute); d != 1500*time.Millisecond {
		t.Errorf("Duration(1.5s) = %v, want 1.5s", d)
	}
	env := allSetTo("")
	if u := env.URL("U"); u != nil || env.readErr() != nil {
		t.Errorf("URL() = %v, %v; want nil, nil", u, env.readErr())
	}
	if u := allSetTo("http://h:80/x/").URL("U"); fmt.Sprint(u) != "http://h:80/x" {
		t.Errorf("URL() = %v, want the URL without its trailing slash", u)
	}
	for _, value := range []string{
		"h:80", "ftp://h", "http://", "http://h:0", "http://h:99999", "http://h?a=b", "http://h#f",
		"http://%zz", "http://u:secret@h?x=1",
	} {
		env := allSetTo(value)
		u := env.URL("U")
		err := env.readErr()
		if err == nil || !strings.Contains(err.Error(), "U") || strings.Contains(err.Error(), "secret") {
			t.Errorf("URL(%q) = %v, %v; want an error that names U and hides the password", value, u, err)
		}
	}
}

func TestBadVariableStopsTheStart(t *testing.T) {
	for _, tt := range []struct{ name, value, want string }{
		{"PORT", "http", "an integer"},
		{"PORT", "65536", "65535"},
		{"HOST", "0.0.0.0", "loopback"},
		{"HOST", "example.com", "loopback"},
		{"AUTH_URL", "localhost:8081", "http"},
		{"AUDIENCE", "shop", "AUTH_URL"},
		{"TRUSTED_PROXIES", "10.0.0.1,proxy", "not an IP address or a prefix"},
		{"LOGS_URL", "localhost:8086", "http"},
		{"LOG_LEVEL", "loud", "debug, info"},
		{"DEBUG_ADDR", "0.0.0.0:6060", "loopback"},
		{"DEBUG_ADDR", "6060", "host:port"},
		{"OTEL_EXPORTER_OTLP_ENDPOINT", "localhost:4318", "http"},
	} {
		err := Run(t.Context(), env(tt.name, tt.value), io.Discard, Service{})
		wantError(t, err, tt.name+`="`+tt.value+`"`, tt.want)
	}
}

func TestBadServiceStopsTheStart(t *testing.T) {
	// Each key is a part of the expected error.
	for want, service := range map[string]Service{
		"GET rooms":      {Routes: routes{"GET rooms": okHandler}},
		"GET /a/{x}/b":   {Routes: routes{"GET /a/{x}/b": okHandler, "GET /a/b/{y}": okHandler}},
		"conflicts":      {Routes: routes{"GET /health": okHandler}},
		"no handler":     {Routes: routes{"GET /a": nil}},
		"GET /no-stream": {Streams: []string{"GET /no-stream"}},
		"GET /no-strict": {RevocationCheckedRoutes: []string{"GET /no-strict"}},
	} {
		_, err := New(t.Context(), env(), io.Discard, service)
		wantError(t, err, want)
	}
}

func TestVersionFlag(t *testing.T) {
	var out strings.Builder
	code := Program{About: "chat: rooms"}.execute([]string{"-version"}, &out, io.Discard)
	process := Describe("chat", time.Time{}, func(string) string { return "" })
	want := "chat " + process.Version + ", commit " + process.Commit
	if code != 0 || !strings.HasPrefix(out.String(), want) {
		t.Errorf("-version exited with code %d and printed %q, want 0 and %q", code, &out, want)
	}
}

func TestServiceVariable(t *testing.T) {
	for _, tt := range []struct{ current, old, want string }{
		{want: "A_B_URL"},
		{old: "set", want: "A-B_URL"},
		{current: "set", old: "set", want: "A_B_URL"},
	} {
		env := map[string]string{"A_B_URL": tt.current, "A-B_URL": tt.old}
		getenv := func(name string) string { return env[name] }
		if got := ServiceVariable(getenv, "a-b", "URL"); got != tt.want {
			t.Errorf("with %v the variable is %s, want %s", env, got, tt.want)
		}
	}
}

func TestVariablePrefix(t *testing.T) {
	if got := VariablePrefix("user-profile2"); got != "USER_PROFILE2_" {
		t.Errorf("VariablePrefix(user-profile2) = %s, want USER_PROFILE2_", got)
	}
}
