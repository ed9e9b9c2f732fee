package ship

import "testing"

// TestTextLinesAreParsedOnEveryRoute checks that fields are parsed from the output of programs and
// from container log files.
func TestTextLinesAreParsedOnEveryRoute(t *testing.T) {
	c, m := newTestService(t)
	for _, test := range []struct {
		name, path, body string
		want             []string
	}{
		{
			"a stack trace",
			"/ingest",
			"2026-12-21 11:00:09 ERROR it broke\r\n\tat a.B(C.java:1)\r\nCaused by: x\r\n  ... 2 more\r\n2026-12-21 11:00:10 INFO on\r\n",
			[]string{
				`{"msg":"2026-12-21 11:00:09 ERROR it broke\n\tat a.B(C.java:1)\nCaused by: x\n  ... 2 more","time":"2026-12-21T11:00:09Z","level":"error"}`,
				`{"msg":"2026-12-21 11:00:10 INFO on","time":"2026-12-21T11:00:10Z","level":"info"}`,
			},
		},
		{
			"a Python traceback",
			"/ingest",
			"ERROR:root:it broke\nTraceback (most recent call last):\n  File \"x.py\", line 1\nValueError: x\nnext\n {\"a\":1}\n",
			[]string{
				`{"msg":"ERROR:root:it broke\nTraceback (most recent call last):\n  File \"x.py\", line 1\nValueError: x","level":"error","logger":"root"}`,
				`{"msg":"next"}`,
				`{"a":1}`,
			},
		},
		{
			"text with a bracket and a quote",
			"/ingest",
			"[main] it said \"no\n{\"msg\":\"good\"}\n",
			[]string{`{"msg":"[main] it said \"no"}`, `{"msg":"good"}`},
		},
		{
			"CRI",
			"/ingest",
			"2026-12-21T11:00:09.5Z stderr F it broke\n2026-12-21T11:00:09.6Z stdout F {\"level\":\"info\"}\n",
			[]string{
				`{"msg":"it broke","time":"2026-12-21T11:00:09.5Z","stream":"stderr"}`,
				`{"time":"2026-12-21T11:00:09.6Z","level":"info","stream":"stdout"}`,
			},
		},
		{
			"Docker",
			"/ingest",
			`{"log":"{\"level\":50}\n","stream":"stdout","time":"2026-12-21T11:00:09.5Z"}` + "\n" +
				`{"log":"x","other":1}`,
			[]string{
				`{"time":"2026-12-21T11:00:09.5Z","level":50,"stream":"stdout"}`,
				`{"log":"x","other":1}`,
			},
		},
		{
			"a zone",
			"/ingest?time_zone=Asia/Seoul",
			"2026-12-21 20:00:09 paid\n{\"time\":\"2026-12-21 20:00:10,5\",\"n\":1}\n{\"time\":\"2026-12-21T11:00:10Z\"}",
			[]string{
				`{"msg":"2026-12-21 20:00:09 paid","time":"2026-12-21T11:00:09Z"}`,
				`{"@timestamp":"2026-12-21T11:00:10.5Z","time":"2026-12-21 20:00:10,5","n":1}`,
				`{"time":"2026-12-21T11:00:10Z"}`,
			},
		},
		{"a format", "/ingest?format=text", "a=1 b=2", []string{`{"msg":"a=1 b=2"}`}},
		{
			"Loki",
			"/loki/api/v1/push",
			`{"streams":[{"stream":{"level":"info"},"values":[["1797850809000000000","ERROR:root:it broke"]]}]}`,
			[]string{
				`{"msg":"ERROR:root:it broke","time":"2026-12-21T11:00:09Z", "labels.level":"info","level":"error","logger":"root"}`,
			},
		},
		{
			"Elasticsearch",
			"/app/_bulk",
			`{"index":{}}
{"@timestamp":"2026-12-21T11:00:10Z","message":"2026-12-21 11:00:09 ERROR it broke","host":{"name":"vm"}}
{"index":{}}
{"host":"vm","msg":"Dec 21 11:00:09 till sshd[7]: it broke"}
{"index":{}}
{"error":{"message":"ERROR:root:it broke"},"message":"the till is open"}
`,
			[]string{
				`{"@timestamp":"2026-12-21T11:00:10Z","message":"2026-12-21 11:00:09 ERROR it broke","host":{"name":"vm"},"_index":"app","level":"error"}`,
				`{"time":"2026-12-21T11:00:09Z","host":"vm","msg":"Dec 21 11:00:09 till sshd[7]: it broke","_index":"app","text.host":"till","service":"sshd","pid":7}`,
				`{"error":{"message":"ERROR:root:it broke"},"message":"the till is open","_index":"app"}`,
			},
		},
		{
			"Elasticsearch, in CP949",
			"/app/_bulk",
			"{\"index\":{}}\n{\"msg\":\"host=\xb0\xe1\xc1\xa6 order=17\"}\n",
			[]string{`{"msg":"host=결제 order=17","_index":"app","host":"결제","order":17}`},
		},
		{
			"Loki, in CP949",
			"/loki/api/v1/push",
			"{\"streams\":[{\"stream\":{\"a\":\"b\"},\"values\":[[\"1797850809000000000\",\"\xb0\xe1\xc1\xa6\"]]}]}",
			[]string{`{"msg":"결제","time":"2026-12-21T11:00:09Z","a":"b"}`},
		},
		{
			"OpenTelemetry",
			"/v1/logs",
			`{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"timeUnixNano":"1797850809000000000","body":{"stringValue":"ERROR:root:it broke"}}]}]}]}`,
			[]string{
				`{"msg":"ERROR:root:it broke","time":"2026-12-21T11:00:09Z","level":"error","logger":"root"}`,
			},
		},
	} {
		// The cases that are not in CP949 are ASCII.
		reply := c.Post(test.path, test.body, "Content-Type", "application/json; charset=cp949")
		if reply.Status >= 300 {
			t.Errorf("%s: POST = %v, want success", test.name, reply)
		}
		m.wantLines(t, test.want...)
	}
	for _, body := range []string{"a,b", "1,2\n3,4\n"} {
		c.Post("/ingest?format=csv", body).Want(400).WantText("no CSV header found")
	}
	c.Post("/ingest?format=odd", "x").Want(400).WantText("want one of auto, text, csv, access")
}
