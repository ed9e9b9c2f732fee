package line

import (
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
)

var december = Clock{Now: time.Date(2026, 12, 21, 12, 0, 0, 0, time.UTC).UnixNano()}

// describeFound formats the result of Find. It returns the time, without the year if that is 2026.
// If Find returns no usable time, the result is "ambiguous" or "none".
func describeFound(clock Clock, text string) string {
	found, ok := clock.Find([]byte(text))
	switch {
	case !ok:
		return "none"
	case found.Ambiguous:
		return "ambiguous"
	}
	return strings.TrimPrefix(time.Unix(0, found.Time).UTC().Format("2006-01-02 15:04:05.999999999"), "2026-")
}

func TestFind(t *testing.T) {
	// Each key is the wanted result of describeFound for all texts under it.
	for want, texts := range map[string][]string{
		"03-04 09:00:01": {
			"ERROR 2026-03-04 09:00:01 level first",
			"[GIN] 2026/03/04 - 09:00:01 | 500 | 1.2ms",
			"[04/Mar/2026 09:00:01] \"GET / HTTP/1.1\" 200 5",
			"[pid: 12|app: 0|req: 1/1] 192.0.2.1 () {34 vars in 600 bytes} [Wed Mar  4 09:00:01 2026] GET /",
			"api.log.1.2026-03-05_13:55:31 2026-03-04 09:00:01 25746 INFO after a file name",
			"# Time: 2026-03-04T09:00:01Z",
			"[I 2026-03-04 09:00:01 ServerApp] started",
			`level=info ts=2026-03-04T09:00:01Z msg=x`,
			"2026-03-04\u00a009:00:01 x",
			"20260304090001 x", "20260304_090001 x", "20260304 09:00:01 x", "20260304T180001+0900 x",
			"2026-03-04_09-00-01 x", "2026.03.04 09.00.01 x", "2026-3-4 9:00:01 x", "2026-03-04\t09:00:01\tx",
			"2026 Mar  4 09:00:01 x", "2026-Mar-04 09:00:01 x", "04-MAR-26 09:00:01 x", "04Mar2026 09:00:01 x",
			"March 4th, 2026 at 9:00:01 AM x", "Wednesday, 04-Mar-26 09:00:01 GMT", "4 Mar 09:00:01 x",
			"Wed Mar 04 2026 18:00:01 GMT+0900 (Korean Standard Time)", "Wed Mar  4 06:00:01 PM KST 2026",
			"2026년 3월 4일 오전 9:00:01 x", "2026. 3. 4. 오전 9:00:01 x", "2026年3月4日 9:00:01 x",
			"Mar  4 09:00:01 PM: suspend entry", "Mar  4 09:00:01 8080 is open", "2026-03-04 09:00:01 Amazon",
			"2026-03-04 09:00:01 -1 items", "2026-03-04 09:00:01 Zone a",
			"2026-03-04 09:00:01 pm2 started", "Mar  4 09:00:01 pm-01 x", "2026-03-04 09:00:01 pm.Worker x",
			"shop | 2026-03-04 09:00:01 x", "shop: 2026-03-04 09:00:01 x", "shop [7] 2026-03-04 09:00:01 x",
			"shop INFO 2026-03-04 09:00:01 x", "AUDIT 2026-03-04 09:00:01 x", "shop - 2026-03-04 09:00:01 x",
			"[main 2026-03-04T09:00:01Z] x", "[20260304090001] x",
		},
		"03-04 09:00:01.12": {
			"E, [2026-03-04T09:00:01.120000 #12] ERROR -- : broken",
			"1:M 04 Mar 2026 09:00:01.120 # WARNING little memory",
			"20260304-9:0:1:120|Step|x", "20260304090001120 x", "2026-03-04-09.00.01.120 x",
		},
		"03-24 21:00:01": {
			"24/03/2026 21:00:01 x", "3/24/2026 9:00:01 PM x", "24.03.2026, 21:00:01 x", "[03.24 21:00:01] x",
		},
		"04-04 09:00:01": {"04/04/2026 09:00:01 x"},
		"ambiguous": {
			"03/04/2026 09:00:01 x", "04.03.2026 09:00:01 x", "[03.04 09:00:01] x", "24/03/26 09:00:01 x",
			"260304  9:00:01 x",
		},
		"none": {
			"", "took 00:00:01.123", "09:00:01 x", "2026-03-04 x", "1.25 10:00:00 x", "v2026.03.04 09:00:01",
			"2026.3.4 10.20.30.40 x", "10.20.30.40 12:00:00", "10.12.2026.7 10:00:00", "00:11:22:33:44:55",
			"order-20260304090001 paid", "20260304090001ab x", "12345678901234 x", "20261304090001 x",
			"134681 node-246 1077804742 x", "Marketing 4 09:00:01", "2026-02-30 09:00:01", "2026-03-04 25:00:01",
			"13/13/2026 09:00:01", "the token expires 2026-03-04 09:00:01", "expires=2026-03-04T09:00:01Z",
			"ERROR expired 2026-03-04 09:00:01", "a.b.TimeoutException: since 2026-03-04 09:00:01",
			"Deleted 2026-03-04 09:00:01", "[INFO] Processing 2026-03-04 09:00:01 to 2026-03-05 09:00:01",
			"Restored backup-7 (2026-03-04 09:00:01)", "< Expires: Thu, 01 Jan 1970 00:00:00 GMT",
			"ValueError: 2026-03-04 09:00:01 is not in the index", "2026-03-04_09-00-01.tar.gz",
			"== 20260304090001 CreateUsers: migrating", "20260304090001_create_users.rb", "20260304090001.csv",
			"1 2 3 4 5 2026-03-04 09:00:01", "[" + strings.Repeat("x", maxPrefixBytes) + "] 2026-03-04 09:00:01",
		},
	} {
		for _, text := range texts {
			if got := describeFound(december, text); got != want {
				t.Errorf("Find(%q) = %s, want %s", text, got, want)
			}
		}
	}
}

