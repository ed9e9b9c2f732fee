// Package collector tests the OpenTelemetry Collector configurations in docs/logs-kubernetes.md and
// docs/logs-clients.md. The tests read them from those pages, and replace only paths and addresses.
//
// The first build of the Collector takes minutes, so only ".ci/run collector" runs these tests.
package collector

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	ingestKey  = "a-key-for-the-collector"
	topic      = "pod-logs"
	group      = "logs"
	partitions = 3
)

// readConfig returns the first YAML block after the given heading in a page of the docs, with the
// replacements applied. The replacements are pairs of old and new text. The test fails if the block
// lacks one of the old texts.
func readConfig(t *testing.T, page, heading string, replacements ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	testcheck.NoError(t, err)
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	_, block, _ := strings.Cut(section, "```yaml\n")
	config, _, _ := strings.Cut(block, "```")
	for pair := range slices.Chunk(replacements, 2) {
		if !strings.Contains(config, pair[0]) {
			t.Fatalf("the YAML under %q in %s does not contain %q", heading, page, pair[0])
		}
	}
	return strings.NewReplacer(replacements...).Replace(config)
}

// newCollector returns a Collector that has not been started yet. Its own metrics are turned off,
// so it does not listen on any port.
func newCollector(t *testing.T, config string) *servetest.Process {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config.yaml")
	testcheck.NoError(t, os.WriteFile(path, []byte(config), 0o600))
	return &servetest.Process{
		Binary: collectorBinary,
		Args:   []string{"--config=" + path, "--set=service.telemetry.metrics.level=none"},
		Env:    []string{"LOGS_KEY=" + ingestKey},
	}
}

func startCollector(t *testing.T, collector *servetest.Process) {
	t.Helper()
	collector.Launch(t)
	collector.AwaitLine(t, "Everything is ready")
}

// A logsService is a logs process that requires authentication. Collectors reach it through a
// proxy, whose address stays the same when the process is restarted.
type logsService struct {
	*servetest.Process
	auth     *servetest.Auth
	proxyURL string

	// While dropResponses is true, the proxy closes the connection instead of forwarding a 200
	// response.
	dropResponses atomic.Bool
	dropped       atomic.Int64 // the number of 200 responses that were dropped
}

func startLogs(t *testing.T, env ...string) *logsService {
	t.Helper()
	s := &logsService{auth: servetest.NewAuth(t)}
	s.Process = &servetest.Process{
		Binary: servetest.Program(t, "dongne/full/logs"),
		Env: append(env, "HOST=127.0.0.1", "DATA_DIR="+t.TempDir(),
			"AUTH_URL="+s.auth.URL, "INGEST_KEYS="+ingestKey),
	}
	s.start(t)
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = strings.TrimPrefix(s.URL(), "http://")
		},
		ModifyResponse: func(response *http.Response) error {
			if response.StatusCode == http.StatusOK && s.dropResponses.Load() {
				s.dropped.Add(1)
				return http.ErrAbortHandler
			}
			return nil
		},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	})
	t.Cleanup(proxy.Close)
	s.proxyURL = proxy.URL
	return s
}

func (s *logsService) start(t *testing.T) {
	t.Helper()
	s.Start(t)
	s.Client(t).AwaitReady()
}

// get sends a request as a user who may read logs, and returns the 200 response.
func (s *logsService) get(t *testing.T, path string, query url.Values) *servetest.Reply {
	t.Helper()
	client := s.Client(t).Bearer(s.auth.Token("ana", "logs:read"))
	return client.Get(path + "?" + query.Encode()).Want(http.StatusOK)
}

// count returns the number of lines that match a query.
func (s *logsService) count(t *testing.T, query string) int {
	t.Helper()
	reply := s.get(t, "/aggregate", url.Values{"q": {query}})
	return servetest.Decode[struct{ Total int }](reply).Total
}

// awaitCount waits until at least n lines match a query.
func (s *logsService) awaitCount(t *testing.T, query string, n int) {
	t.Helper()
	testwait.Eventually(t, "the lines arrive", func() bool { return s.count(t, query) >= n })
}

// A hit is a stored line, with the fields that the tests compare.
type hit struct {
	Line struct {
		Msg   string
		Order int
	}
}

// search returns all lines that match a query, oldest first.
func (s *logsService) search(t *testing.T, query string) (hits []hit) {
	t.Helper()
	parameters := url.Values{"q": {query}, "limit": {"10000"}}
	for {
		page := servetest.Decode[struct {
			Items []hit
			Next  string
		}](s.get(t, "/search", parameters))
		hits = append(hits, page.Items...)
		if page.Next == "" {
			slices.Reverse(hits)
			return hits
		}
		parameters.Set("cursor", page.Next)
	}
}

// A pipeline carries lines from the log files of pods to the logs service. The agent is a Collector
// that reads the files and writes to Kafka. The consumer is a Collector that reads from Kafka and
// sends to the logs service.
type pipeline struct {
	podsDir         string
	agent, consumer *servetest.Process
	kafka           *kfake.Cluster
	logs            *logsService
}

// newPipeline starts Kafka and the logs service, but not the Collectors.
func newPipeline(t *testing.T, logsEnv ...string) *pipeline {
	t.Helper()
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, topic))
	testcheck.NoError(t, err)
	t.Cleanup(kafka.Close)
	p := &pipeline{podsDir: t.TempDir(), kafka: kafka, logs: startLogs(t, logsEnv...)}
	p.agent = newCollector(t, readConfig(t, "logs-kubernetes.md", "Configure the agent",
		"/var/log/pods", p.podsDir,
		"/var/lib/otelcol", t.TempDir(),
		"kafka.kafka:9092", kafka.ListenAddrs()[0]))
	p.consumer = newCollector(t, readConfig(t, "logs-kubernetes.md", "Configure the consumer",
		"kafka.kafka:9092", kafka.ListenAddrs()[0],
		"http://logs.dongne:8086", p.logs.proxyURL))
	return p
}

func (p *pipeline) startCollectors(t *testing.T) {
	t.Helper()
	startCollector(t, p.agent)
	startCollector(t, p.consumer)
}

// awaitCommits waits until the consumer has committed every message in Kafka. After that, it has
// nothing left to send again.
func (p *pipeline) awaitCommits(t *testing.T) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(p.kafka.ListenAddrs()...))
	testcheck.NoError(t, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	testwait.Eventually(t, "the consumer commits all messages", func() bool {
		ends, err := admin.ListEndOffsets(t.Context(), topic)
		testcheck.NoError(t, err)
		commits, err := admin.FetchOffsets(t.Context(), group)
		testcheck.NoError(t, err)
		for partition, end := range ends[topic] {
			if commits[topic][partition].At < end.Offset {
				return false
			}
		}
		return true
	})
}
