package terminal

import (
	"bytes"
	"context"
	"flag"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// Flags can appear anywhere. An argument that only looks like a flag is a positional argument or a
// flag's value.
func TestParseAcceptsFlagsAnywhere(t *testing.T) {
	type parsed struct {
		Rest  []string
		Value string
		Yes   bool
	}
	for line, want := range map[string]parsed{
		"":                    {},
		"a -v 1 b -yes":       {Rest: []string{"a", "b"}, Value: "1", Yes: true},
		"-v -127.1,3 -73.9,4": {Rest: []string{"-73.9,4"}, Value: "-127.1,3"},
		"-yes -부품 -v=x":       {Rest: []string{"-부품"}, Value: "x", Yes: true},
		"-v -15m -- -yes -v":  {Rest: []string{"-yes", "-v"}, Value: "-15m"},
	} {
		var got parsed
		flags := flag.NewFlagSet("test", flag.ContinueOnError)
		flags.StringVar(&got.Value, "v", "", "")
		flags.BoolVar(&got.Yes, "yes", false, "")
		var err error
		got.Rest, err = (&Command{Stderr: &bytes.Buffer{}}).Parse(flags, strings.Fields(line))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("Parse(%q) returned error %v and (-want +got):\n%s", line, err, diff)
		}
	}
}

func TestRunDispatchesAndReportsErrors(t *testing.T) {
	set := Set{Service: "logs", Port: 8086, Usage: "usage", Funcs: map[string]Func{
		// The command "where" prints the service's URL and the token.
		"where": func(_ context.Context, c *Command, args []string) (int, error) {
			_, err := c.Parse(flag.NewFlagSet("where", flag.ContinueOnError), args)
			c.Stdout.Write([]byte(c.Base + " " + c.Token))
			return ExitIncomplete, err
		},
	}}
	noFlags := flag.NewFlagSet("", flag.ContinueOnError)
	noFlags.SetOutput(io.Discard)
	unknownFlag := noFlags.Parse([]string{"-x"})
	for _, run := range []struct {
		args, url      string
		handled        bool
		code           int
		stdout, stderr string
	}{
		{args: "where", handled: true, code: ExitIncomplete, stdout: "http://127.0.0.1:8086 secret"},
		{
			args: "where", url: "https://a.example/logs/",
			handled: true, code: ExitIncomplete, stdout: "https://a.example/logs secret",
		},
		{args: "where", url: "a.example", handled: true, code: ExitFailed, stderr: "logs: LOGS_URL="},
		{args: "where -h", handled: true, code: ExitOK, stderr: "usage\nFlags for where:"},
		{args: "where -x", handled: true, code: ExitFailed, stderr: unknownFlag.Error()},
		{args: "-h", handled: false, code: ExitOK},
		{args: "", handled: false, code: ExitOK},
	} {
		var stdout, stderr bytes.Buffer
		env := map[string]string{"LOGS_URL": run.url, "LOGS_TOKEN": "secret"}
		handled, code := set.Run(t.Context(), strings.Fields(run.args),
			func(name string) string { return env[name] }, nil, &stdout, &stderr)
		if handled != run.handled || code != run.code ||
			!strings.HasPrefix(stdout.String(), run.stdout) || !strings.HasPrefix(stderr.String(), run.stderr) {
			t.Errorf("Run(%q) with LOGS_URL=%q = %v, %d, stdout %q, stderr %q; want %+v",
				run.args, run.url, handled, code, &stdout, &stderr, run)
		}
	}
}

func TestRetryBacksOffFromRetryAfter(t *testing.T) {
	var seconds []float64
	c := &Command{Stderr: &bytes.Buffer{}, Sleep: func(_ context.Context, d time.Duration) error {
		seconds = append(seconds, d.Seconds())
		return nil
	}}
	c.Retry(t.Context(), func() error { return &ResponseError{Status: 503, RetryAfter: time.Second} })
	if diff := cmp.Diff([]float64{1, 2, 4, 8, 10, 10, 10, 10, 10}, seconds); diff != "" {
		t.Errorf("delays (-want +got):\n%s", diff)
	}
}

func TestFormatting(t *testing.T) {
	want := strings.Repeat("█", 15) + strings.Repeat("░", 15) + "  50 %  all, 2s left"
	if got := FormatProgress(0.5, 2*time.Second, "all", true); got != want {
		t.Errorf("FormatProgress() = %s, want %s", got, want)
	}
	if got, want := EscapeControls("가\x1b[2J\t\n", "\t"), "가\\u001b[2J\t\\u000a"; got != want {
		t.Errorf("EscapeControls() = %q, want %q", got, want)
	}
}
