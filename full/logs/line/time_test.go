package line

import (
	"testing"
	"time"
)

// timestampLines maps lines from real loggers and services to their times. All times are in the
// minute 2026-12-21T11:00 UTC, so each value is only the seconds. "" means that the line has no
// valid time.
var timestampLines = map[string]string{
	`{"time":"2026-12-21T20:00:00.123456789+09:00","msg":"slog"}`:                           "00.123456789",
	`{"ts":1797850801.25,"msg":"zap"}`:                                                      "01.25",
	`{"time":1797850802,"message":"zerolog"}`:                                               "02",
	`{"timestamp":"2026-12-21 11:00:03.500 UTC","pid":77,"message":"PostgreSQL's jsonlog"}`: "03.5",
	`{"asctime":"2026-12-21 11:00:04,250","message":"python-json-logger"}`:                  "04.25",
	`{"t":{"$date":"2026-12-21T11:00:06.000+00:00"},"s":"E","msg":"mongod"}`:                "06",
	`{"__REALTIME_TIMESTAMP":"1797850807000000","MESSAGE":"journalctl -o json"}`:            "07",
	`{"date":1797850808.5,"log":"Fluent Bit"}`:                                              "08.5",
	`{"time":"21/Dec/2026:11:00:09 +0000","msg":"nginx, time_local"}`:                       "09",
	`{"timeMillis":1797850811000,"message":"log4j, JsonLayout"}`:                            "11",
	`{"instant":{"epochSecond":1797850812,"nanoOfSecond":5},"message":"log4j"}`:             "12.000000005",
	`{"@t":"2026-12-21T11:00:13.000Z","@m":"Serilog"}`:                                      "13",
	`{"eventTime":"2026-12-21T11:00:14Z","eventName":"PutObject"}`:                          "14",
	`{"time":"Dec 21 11:00:15","msg":"syslog"}`:                                             "15",
	`{"time":"2026/12/21 11:00:16","msg":"Go's log"}`:                                       "16",
	`{"Timestamp":"2026-12-21T11:00:17Z","Message":".NET"}`:                                 "17",
	`{"time":"2026-12-21T11:00Z","msg":"without seconds"}`:                                  "00",
	`{"time":"2026-12-21 11:00:20 +0000 UTC","msg":"Go's time.String"}`:                     "20",
	`{"time":"2026-12-21 20:00:20.5 +0900 KST","msg":"in Korea"}`:                           "20.5",
	`{"start_time":"2026-12-21T11:00:23.000Z","response_code":503}`:                         "23",
	`{"datetime":"2026-12-21T11:00:24+00:00","message":"Monolog"}`:                          "24",
	`{"timestamp":{"seconds":1797850825,"nanos":7},"message":"Google Cloud"}`:               "25.000000007",
	`{"_source":{"@timestamp":"2026-12-21T11:00:26Z"},"msg":"elasticdump"}`:                 "26",
	`{"time":"2026-12-21T12:00:27.123 +0100","msg":"a blank before the offset"}`:            "27.123",
	`{"time":"20261221T110028Z"}`:                                                           "28",
	`{"time":"Mon, 21 Dec 2026 11:00:29 GMT"}`:                                              "29",
	`{"time":"2026-12-21T20:00:30+09"}`:                                                     "30",
	`{"time":"Mon Dec 21 11:00:31 2026"}`:                                                   "31",
	`{"time":"Mon Dec 21 11:00:32 UTC 2026"}`:                                               "32",
	`{"time":"Dec 21, 2026 11:00:33 AM"}`:                                                   "33",
	`{"time":"Dec 21, 2026 8:00:33 PM KST"}`:                                                "33",
	`{"time":"2026-12-21 06:00:34 EST"}`:                                                    "34",
	`{"time":"21-Dec-2026 11:00:35.001"}`:                                                   "35.001",
	`{"time":"2026-12-21 오전 11:00:37"}`:                                                     "37",
	`{"time":"soon","ts":"2026-12-21T11:00:36Z"}`:                                           "36",
	`{"time":35,"msg":"took 35 ms"}`:                                                        "",
	`{"ts":0.004,"msg":"seconds since the start"}`:                                          "",
	`{"time":"2026-13-21 11:00:36"}`:                                                        "",
	`{"time":"2026-12-21 11:00:36 sharp"}`:                                                  "",
	`{"time":"Dec 32 11:00:36"}`:                                                            "",
	`{"time":true,"when":"2026-12-21T11:00:36Z"}`:                                           "",
}

func TestLineTime(t *testing.T) {
	now := time.Date(2026, 12, 21, 12, 0, 0, 0, time.UTC).UnixNano()
	for raw, want := range timestampLines {
		cells, err := Scan([]byte(raw), nil)
		if err != nil {
			t.Fatalf("Scan(%s) = %v, want no error", raw, err)
		}
		ns, ok := Clock{Now: now}.LineTime([]byte(raw), cells, TimeCells(Paths([]byte(raw), cells)))
		got := time.Unix(0, ns).UTC().Format("2006-01-02T15:04:05.999999999")
		if ok != (want != "") || ok && got != "2026-12-21T11:00:"+want {
			t.Errorf("LineTime(%s) = %s, %t, want second %q", raw, got, ok, want)
		}
	}
}

func TestClockSuppliesZoneAndYear(t *testing.T) {
	seoul := time.FixedZone("KST", 9*3600)
	newYear := time.Date(2027, 1, 1, 0, 30, 0, 0, time.UTC).UnixNano()
	for text, want := range map[string]string{
		"2027-01-01 09:15:00":     "2027-01-01T00:15:00Z",
		"2027-01-01 09:15:00 KST": "2027-01-01T00:15:00Z",
		"2027-01-01 00:15:00Z":    "2027-01-01T00:15:00Z",
		"Dec 31 23:00:00":         "2026-12-31T14:00:00Z",
		"Jan  1 09:00:00":         "2027-01-01T00:00:00Z",
		"Feb 29 09:00:00":         "2024-02-29T00:00:00Z",
	} {
		ns, ok := Clock{Zone: seoul, Now: newYear}.Time(String, []byte(text))
		if got := time.Unix(0, ns).UTC().Format(time.RFC3339); !ok || got != want {
			t.Errorf("Time(%s) = %s, %t, want %s", text, got, ok, want)
		}
	}
}
