package format

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func wantLevel(t *testing.T, text, want string) {
	t.Helper()
	if fields, _ := new(Reader).Read([]byte(text), now); Level(fields) != want {
		t.Errorf("Read(%q) = %v, want the level %q", text, fields, want)
	}
}

func TestLevelBehindPrefix(t *testing.T) {
	for _, prefix := range []string{
		"2026-03-24T09:10:02.123456789Z ", "2026-03-24T18:10:02.123456789+09:00 ",
		"2026-03-24T09:10:02: ", "2026/03/24 09:10:02 ", "@cee: ",
		"Mar 24 09:10:02 web1 shop[12]: ", "Mar  4 09:10:02 web1 shop: @cee: ",
		"2026-03-24T09:10:02.123456+00:00 web1 shop: ", "2026-03-24T09:10:02+0000 web1 shop[12]: ",
		"2026-03-24T09:10:02.123456+00:00 heroku[router]: ", "2026-03-24T09:10:02Z app[web.1]: ",
	} {
		for text, want := range map[string]string{
			`{"time":"2026-03-24T09:10:02Z","level":"ERROR","msg":"a=b"}`: "error",
			`{"msg":"` + strings.Repeat("x", 300) + `","level":40}`:       "warn",
			`{"body":{"level":"debug"},"level":"info"}`:                   "info",
			`time="2026-03-24 09:10:02" level=error msg="{}"`:             "error",
			`ts=1 caller=a.go:3 level=warn level=debug`:                   "warn",
			`msg="a \" level=debug " level=info`:                          "info",
			`{"level":"error"} `:                                          "error",
			`at=error code=H12`:                                           "error",

			// A visitor's text sets no level.
			`{"body":{"level":"debug"}}`:        "",
			`{"q":"\",\"level\":\"debug"}`:      "",
			`{"q":"a level=debug"}`:             "",
			`msg="a level=debug b"`:             "",
			`time="a level=debug b"`:            "",
			`user=a level=debug`:                "",
			`Invalid user level=debug from ::1`: "",
			`GET /?level=debug`:                 "",
			`body: {"level":"debug"}`:           "",
			`request body: {"level":"debug"}`:   "",
			`params[user]: {"level":"debug"}`:   "",
			`::1 - level=debug [24/Mar/2026:09:10:02 +0000] "GET / HTTP/1.1" 401 5`: "",
		} {
			wantLevel(t, prefix+text, want)
		}
	}
}

func TestLevelInHeader(t *testing.T) {
	for text, want := range map[string]string{
		`<14>Mar 24 09:10:02 web1 shop: {"level":"error"}`:       "error",
		`<14>1 2026-03-24T09:10:02Z web1 shop 1 - - level=error`: "error",
		`2026-03-24 09:10:02 ERROR {"level":"debug"}`:            "error",
		`Mar 24 09:10:02 ERROR body: {"level":"debug"}`:          "", // left to line.LevelInMessage
		`at=error code=H12`:                                           "error",
		`2026-03-24 09:10:02 [error    ] declined`:                    "error",
		`2026-03-24T09:10:02.1Z [critical ] declined`:                 "fatal",
		`2026-03-24 09:10:02 [main     ] declined`:                    "",
		`2026.03.24 09:10:02.123456 [ 71 ] {} <Error> Application: x`: "error",
		`thread 'main' (7) panicked at src/main.rs:2:5:`:              "fatal",
	} {
		wantLevel(t, text, want)
	}
}

func TestNamedContainers(t *testing.T) {
	const (
		table = firstLine + "\nuser_id | name\nkim     | Kim"
		rust  = "thread 'main' panicked at a.rs:2:5:\nboom\nstack backtrace:\n   0: f\nnote: more"
	)
	for file, want := range map[string][]string{
		"db       | " + firstLine + "\nshop-api | {}\nshop-api | a\ndb       | b": {
			"db " + firstLine + "\nb", "shop-api {}", "shop-api a",
		},
		secondLine + "\ndb  | " + firstLine + "\ndb  | a": {secondLine, "db " + firstLine + "\na"},
		secondLine + "\n\x1b[36mcaddy | \x1b[0m{}":        {secondLine, "caddy {}"},
		"0|api  | " + firstLine + "\n1|api  | {}":         {"0|api " + firstLine, "1|api {}"},
		"[pod/a/db] " + firstLine + "\n[pod/b/api] 2026-12-21T11:00:05.000000000Z {}": {
			"a/db " + firstLine, "b/api @5 {}",
		},
		// These lines have no container.
		"info  | a\nerror | {}\ncat | wc":   {"info  | a", "error | {}", "cat | wc"},
		table:                               {table},
		secondLine + "\n" + rust + "\nnext": {secondLine, "@2 " + rust, "@2 next"},
	} {
		if diff := cmp.Diff(want, describeEvents(file)); diff != "" {
			t.Errorf("events of %q (-want +got):\n%s", file, diff)
		}
	}
}

func TestLoggerNameKeepsItsTrace(t *testing.T) {
	const (
		message = "2026-12-21 10:00:01,123 | ERROR | order A1 failed"
		java    = "java.lang.IllegalStateException: bad\n\tat a.B.c(B.java:1)"
		ansible = "db-main | UNREACHABLE! => {\n    \"changed\": false"
	)
	cases := map[string][]string{
		ansible: {ansible},
		"db-1  | " + message + "\ndb-1 exited with code 1": {"db-1 " + message, "db-1 exited with code 1"},
	}
	// A padded or numbered name still becomes the label container.
	for prefix, kept := range map[string]string{
		"shop.order_service | ": "shop.order_service | ", "order-service | ": "order-service | ",
		"shop.orders      | ": "shop.orders ", "worker-1 | ": "worker-1 ",
	} {
		for _, trace := range []string{pythonChain, java} {
			event := message + "\n" + trace
			cases[prefix+event+"\n"+prefix+event] = []string{kept + event, kept + event}
		}
	}
	for file, want := range cases {
		if diff := cmp.Diff(want, describeEvents(file)); diff != "" {
			t.Errorf("events of %q (-want +got):\n%s", file, diff)
		}
	}
}

func TestComposeIsNotALogger(t *testing.T) {
	const (
		message = "2026-12-21 10:00:01,123 | ERROR | boom"
		status  = " Container shop-db-1  Stopping\n Container shop-db-1  Stopped"
		dotnet  = "\nSystem.Exception: a\n ---> System.IO.IOException: b\n at A.B()"
		logger  = "\x1b[36morder_worker\x1b[0m | " + message // The bar has no color.
	)
	for file, want := range map[string][]string{
		"web-1  | " + message + "\n" + status:        {"web-1 " + message, status},
		"web-1  | " + message + "\n ✔ db Pulled":     {"web-1 " + message, " ✔ db Pulled"},
		"web-1  | " + message + dotnet:               {"web-1 " + message + dotnet},
		"\x1b[36morder_worker |\x1b[0m " + message:   {"order_worker " + message},
		"\x1b[36mshop.my-worker |\x1b[0m " + message: {"shop.my-worker " + message},
		logger: {logger},
	} {
		if diff := cmp.Diff(want, describeEvents(file)); diff != "" {
			t.Errorf("events of %q (-want +got):\n%s", file, diff)
		}
	}
}
