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

	"dongne/full/internal/terminal"
)

const completeCoverage = `"coverage":{"complete":true,"failed":[]}`

// searchResponse returns a complete response of /search with the given members.
func searchResponse(members string) string { return `{` + members + `,` + completeCoverage + `}` }

// newSearchService returns a fake service that has the same response to every search.
func newSearchService(response string) *fakeService {
	return &fakeService{search: func(*http.Request) string { return response }}
}

// localTime formats a second of the minute 2026-03-01T12:00Z in the local time zone.
func localTime(second int) string {
	return time.Date(2026, 3, 1, 12, 0, second, 0, time.UTC).Local().Format(time.DateTime)
}

// TestSearchPrintsNewestLineLast serves two pages, with the newest line on the first.
func TestSearchPrintsNewestLineLast(t *testing.T) {
	const older = `{ "n":1.0 }`
	const newer = `{"time":"x","level":"ERROR","msg":"refused\u001b[2J","service":"pay",` +
		`"http":{"status":500}}`
	s := &fakeService{search: func(r *http.Request) string {
		if r.URL.Query().Get("cursor") == "" {
			return searchResponse(
				`"items":[{"time":"2026-03-01T12:00:02Z","id":"b","line":` + newer + `}],"next":"c"`)
		}
		return searchResponse(`"items":[{"time":"2026-03-01T12:00:01Z","id":"a","line":` + older + `}]`)
	}}

	code, out, stderr := runCommand(t, s, "",
		"search", "level:error", "-json", "-n", "1500", "x", "-from=-1h")
	want := older + "\n" + newer + "\n"
	if code != terminal.ExitOK || out != want || stderr != "" {
		t.Errorf("search -json: exit code %d, stderr %q, stdout:\n%swant success and:\n%s",
			code, stderr, out, want)
	}
	wantQueries := []string{
		"cursor=&from=-1h&limit=1000&order=desc&q=level%3Aerror+x&to=",
		"cursor=c&from=-1h&limit=1000&order=desc&q=level%3Aerror+x&to=",
	}
	if diff := cmp.Diff(wantQueries, s.searchQueries); diff != "" {
		t.Errorf("queries (-want +got):\n%s", diff)
	}

	// Without -json, the lines are formatted.
	_, out, _ = runCommand(t, s, "", "search", "--", "-x", "-n")
	want = localTime(1) + ".000 n=1.0\n" +
		localTime(2) + ".000 ERROR pay refused http.status=500\n"
	if out != want {
		t.Errorf("search printed:\n%swant:\n%s", out, want)
	}
	if last := s.searchQueries[len(s.searchQueries)-1]; !strings.Contains(last, "q=-x+-n") {
		t.Errorf("the request was %s, want the arguments after -- as its query", last)
	}
}

func TestSearchShowsTimeFieldOnlyIfInFuture(t *testing.T) {
	s := newSearchService(searchResponse(`"items":[{"time":"2026-03-01T12:00:01Z","id":"a",` +
		`"line":{"ts":"2099-01-01T00:00:00Z","time":"2026-03-01T12:00:01Z","msg":"x"}}]`))
	_, out, _ := runCommand(t, s, "", "search", "x")
	if want := localTime(1) + ".000 x ts=2099-01-01T00:00:00Z\n"; out != want {
		t.Errorf("search printed %q, want %q", out, want)
	}
}

func TestSearchExplainsNoMatch(t *testing.T) {
	const explanation = "logs: no lines found. Searched for x in y.\n"
	for _, test := range []struct{ members, want string }{
		{`"items":[]`, ""},
		{`"items":[],"nothing":{"read":"x in y"}`, explanation},
		{
			`"items":[],"nothing":{"read":"x in y","nearest":{"q":"x","time":"2026-03-01T12:00:01Z"}}`,
			explanation + "The most recent match is from " + localTime(1) +
				". Adjust -from and -to to include it.\n",
		},
		{
			`"items":[],"nothing":{"read":"x in y",` +
				`"nearest":{"q":"it's *x*","time":"2026-03-01T12:00:01Z"}}`,
			explanation + "A similar query matches a line from " + localTime(1) +
				":\n  logs search 'it'\\''s *x*'\n",
		},
	} {
		s := newSearchService(searchResponse(test.members))
		code, out, stderr := runCommand(t, s, "", "search", "x")
		if code != terminal.ExitIncomplete || out != "" || stderr != test.want {
			t.Errorf("search: exit code %d, stdout %q, stderr %q; want terminal.ExitIncomplete and stderr %q",
				code, out, stderr, test.want)
		}
	}
}