// TestReadISO checks that readISO agrees with the general readDateAndTime. Its inputs are a valid
// timestamp with one byte replaced.
func TestReadISO(t *testing.T) {
	const valid = "2026-03-04 09:00:01.5"
	for i := range len(valid) {
		for _, c := range []byte("09T :-.,x") {
			text := []byte(valid)
			text[i] = c
			fast := dateScanner{timeScanner: timeScanner{text: text}}
			general := fast
			if !fast.readISO() {
				continue
			}
			if !general.readDateAndTime() || fast.timeParts != general.timeParts || fast.pos != general.pos {
				t.Errorf("readISO(%s) = %+v, want %+v", text, fast, general)
			}
		}
	}
}

func TestLayout(t *testing.T) {
	for _, test := range []struct{ layout, text, want string }{
		{"%d/%m/%Y %H:%M:%S", "03/04/2026 09:00:01 x", "04-03 09:00:01"},
		{"%m/%d/%Y %T", "03/04/2026 09:00:01 x", "03-04 09:00:01"},
		{"%m/%d/%Y %T", "3/4/2026 9:00:01.5 PM +0900 x", "03-04 12:00:01.5"},
		{"%m/%d/%Y %T", "2026-03-04 09:00:01 another layout", "03-04 09:00:01"},
		{"%D %-I:%M %p", "03/04/99 12:30 AM", "1999-03-04 00:30:00"},
		{"at %F %T %:z", `Started GET "/" for ::1 at 2026-03-04 09:00:01 +01:00`, "03-04 08:00:01"},
		{"%m.%d %T", "[03.04 09:00:01] x", "03-04 09:00:01"},
		{"%y%m%d %k:%M:%S.%3N", "260304  9:00:01.250 x", "03-04 09:00:01.25"},
		{"%Y-%j 100%% %R", "2026-063 100% 09:00", "03-04 09:00:00"},
		{"%Y-%j %R", "2026-366 09:00", "none"},
		{"%s", "134681 node-246 1772614801.5 x", "03-04 09:00:01.5"},
		{"%T", "13:00:01 x", "12-20 13:00:01"},
		{"%d.%m.%Y", "104.03.2026 04.03.20261", "none"},
	} {
		layout, err := ParseLayout(test.layout)
		testcheck.NoError(t, err)
		clock := Clock{Now: december.Now, Layout: layout}
		if got := describeFound(clock, test.text); got != test.want {
			t.Errorf("Find() with the layout %q in %q = %s, want %s", test.layout, test.text, got, test.want)
		}
	}
	for layout, want := range map[string]string{
		"2006-01-02 15:04:05":    "use strftime notation",
		"dd/MM/yyyy":             "use strftime notation",
		"%Y-%m-%d %H:%m:%S":      "has the month twice",
		"%Y-%M-%d":               "lacks the month",
		"%Y-%m":                  "lacks the day",
		"%F %I:%M":               "lacks AM or PM",
		"%F %Q":                  `unknown directive "%Q"`,
		"%F %š":                  `unknown directive "%š"`,
		"%F %":                   `unknown directive "%"`,
		strings.Repeat("x", 101): "the limit is 100",
	} {
		if _, err := ParseLayout(layout); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseLayout(%q) = %v, want an error with %q", layout, err, want)
		}
	}
}
