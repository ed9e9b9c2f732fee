package line

import (
	"strings"
	"testing"
)

func TestLevel(t *testing.T) {
	for raw, want := range map[string]string{
		`{"level":"error"}`:                  "error",
		`{"level":"WARNING"}`:                "warn",
		`{"severity":"ERROR","msg":"INFO"}`:  "error",
		`{"levelname":"CRITICAL"}`:           "fatal",
		`{"PRIORITY":"3"}`:                   "error",
		`{"error_severity":"LOG"}`:           "info",
		`{"level":50}`:                       "error",
		`{"level":60}`:                       "fatal",
		`{"level":10}`:                       "trace",
		`{"level":400,"level_name":"ERROR"}`: "error",
		`{"level":6}`:                        "info",
		`{"@l":"Error"}`:                     "error",
		`{"s":"E","msg":"x"}`:                "error",
		`{"Level":"Error"}`:                  "error",
		`{"log":{"level":"warn"}}`:           "warn",
		// Numbers whose meaning depends on the other fields.
		`{"priority":1}`:                          "",
		`{"priority":3}`:                          "",
		`{"priority":10}`:                         "",
		`{"priority":"WARN"}`:                     "warn",
		`{"s":3}`:                                 "",
		`{"PRIORITY":"2"}`:                        "fatal",
		`{"priority":11,"facility":1}`:            "error",
		`{"severity":1,"facility":4}`:             "fatal",
		`{"level":1}`:                             "",
		`{"level":0}`:                             "",
		`{"level":42}`:                            "",
		`{"level":404}`:                           "",
		`{"level":1,"short_message":"GELF"}`:      "fatal",
		`{"reqId":"a","level":1,"remoteAddr":""}`: "info",
		`{"reqId":"a","level":4,"remoteAddr":""}`: "fatal",
		`{"level":40,"levelname":"ERROR"}`:        "error",
		`{"level":35}`:                            "info",
		`{"level":55}`:                            "error",

		`{"level":"house","msg":"ERROR: roof"}`: "error",
		`{"level":null}`:                        "",
		`{"level":9000}`:                        "",
		`{}`:                                    "",
		`{"msg":"\u001b[31mFATAL\u001b[0m bank gone"}`:         "fatal",
		`{"msg":"2026-12-21 10:00:00 ERROR payment failed"}`:   "error",
		`{"msg":"[Sun Dec 04 04:47:44 2005] [notice] done"}`:   "info",
		`{"msg":"Error: connect ECONNREFUSED"}`:                "error",
		`{"msg":"no error at all, log in"}`:                    "",
		`{"message":"panic: oh"}`:                              "fatal",
		`{"msg":"the 500 of them"}`:                            "",
		`{"msg":"request","body":"DEBUG"}`:                     "",
		`{"msg":"{\"msg\":\"ERROR x\"}","text.msg":"ERROR x"}`: "error",
	} {
		if got := LevelOf([]byte(raw)); got != want {
			t.Errorf("LevelOf(%s) = %q, want %q", raw, got, want)
		}
	}
}

func TestLevelInMessage(t *testing.T) {
	const date = " [28/Dec/2026:10:00:00 +0000] "
	// Each key is the wanted level for all texts under it. The key "" means no level.
	for want, texts := range map[string][]string{
		"": {
			"192.0.2.7 - -" + date + `"GET /orders?state=ERROR HTTP/1.1" 200 5`,
			"192.0.2.7 - -" + date + `"\x16" 400 5 "-" "ALERT-bot"`,
			"192.0.2.7 - DEBUG" + date + `"GET / HTTP/1.1" 401 5`,
			"::1 - DEBUG " + strings.Repeat("x", 300) + date + `"GET / HTTP/1.1" 401 5`,
			"2026-12-28 10:00:00 10.0.0.1 GET /a - 80 Mozilla+DEBUG 200",
			"Not Found: /a/[debug]", "fetched https://example.com/DEBUG",
			"DEBUG=false", "starting with DEBUG=false", "state=ERROR", "user 'DEBUG'",
			"Dec 28 10:00:00 web sshd[7]: Invalid user DEBUG from 192.0.2.7",
			`{"path":"DEBUG"}`, "searching for DEBUG", "kim searched for ERROR", "Invalid user ERROR",
		},
		"error": {
			"Dec 28 10:00:00 web shop[7]: ERROR declined", "Dec 28 10:00:00 web sshd[7]: error: kex",
			"E, [2026-12-28T10:00:00.1 #7] ERROR -- : declined", "10:00:00 - shop - ERROR - declined",
			"[2026-12-28 10:00:00] production.ERROR: declined", "[10:00:00] [main/ERROR]: declined",
			"[2026-12-28 10:00:00,1: ERROR/MainProcess] declined", "2026/12/28|ERROR|declined",
			"2026-12-28 09:00:32,123 app views ERROR failed", "09:00:46 KST [1] ana shop ERROR:  x",
			"PHP Fatal error: x", "shop: level=ERROR x", "DEBUG=false ERROR x",
			"fail: Shop.Till[0]", "\x1b[41mfail\x1b[0m: Shop.Till[0]", " TypeError: boom",
		},
		"info": {`INFO:     127.0.0.1:5 - "GET /DEBUG HTTP/1.1" 200`, "INFO:web:::1 - -" + date},
	} {
		for _, text := range texts {
			if got := LevelInMessage([]byte(text)); got != want {
				t.Errorf("LevelInMessage(%q) = %q, want %q", text, got, want)
			}
		}
	}
}
