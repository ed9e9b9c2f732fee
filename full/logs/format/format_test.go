package format

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
)

var now = time.Date(2026, 12, 21, 12, 0, 0, 0, time.UTC).UnixNano()

// TestRead checks the time and the fields of lines in each format. A wanted result is the time of
// day ("-" if there is none), followed by name=value for each string field and name:value for each
// number.
func TestRead(t *testing.T) {
	for text, want := range map[string]string{
		`192.0.2.7 - ana [21/Dec/2026:11:00:09 +0000] "GET /a?b=1 HTTP/1.1" 502 17`:                                "11:00:09 client=192.0.2.7 user=ana method=GET path=/a?b=1 status:502 bytes:17",
		`::1 - - [21/Dec/2026:20:00:09 +0900] "GET / HTTP/1.1" 200 - "https://example.org/" "curl/8 (\"x\")" more`: `11:00:09 client=::1 method=GET path=/ status:200 referrer=https://example.org/ user_agent=curl/8 (\"x\")`,
		`192.0.2.7 - - [21/Dec/2026:11:00:09 +0000] "\x16\x03" 400 226`:                                            "11:00:09 client=192.0.2.7 status:400 bytes:226",
		`[Mon Dec 21 11:00:09 2026] [error] mod_jk child is ill`:                                                   "11:00:09 level=error",
		`[Mon Dec 21 11:00:09.123456 2026] [core:notice] [pid 7:tid 8] [client ::1:80] AH00094: x`:                 "11:00:09.123456 module=core level=info pid:7 client=::1:80",
		`2026/12/21 11:00:09 [crit] 12#13: *1 connect() failed, client: 192.0.2.7, server: x`:                      "11:00:09 level=fatal pid:12 client=192.0.2.7",
		`<165>1 2026-12-21T11:00:09.003Z host.example shop 12 ID47 [a@1 till="3" q="x \" y"] paid`:                 `11:00:09.003 level=info facility:20 host=host.example service=shop pid:12 message_id=ID47 till:3 q=x " y`,
		`<34>Dec 21 11:00:09 host su: failed for root`:                                                             "11:00:09 level=fatal facility:4 host=host service=su",
		`Dec 21 11:00:09 combo sshd(pam_unix)[19939]: authentication failure; uid=0`:                               "11:00:09 host=combo service=sshd pid:19939",
		`2026-12-21T20:00:09.123456+09:00 vm kernel: [ 1.2] up`:                                                    "11:00:09.123456 host=vm service=kernel",
		`E1221 11:00:09.000001    1 main.go:7] it broke`:                                                           "11:00:09.000001 level=error pid:1 source=main.go:7",
		`12-21 11:00:09.811  1702  2395 D WindowManager: x`:                                                        "11:00:09.811 pid:1702 thread:2395 level=debug service=WindowManager",
		`2026-12-21 11:00:09.500 UTC [77] ana@shop ERROR:  relation "x" does not exist`:                            "11:00:09.5 pid:77 user=ana database=shop level=error",
		`2026-12-21 11:00:09,978 INFO [main] org.apache.hadoop.App: Created`:                                       "11:00:09.978 level=info logger=org.apache.hadoop.App",
		`2026-12-21 11:00:09,747 - WARN  [Worker:188@774] - Interrupted`:                                           "11:00:09.747 level=warn",
		`11:00:09.123 [main] DEBUG com.example.Till - opened`:                                                      "11:00:09.123 thread=main level=debug logger=com.example.Till",
		`2026-12-21T11:00:09.123Z ERROR 12 --- [shop] [  main] c.e.Till   : it broke`:                              "11:00:09.123 level=error pid:12 logger=c.e.Till",
		`26/12/21 11:00:09 INFO spark.SecurityManager: x`:                                                          "11:00:09 level=info logger=spark.SecurityManager",
		`2026-12-21 11:00:09, Info                  CBS    Loaded`:                                                 "11:00:09 level=info",
		`2026-12-21 11:00:09,250 - shop.till - ERROR - it broke`:                                                   "11:00:09.25 logger=shop.till level=error",
		`ERROR:root:it broke`: "- level=error logger=root",
		`time="2026-12-21T11:00:09Z" level=warning msg="it \"broke\"" order=17 path=/a`: "11:00:09 level=warn order:17 path=/a",
		"\x1b[31m2026-12-21 11:00:09 \x1b[1mERROR\x1b[0m it broke\x1b[0m":               "11:00:09 level=error",
		`2026-12-21 11:00:09 the till is open`:                                          "11:00:09",
		`[2026-12-21 11:00:09] the till is open`:                                        "11:00:09",
		`261221 110009 148 INFO dfs.DataNode$Responder: x`:                              "11:00:09 thread:148 level=info logger=dfs.DataNode$Responder",
		`1797850809.250 17 192.0.2.7 TCP_MISS/200`:                                      "11:00:09.25",
		`KERNDTLB 1797850809 2026.12.21 R30 2026-12-21-03.00.09.581048 R30 RAS`:         "11:00:09",
		`ORDER 1797850809 is paid`:                                                      "-",
		"2026-12-21T11:00:09.123Z\terror\tcontroller\tcannot reconcile":                 "11:00:09.123 level=error",
		"1797850809.25\tdpanic\tit broke":                                               "11:00:09.25 level=fatal",
		`2026-12-21 11:00:09 config loaded`:                                             "11:00:09",
		`2026-12-21 11:00:09.500 UTC [77] STATEMENT:  SELECT 1`:                         "11:00:09.5 pid:77",
		`INFO - 2026-12-21 11:00:09 level first`:                                        "11:00:09 level=info",
		`03/04/26 11:00:09 INFO neither Spark nor unambiguous`:                          "-",
		`the till is open, a=1`:                                                         "-",
	} {
		fields, ns := new(Reader).Read([]byte(text), now)
		got := "-"
		if ns != 0 {
			got = strings.TrimPrefix(time.Unix(0, ns).UTC().Format("2006-01-02T15:04:05.999999999"), "2026-12-21T")
		}
		for _, f := range fields {
			separator := "="
			if f.Number {
				separator = ":"
			}
			got += fmt.Sprintf(" %s%s%s", f.Name, separator, f.Value)
		}
		if got != want {
			t.Errorf("Read(%s)\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestNew(t *testing.T) {
	r, err := New("log4j", "Asia/Seoul")
	testcheck.NoError(t, err)
	if _, ns := r.Read([]byte("2026-12-21 20:00:09 INFO x"), now); time.Unix(0, ns).UTC().Hour() != 11 {
		t.Errorf("Read of 20:00:09 in Seoul = %v, want 11:00:09 UTC", time.Unix(0, ns).UTC())
	}
	if fields, _ := r.Read([]byte("a=1 b=2"), now); fields != nil {
		t.Errorf("Read of a logfmt line with format log4j = %v, want no fields", fields)
	}
	// "nginx" is not a format name, and "Seoul" is not a zone name.
	for _, bad := range []struct{ format, zone string }{{format: "nginx"}, {zone: "Seoul"}} {
		if _, err := New(bad.format, bad.zone); err == nil {
			t.Errorf("New(%q, %q) succeeded, want an error", bad.format, bad.zone)
		}
	}
}