func TestSearchFailsIfSplitIsDamaged(t *testing.T) {
	s := newSearchService(
		`{"items":[],"coverage":{"complete":false,"failed":[{"split":"s1","reason":"torn"}]}}`)
	code, _, stderr := runCommand(t, s, "", "search", "x")
	const want = "logs: lines may be missing: s1: torn\n"
	if code != terminal.ExitFailed || stderr != want {
		t.Errorf("search: exit code %d, stderr %q; want terminal.ExitFailed and %q", code, stderr, want)
	}
}

func TestSearchMarksColumnOfSyntaxError(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(400)
		io.WriteString(w, `{"detail":"q: column 3: want a word"}`)
	}))
	defer server.Close()
	getenv := func(name string) string { return map[string]string{"LOGS_URL": server.URL}[name] }
	var stderr bytes.Buffer
	_, code := Commands.Run(t.Context(), []string{"search", "a ("}, getenv, nil, io.Discard, &stderr)
	want := "logs: want a word\n  a (\n    ^\n"
	if code != terminal.ExitFailed || stderr.String() != want {
		t.Errorf("search: exit code %d, stderr %q; want terminal.ExitFailed and %q", code, &stderr, want)
	}

	// A Korean character is two columns wide.
	korean := &search{query: "당근 ("}
	got := korean.annotateQueryError(errors.New("q: column 4: want a word")).Error()
	if want := "want a word\n  당근 (\n       ^"; got != want {
		t.Errorf("annotateQueryError for a Korean query:\n%s\nwant:\n%s", got, want)
	}
}

// TestFollowResumesAfterDisconnect checks that search -f resumes from the last event after a
// disconnect, prints no line twice, and reports lines that the service skipped.
func TestFollowResumesAfterDisconnect(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var lastEventIDs []string
	event := func(n int) string {
		return fmt.Sprintf(
			"id: %d\ndata: {\"time\":\"2026-03-01T12:00:00Z\",\"id\":\"%d\",\"line\":{\"n\":%d}}\n\n", n, n, n)
	}
	s := &fakeService{
		search: func(*http.Request) string {
			return `{"items":[{"time":"2026-03-01T12:00:00Z","id":"1","line":{"n":1}}],` + completeCoverage + `}`
		},
		tail: func(w http.ResponseWriter, r *http.Request) {
			lastEventIDs = append(lastEventIDs, r.Header.Get("Last-Event-ID"))
			switch len(lastEventIDs) {
			case 1: // Line 1 repeats the search's result. Then the service shuts down.
				io.WriteString(w, "retry: 1000\n\n"+event(1)+event(2)+"event: bye\ndata: {}\n\n")
			case 2:
				w.WriteHeader(http.StatusBadGateway)
			case 3: // Lines 3 and 4 are lost, and the connection breaks within line 6.
				io.WriteString(w, "event: reset\ndata: {}\n\n:\n\n"+event(5)+"id: 6\ndata: {\"time\"")
			default:
				cancel()
			}
		},
	}
	server := httptest.NewServer(s)
	defer server.Close()
	var out, stderr bytes.Buffer
	c := &terminal.Command{Stdout: &out, Stderr: &stderr, Base: server.URL}
	c.Sleep = func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	code, err := searchLines(ctx, c, []string{"-f", "-json"})
	const want = "{\"n\":1}\n{\"n\":2}\n{\"n\":5}\n"
	if err != nil || code != terminal.ExitOK || out.String() != want {
		t.Errorf("search -f = %d, %v and printed %q; want success and %q", code, err, &out, want)
	}
	wantOutput(t, stderr.String(), "lines are missing here")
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
