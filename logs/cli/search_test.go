package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/terminal"
)

const completeCoverage = `"coverage":{"complete":true,"failed":[]}`

// TestSearchPrintsNewestLineLast checks that the newest lines of several pages are printed, with the newest last.
func TestSearchPrintsNewestLineLast(t *testing.T) {
	s := &fakeService{search: func(r *http.Request) string {
		if r.URL.Query().Get("cursor") == "" {
			return `{"items":[{"time":"2026-03-01T12:00:02Z","id":"b","line":{"time":"x","level":"ERROR","msg":"refused\u001b[2J","service":"pay","http":{"status":500}}}],"next":"c",` + completeCoverage + `}`
		}
		return `{"items":[{"time":"2026-03-01T12:00:01Z","id":"a","line":{ "n":1.0 }}],` + completeCoverage + `}`
	}}
	code, out, stderr := runCommand(t, s, "", "search", "level:error", "-json", "-n", "1500", "x", "-from=-1h")
	want := `{ "n":1.0 }` + "\n" + `{"time":"x","level":"ERROR","msg":"refused\u001b[2J","service":"pay","http":{"status":500}}` + "\n"
	if code != terminal.Good || out != want || stderr != "" {
		t.Errorf("search -json: exit code %d, stderr %q, stdout:\n%swant success and:\n%s", code, stderr, out, want)
	}
	wantQueries := []string{"cursor=&from=-1h&limit=1000&order=desc&q=level%3Aerror+x&to=", "cursor=c&from=-1h&limit=1000&order=desc&q=level%3Aerror+x&to="}
	if diff := cmp.Diff(wantQueries, s.searchQueries); diff != "" {
		t.Errorf("queries (-want +got):\n%s", diff)
	}
	_, out, _ = runCommand(t, s, "", "search", "--", "-x", "-n")
	firstTime := time.Date(2026, 3, 1, 12, 0, 1, 0, time.UTC).Local().Format("2006-01-02 15:04:05.000")
	if want := firstTime + " n=1.0\n" + firstTime[:len(firstTime)-5] + `2.000 ERROR pay refused http.status=500` + "\n"; out != want {
		t.Errorf("search printed:\n%swant:\n%s", out, want)
	}
	s.search = func(*http.Request) string {
		return `{"items":[{"time":"2026-03-01T12:00:01Z","id":"a","line":{"ts":"2099-01-01T00:00:00Z","time":"2026-03-01T12:00:01Z","msg":"x"}}],` + completeCoverage + `}`
	}
	if _, out, _ = runCommand(t, s, "", "search", "--", "-x", "-n"); out != firstTime+" x ts=2099-01-01T00:00:00Z\n" {
		t.Errorf("search printed %q, want only the time field that is in the future", out)
	}
	if last := s.searchQueries[len(s.searchQueries)-1]; !strings.Contains(last, "q=-x+-n") {
		t.Errorf("the request was %s, want the arguments after -- as its query", last)
	}
}

