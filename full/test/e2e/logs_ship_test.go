package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/logs/line"
	"dongne/full/logs/ship"
	"dongne/full/logs/store"
)

// These tests run third-party log shippers against the logs service. Every shipper retries until it
// succeeds, so the tests expect no lost lines. Every shipper except shipperWithoutIDs either gives
// each line an ID or resends a batch unchanged. The service can then detect a repeated line, so the
// tests expect no duplicates.

const shippedLines = 4000

// A shipper is a running program that sends the lines written to it.
type shipper struct {
	lines io.Writer
	stop  func() // waits until the shipper has sent everything
}

var shippers = map[string]func(t *testing.T, url, dir string) shipper{
	"rsyslog":         startRsyslog,
	"elasticsearch":   nodeShipper("elasticsearch.mjs"),
	"pino-loki":       nodeShipper("loki.mjs"),
	"otlp-json":       nodeShipper("otlp.mjs", "http"),
	"otlp-protobuf":   nodeShipper("otlp.mjs", "proto"),
	shipperWithoutIDs: nodeShipper("winston.mjs"),
}

// shipperWithoutIDs is the shipper that gives its lines no IDs. If it resends them after a lost
// response, they are stored twice.
const shipperWithoutIDs = "winston-elasticsearch"

// nodeShipper returns a function that starts the named script. The returned function's parameter
// dir is the installed copy of the directory "shippers".
func nodeShipper(name string, args ...string) func(t *testing.T, url, dir string) shipper {
	return func(t *testing.T, url, dir string) shipper {
		_, input, stop := launchNode(t, dir, append([]string{name, url}, args...)...)
		return shipper{input, stop}
	}
}

// rsyslogConf uses each line's offset in the file as the line's ID. Without an ID, a line that is
// resent after a lost response would be stored twice.
const rsyslogConf = `global(workDirectory="%[1]s")
module(load="imfile")
module(load="omelasticsearch")
template(name="line" type="string" string="%%msg%%")
template(name="id" type="string" string="%%$!metadata!fileoffset%%")
input(type="imfile" file="%[1]s/in.log" tag="in" ruleset="ship" addMetadata="on")
ruleset(name="ship" queue.type="linkedList" queue.dequeueBatchSize="500" queue.timeoutShutdown="60000") {
	action(type="omelasticsearch" server="%[2]s" serverport="%[3]s" template="line" searchIndex="rsyslog" bulkmode="on"
		writeOperation="create" dynBulkId="on" bulkId="id" action.resumeRetryCount="-1" action.resumeInterval="1")
}
`

// startRsyslog starts a private instance of Debian's rsyslog that follows a file.
func startRsyslog(t *testing.T, to, _ string) shipper {
	dir := t.TempDir()
	address, err := url.Parse(to)
	if err != nil {
		t.Fatal(err)
	}
	lines, err := os.Create(filepath.Join(dir, "in.log"))
	if err != nil {
		t.Fatal(err)
	}
	stop := launchRsyslogd(t, dir, fmt.Sprintf(rsyslogConf, dir, address.Hostname(), address.Port()))
	return shipper{lines, func() { lines.Close(); stop() }}
}

