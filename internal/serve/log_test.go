package serve

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestLogLevel(t *testing.T) {
	for level, wantLines := range map[string]int{
		"debug": 4, "": 3, "info": 3, "WARN": 2, "error": 1,
	} {
		var out strings.Builder
		log, err := NewLog(&out, level)
		if err != nil {
			t.Fatal(err)
		}
		log.Debug("")
		log.Info("")
		log.Warn("")
		log.Error("")
		if got := strings.Count(out.String(), "\n"); got != wantLines {
			t.Errorf("LOG_LEVEL=%s logs %d of the four levels, want %d", level, got, wantLines)
		}
	}
	if _, err := NewLog(io.Discard, "loud"); err == nil || !strings.Contains(err.Error(), "LOG_LEVEL") {
		t.Errorf("NewLog(loud) = %v, want an error that names LOG_LEVEL", err)
	}
}

func TestRequestID(t *testing.T) {
	const generated = "^[0-9a-f]{16}$"
	longest := strings.Repeat("a", 64)
	seen := map[string]bool{}
	for sent, want := range map[string]string{
		"Own_id-1": "^Own_id-1$", longest: longest,
		"": generated, longest + "a": generated, "user:anna": generated, `a"b`: generated,
	} {
		r := get("/own")
		r.Header.Set("X-Request-Id", sent)
		var id string
		w, log := send(r, func(_ http.ResponseWriter, r *http.Request) error {
			id = RequestID(r.Context())
			return nil
		})
		if !regexp.MustCompile(want).MatchString(id) || seen[id] {
			t.Errorf("a request with the ID %q gets %q, want a unique match of %s", sent, id, want)
		}
		seen[id] = true
		returned := w.Result().Header.Get("X-Request-Id")
		if returned != id || !strings.Contains(log, `"request_id":"`+id+`"`) {
			t.Errorf("the response has the ID %q, and the log is %s, want %s in both", returned, log, id)
		}
	}
}

func TestEveryResponseHasAnID(t *testing.T) {
	for _, path := range []string{"/", "/health", "/openapi.yaml", "/missing", "/own", "/own?a"} {
		if w, _ := send(get(path), returning(io.EOF)); w.Result().Header.Get("X-Request-Id") == "" {
			t.Errorf("GET %s = %d without an ID", path, w.Code)
		}
	}
}

func TestRejectionOfTheGatewaysOwnCallIsNotLogged(t *testing.T) {
	for _, test := range []struct {
		forwardedFor string
		status       int
		wantLine     bool
	}{{"", 404, false}, {"", 500, true}, {"192.0.2.1", 404, true}} {
		r := fromGateway(get("/own"))
		r.Header.Set(ForwardedHeader, test.forwardedFor)
		if _, log := send(r, returning(Errorf(test.status, "", ""))); (log != "") != test.wantLine {
			t.Errorf("%+v: the log is %q", test, log)
		}
	}
}