func TestSearchReportsNoMatchesAndErrors(t *testing.T) {
	s := &fakeService{search: func(*http.Request) string { return `{"items":[],` + completeCoverage + `}` }}
	if code, out, stderr := runCommand(t, s, "", "search", "x"); code != terminal.Poor || out+stderr != "" {
		t.Errorf("search without matches: exit code %d, stdout %q, stderr %q; want terminal.Poor and no output", code, out, stderr)
	}
	for nearest, want := range map[string]string{
		``: "",
		`,"nearest":{"q":"x","time":"2026-03-01T12:00:01Z"}`:        "The most recent match is from 2026-03-01 12:00:01. Adjust -from and -to to include it.\n",
		`,"nearest":{"q":"it's *x*","time":"2026-03-01T12:00:01Z"}`: "A similar query matches a line from 2026-03-01 12:00:01:\n  logs search 'it'\\''s *x*'\n",
	} {
		s.search = func(*http.Request) string {
			return `{"items":[],"nothing":{"read":"x in y"` + nearest + `},` + completeCoverage + `}`
		}
		want = strings.Replace(want, "2026-03-01 12:00:01", time.Date(2026, 3, 1, 12, 0, 1, 0, time.UTC).Local().Format("2006-01-02 15:04:05"), 1)
		if code, out, stderr := runCommand(t, s, "", "search", "x"); code != terminal.Poor || out != "" || stderr != "logs: no lines found. Searched for x in y.\n"+want {
			t.Errorf("search without matches: exit code %d, stdout %q, stderr %q; want terminal.Poor and the hint %q", code, out, stderr, want)
		}
	}
	s.search = func(*http.Request) string {
		return `{"items":[],"coverage":{"complete":false,"failed":[{"split":"s1","reason":"torn"}]}}`
	}
	if code, _, stderr := runCommand(t, s, "", "search", "x"); code != terminal.Failed || stderr != "logs: lines may be missing: s1: torn\n" {
		t.Errorf("search with a damaged split: exit code %d, stderr %q; want terminal.Failed and a warning", code, stderr)
	}
	rejecting := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(400)
		io.WriteString(w, `{"detail":"q: column 3: want a word"}`)
	}))
	defer rejecting.Close()
	var stderr bytes.Buffer
	_, code := Commands.Run(t.Context(), []string{"search", "a ("}, func(name string) string { return map[string]string{"LOGS_URL": rejecting.URL}[name] }, nil, io.Discard, &stderr)
	if want := "logs: want a word\n  a (\n    ^\n"; code != terminal.Failed || stderr.String() != want {
		t.Errorf("search with an invalid query: exit code %d, stderr %q; want terminal.Failed and a caret at column 3", code, &stderr)
	}
	korean := &search{query: "당근 ("}
	if got, want := korean.annotateQueryError(errors.New("q: column 4: want a word")).Error(), "want a word\n  당근 (\n       ^"; got != want {
		t.Errorf("annotateQueryError for a Korean query:\n%s\nwant:\n%s", got, want)
	}
}

// TestFollowResumesAfterDisconnect checks that no line is printed twice, and that none is lost after a disconnect.
func TestFollowResumesAfterDisconnect(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var lastEventIDs []string
	event := func(n int) string {
		return fmt.Sprintf("id: %d\ndata: {\"time\":\"2026-03-01T12:00:00Z\",\"id\":\"%d\",\"line\":{\"n\":%d}}\n\n", n, n, n)
	}
	s := &fakeService{
		search: func(*http.Request) string {
			return `{"items":[{"time":"2026-03-01T12:00:00Z","id":"1","line":{"n":1}}],` + completeCoverage + `}`
		},
		tail: func(w http.ResponseWriter, r *http.Request) {
			lastEventIDs = append(lastEventIDs, r.Header.Get("Last-Event-ID"))
			switch len(lastEventIDs) {
			case 1:
				io.WriteString(w, "retry: 1000\n\n"+event(1)+event(2)+"event: bye\ndata: {}\n\n")
			case 2:
				w.WriteHeader(http.StatusBadGateway)
			case 3:
				io.WriteString(w, "event: reset\ndata: {}\n\n:\n\n"+event(5)+"id: 6\ndata: {\"time\"")
			default:
				cancel()
			}
		},
	}
	server := httptest.NewServer(s)
	defer server.Close()
	var out, stderr bytes.Buffer
	c := &terminal.Command{Stdout: &out, Stderr: &stderr, Base: server.URL, Sleep: func(ctx context.Context, _ time.Duration) error { return ctx.Err() }}
	code, err := searchLines(ctx, c, []string{"-f", "-json"})
	if err != nil || code != terminal.Good || out.String() != "{\"n\":1}\n{\"n\":2}\n{\"n\":5}\n" || !strings.Contains(stderr.String(), "lines are missing here") {
		t.Errorf("search -f = %d, %v with stdout %q and stderr %q; want lines 1, 2 and 5, and a warning about missing lines", code, err, &out, &stderr)
	}
	if diff := cmp.Diff([]string{"", "2", "2", "5"}, lastEventIDs); diff != "" {
		t.Errorf("Last-Event-ID headers (-want +got):\n%s", diff)
	}
}

func TestShowJournalEntry(t *testing.T) {
	s := &fakeService{search: func(*http.Request) string {
		return `{"items":[{"time":"2026-03-01T12:00:01Z","id":"a","level":"error","line":{"_text":"{}",` +
			`"_PID":"7","SYSLOG_IDENTIFIER":"shop","MESSAGE":"\u001b[31mdeclined"}}],` + completeCoverage + `}`
	}}
	const want = " error shop declined _PID=7\n"
	if _, out, _ := runCommand(t, s, "", "search", "x"); !strings.HasSuffix(out, want) {
		t.Errorf("search printed %q, want the suffix %q", out, want)
	}
}
