package line

import "testing"

func TestLevel(t *testing.T) {
	for raw, want := range map[string]string{
		`{"level":"error"}`: "error", `{"level":"WARNING"}`: "warn", `{"severity":"ERROR","msg":"INFO"}`: "error", `{"levelname":"CRITICAL"}`: "fatal", `{"PRIORITY":"3"}`: "error",
		`{"error_severity":"LOG"}`: "info", `{"level":50}`: "error", `{"level":60}`: "fatal", `{"level":10}`: "trace", `{"level":400,"level_name":"ERROR"}`: "error",
		`{"level":6}`: "info", `{"@l":"Error"}`: "error", `{"s":"E","msg":"x"}`: "error", `{"Level":"Error"}`: "error", `{"log":{"level":"warn"}}`: "warn",
		// Numbers whose meaning depends on the other fields.
		`{"priority":1}`: "", `{"priority":3}`: "", `{"priority":10}`: "", `{"priority":"WARN"}`: "warn", `{"s":3}`: "",
		`{"PRIORITY":"2"}`: "fatal", `{"priority":11,"facility":1}`: "error", `{"severity":1,"facility":4}`: "fatal",
		`{"level":1}`: "", `{"level":0}`: "", `{"level":42}`: "", `{"level":404}`: "", `{"level":1,"short_message":"GELF"}`: "fatal",
		`{"reqId":"a","level":1,"remoteAddr":""}`: "info", `{"reqId":"a","level":4,"remoteAddr":""}`: "fatal",
		`{"level":40,"levelname":"ERROR"}`: "error", `{"level":35}`: "info", `{"level":55}`: "error",

		`{"level":"house","msg":"ERROR: roof"}`: "error", `{"level":null}`: "", `{"level":9000}`: "", `{}`: "",
		`{"msg":"\u001b[31mFATAL\u001b[0m bank gone"}`: "fatal", `{"msg":"2026-12-21 10:00:00 ERROR payment failed"}`: "error", `{"msg":"[Sun Dec 04 04:47:44 2005] [notice] done"}`: "info",
		`{"msg":"Error: connect ECONNREFUSED"}`: "error", `{"msg":"no error at all, log in"}`: "", `{"message":"panic: oh"}`: "fatal", `{"msg":"the 500 of them"}`: "",
	} {
		if got := LevelOf([]byte(raw)); got != want {
			t.Errorf("%s: %q, want %q", raw, got, want)
		}
	}
}