// launchRsyslogd starts rsyslog in dir, and returns a function that stops it.
func launchRsyslogd(t *testing.T, dir, conf string) (stop func()) {
	t.Helper()
	requireProgram(t, "rsyslogd", "rsyslog rsyslog-elasticsearch")
	if err := os.WriteFile(filepath.Join(dir, "conf"), []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	p := &servetest.Process{Binary: "rsyslogd"}
	p.Args = []string{"-n", "-f", filepath.Join(dir, "conf"), "-i", filepath.Join(dir, "pid")}
	p.Launch(t)
	return func() { p.End(t) }
}

// machineConf imitates Debian's rsyslog.conf, which includes the files in rsyslog.d before the rule
// that writes the local syslog. Its arguments are a working directory and the included
// configuration.
const machineConf = `global(workDirectory="%[1]s")
module(load="imfile")
input(type="imfile" file="%[1]s/in.log" tag="till")
%[2]s
*.* action(type="omfile" file="%[1]s/syslog")
`

// TestDocumentedRsyslogConfig uses the configuration in docs/logs-clients.md while the logs service
// is down. It writes more lines than fit in rsyslog's memory queue. The local syslog must keep
// working, and the service must receive every line once it has started.
func TestDocumentedRsyslogConfig(t *testing.T) {
	t.Parallel()
	docs, err := os.ReadFile("../../docs/logs-clients.md")
	if err != nil {
		t.Fatal(err)
	}
	const firstLine, port = `module(load="omelasticsearch")`, `serverport="8086"`
	_, documented, _ := strings.Cut(string(docs), "```text\n"+firstLine)
	documented, _, _ = strings.Cut(documented, "```")
	if !strings.Contains(documented, port) {
		t.Fatalf("docs/logs-clients.md has no rsyslog configuration with %s", port)
	}
	front, dir := newRelay(t), t.TempDir() // The relay has no target yet.
	_, relayPort, _ := strings.Cut(front.listener.Addr().String(), ":")
	conf := fmt.Sprintf(machineConf, dir, firstLine+strings.Replace(documented, port, `serverport="`+relayPort+`"`, 1))
	const lines = 12_000 // more than queue.size
	var text strings.Builder
	for n := range lines {
		fmt.Fprintf(&text, "paid %d\n", n)
	}
	if err := os.WriteFile(filepath.Join(dir, "in.log"), []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	stop := launchRsyslogd(t, dir, conf)
	testwait.Eventually(t, "the local syslog has all lines", func() bool {
		syslog, _ := os.ReadFile(filepath.Join(dir, "syslog"))
		return strings.Count(string(syslog), "paid ") == lines
	})
	if queueFiles, err := filepath.Glob(filepath.Join(dir, "logs.0*")); len(queueFiles) == 0 || err != nil {
		t.Errorf("rsyslog has no disk queue files (%v)", err)
	}
	service := start(t, "logs")
	front.forwardTo(service.Addr)
	testwait.Eventually(t, "all lines arrive", func() bool { return countLines(t, service.URL(), "paid") == lines })
	stop()
}

// checkShipsOnce writes lines to a shipper in two halves, and calls disturb during each half. Every
// line must arrive exactly once.
func checkShipsOnce(t *testing.T, s shipper, arrived func() []int, disturb func()) {
	t.Helper()
	for half := range 2 {
		var text strings.Builder
		for n := range shippedLines / 2 {
			fmt.Fprintf(&text, `{"n":%d}`+"\n", half*shippedLines/2+n)
		}
		written := make(chan error, 1)
		go func() { _, err := io.WriteString(s.lines, text.String()); written <- err }()
		testwait.Eventually(t, "more lines arrive", func() bool { return len(arrived()) > half*shippedLines/2 })
		disturb()
		if err := <-written; err != nil {
			t.Fatal(err)
		}
	}
	testwait.Eventually(t, "all lines arrive", func() bool { return len(arrived()) >= shippedLines })
	s.stop()
	got := arrived()
	slices.Sort(got)
	for n := range shippedLines {
		if len(got) != shippedLines || got[n] != n {
			t.Fatalf("%d lines arrived; want each line exactly once, but the check fails at line %d", len(got), n)
		}
	}
}

// TestShippersDeliverEachLineOnce runs each shipper against a logs service that is killed and
// restarted, and against a store that rejects every third batch.
func TestShippersDeliverEachLineOnce(t *testing.T) {
	t.Parallel()
	dir, program := installNode(t, "shippers"), "logs"
	for name, startShipper := range shippers {
		if name != shipperWithoutIDs {
			t.Run("killed/"+name, func(t *testing.T) {
				t.Parallel()
				shipWithRestarts(t, program, dir, startShipper)
			})
		}
		t.Run("rejected/"+name, func(t *testing.T) {
			t.Parallel()
			flaky := &flakyStore{t: t, seen: map[string]bool{}}
			s, err := serve.New(t.Context(), servetest.Env(nil, func(string) string { return "" }), io.Discard,
				serve.Service{Name: "logs", Routes: ship.Routes(flaky, ship.Keys{}, nil)})
			if err != nil {
				t.Fatal(err)
			}
			server := httptest.NewServer(s)
			defer server.Close()
			checkShipsOnce(t, startShipper(t, server.URL, dir), flaky.storedNumbers, func() {})
			t.Logf("%d batches, of which %d were rejected", flaky.calls, (flaky.calls+2)/3)
		})
	}
}

// shipWithRestarts runs a shipper while logs is killed and restarted on the same data.
func shipWithRestarts(t *testing.T, program, dir string, startShipper func(t *testing.T, url, dir string) shipper) {
	front, data := newRelay(t), t.TempDir()
	var service *servetest.Process
	restart := func() {
		if service != nil {
			service.Kill()
		}
		service = start(t, program, "DATA_DIR="+data)
		front.forwardTo(service.Addr)
	}
	restart()
	arrived := func() []int { return storedNumbers(t, service.URL()) }
	checkShipsOnce(t, startShipper(t, front.url(), dir), arrived, restart)
}

// countLines returns the number of stored lines that match a query.
func countLines(t *testing.T, base, query string) int {
	t.Helper()
	return getJSON[struct{ Total int }](t, base+"/aggregate?q="+query).Total
}

// storedNumbers returns the field n of every stored line.
func storedNumbers(t *testing.T, base string) (all []int) {
	t.Helper()
	type found struct {
		Items []struct{ Line struct{ N int } }
	}
	for _, item := range getJSON[found](t, base+"/search?limit=10000&q=n:*").Items {
		all = append(all, item.Line.N)
	}
	return all
}

// A flakyStore rejects every third batch as busy or full, and keeps the other lines in memory.
type flakyStore struct {
	t     *testing.T
	mu    sync.Mutex
	calls int             // guarded by mu
	seen  map[string]bool // the batch keys and line IDs that were stored; guarded by mu
	lines []int           // the field n of each line; guarded by mu
}

// Check implements ship.Store.
func (m *flakyStore) Check([]byte, []line.Cell) error { return nil }

// Append implements ship.Store.
func (m *flakyStore) Append(_ context.Context, key string, entries []store.Entry) (store.AppendResult, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.calls++
	if m.calls%3 == 1 {
		return store.AppendResult{}, []error{store.ErrBusy, store.ErrDiskFull}[m.calls/3%2]
	}
	result := store.AppendResult{Replayed: key != "" && m.seen[key]}
	if result.Replayed {
		return result, nil
	}
	m.seen[key] = true
	for _, e := range entries {
		var line struct{ N int }
		if err := json.Unmarshal(e.Line, &line); err != nil {
			m.t.Errorf("decoding the line %s: %v", e.Line, err)
		}
		result.IsDuplicate = append(result.IsDuplicate, e.ID != "" && m.seen[e.ID])
		if e.ID == "" || !m.seen[e.ID] {
			m.lines = append(m.lines, line.N)
		}
		m.seen[e.ID] = true
	}
	return result, nil
}

func (m *flakyStore) storedNumbers() []int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.lines)
}
