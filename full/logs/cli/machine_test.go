package cli

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/terminal"
	"dongne/full/internal/testutil/testcheck"
)

// machine is a working directory with log files, a fake clock and a fake service.
type machine struct {
	*fakeService
	t            *testing.T
	url          string
	dir          string
	positionsDir string
	now          time.Time
	stdin        string
	cancel       context.CancelFunc // stops the running command
}

func newMachine(t *testing.T) *machine {
	m := &machine{fakeService: &fakeService{}, t: t, dir: t.TempDir(), positionsDir: t.TempDir()}
	m.now = time.Now()
	server := httptest.NewUnstartedServer(m.fakeService)
	server.Config.SetKeepAlivesEnabled(false) // a connection must not outlive the bubble in run
	server.Start()
	t.Cleanup(server.Close)
	t.Chdir(m.dir)
	m.url = server.URL
	return m
}

// write appends to a file.
func (m *machine) write(name, text string) {
	f, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	testcheck.NoError(m.t, err)
	_, err = f.WriteString(text)
	testcheck.NoError(m.t, err)
	testcheck.NoError(m.t, f.Close())
	m.now = m.now.Add(time.Millisecond)
	testcheck.NoError(m.t, os.Chtimes(name, m.now, m.now))
}

func (m *machine) read(name string) string {
	text, err := os.ReadFile(name)
	testcheck.NoError(m.t, err)
	return string(text)
}

func (m *machine) rename(from, to string) { testcheck.NoError(m.t, os.Rename(from, to)) }

func (m *machine) remove(name string) { testcheck.NoError(m.t, os.Remove(name)) }

func (m *machine) truncate(name string) { testcheck.NoError(m.t, os.Truncate(name, 0)) }

// forgetKeys makes the service forget its idempotency keys, as it does after a day, and advances
// the clock to match. The service then no longer recognizes a repeated batch.
func (m *machine) forgetKeys() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = m.now.Add(25 * time.Hour)
	clear(m.keys)
}

// run runs the ingest command, and calls onSleep whenever the command waits. It returns the exit
// code, and the output followed by any error.
func (m *machine) run(onSleep func(), args ...string) (code int, output string) {
	ctx, cancel := context.WithCancel(m.t.Context())
	defer cancel()
	m.mu.Lock()
	m.cancel = cancel
	m.mu.Unlock()
	var stderr bytes.Buffer
	c := &terminal.Command{Base: m.url, Stdin: strings.NewReader(m.stdin), Stderr: &stderr}
	c.Now = func() time.Time { return m.now }
	c.Sleep = func(ctx context.Context, d time.Duration) error {
		m.now = m.now.Add(d)
		onSleep()
		return ctx.Err()
	}
	args = append([]string{"-positions", m.positionsDir, "-time-zone", "UTC"}, args...)
	var err error
	if slices.Contains(args, "-") {
		// Timers split standard input into batches, and they do not use the fake clock.
		synctest.Test(m.t, func(t *testing.T) { code, err = ingestFiles(t.Context(), c, args) })
	} else {
		code, err = ingestFiles(ctx, c, args)
	}
	if err != nil {
		fmt.Fprintln(&stderr, err)
	}
	return code, strings.ReplaceAll(stderr.String(), m.dir+string(filepath.Separator), "")
}

// ingest runs the command once, and fails the test unless it succeeds.
func (m *machine) ingest(args ...string) (output string) {
	m.t.Helper()
	code, output := m.run(func() {}, args...)
	if code != terminal.ExitOK {
		m.t.Fatalf("ingest %q: exit code %d: %s", args, code, output)
	}
	return output
}

// follow runs the command with -f for the given number of polls. After the nth poll, counting from
// 1, it calls steps[n] if there is one.
func (m *machine) follow(polls int, steps map[int]func(), args ...string) (output string) {
	m.t.Helper()
	poll := 0
	code, output := m.run(func() {
		poll++
		if step := steps[poll]; step != nil {
			step()
		}
		if poll == polls {
			m.cancel()
		}
	}, append([]string{"-f"}, args...)...)
	if code != terminal.ExitOK {
		m.t.Fatalf("ingest -f %q: exit code %d: %s", args, code, output)
	}
	return output
}

func (m *machine) bodies() (bodies []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, b := range m.batches {
		bodies = append(bodies, b.body)
	}
	return bodies
}

// wantBodies checks the stored batches, in their order.
func (m *machine) wantBodies(want ...string) {
	m.t.Helper()
	if diff := cmp.Diff(want, m.bodies()); diff != "" {
		m.t.Errorf("batches (-want +got):\n%s", diff)
	}
}

// wantLines checks that the service has exactly the lines of text, in any order.
func (m *machine) wantLines(text string) {
	m.t.Helper()
	var got []string
	for _, body := range m.bodies() {
		got = slices.AppendSeq(got, strings.Lines(body))
	}
	slices.Sort(got)
	if want := slices.Sorted(strings.Lines(text)); !slices.Equal(want, got) {
		m.t.Errorf("lines (-want +got):\n%.2000s", cmp.Diff(want, got))
	}
}

func wantOutput(t *testing.T, output string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(output, part) {
			t.Errorf("the output lacks %q:\n%s", part, output)
		}
	}
}

func compress(text string) string {
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	w.Write([]byte(text))
	w.Close()
	return compressed.String()
}

// jsonLines returns distinct lines with a total of at least size bytes.
func jsonLines(name string, size int) string {
	var text strings.Builder
	for i := 0; text.Len() < size; i++ {
		fmt.Fprintf(&text, `{"n":%d,"msg":"%s %s"}`+"\n", i, name, strings.Repeat("x", i%1000))
	}
	return text.String()
}
