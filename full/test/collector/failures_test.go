package collector

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// readBatchLines is the number of lines that the Collector reads from a file at a time. If it is
// stopped in the middle of a batch, it reads that batch again after the restart.
const readBatchLines = 100

// awaitOrders waits until the logs service has every order from 0 to n-1.
func (s *logsService) awaitOrders(t *testing.T, n int) {
	t.Helper()
	s.awaitCount(t, "", n)
	testwait.Eventually(t, "every order arrives", func() bool {
		missing := map[int]bool{}
		for order := range n {
			missing[order] = true
		}
		for _, hit := range s.search(t, "") {
			delete(missing, hit.Line.Order)
		}
		return len(missing) == 0
	})
}

// wantOrders waits until the logs service has every order from 0 to n-1. It fails the test if the
// service has more than maxDuplicates additional lines.
func (p *pipeline) wantOrders(t *testing.T, n, maxDuplicates int) {
	t.Helper()
	p.logs.awaitOrders(t, n)
	p.awaitCommits(t)
	duplicates := p.logs.count(t, "") - n
	t.Logf("%d lines, none lost, %d duplicated", n, duplicates)
	if duplicates > maxDuplicates {
		t.Errorf("%d lines are duplicated, want at most %d", duplicates, maxDuplicates)
	}
}

// storeUnacknowledged prints lines, and waits until the logs service has stored a request without
// the consumer receiving the response. The proxy keeps dropping responses until the caller sets
// dropResponses to false.
func (p *pipeline) storeUnacknowledged(t *testing.T, c *container, lines []string) {
	t.Helper()
	before := p.logs.dropped.Load()
	p.logs.dropResponses.Store(true)
	c.print(t, "stdout", lines...)
	testwait.Eventually(t, "a response is dropped", func() bool { return p.logs.dropped.Load() > before })
}

func TestLogsIsKilled(t *testing.T) {
	t.Parallel()
	p := newPipeline(t)
	cart := p.newContainer(t, "shop", "cart-1", "cart")
	p.startCollectors(t)
	const batchLines = 5000
	rounds := max(2, testsize.Kills(t))
	for round := range rounds {
		first := round * 3 * batchLines
		p.storeUnacknowledged(t, cart, orderLines(first, batchLines))
		p.logs.Kill()
		p.logs.dropResponses.Store(false)
		cart.print(t, "stdout", orderLines(first+batchLines, batchLines)...)
		p.logs.start(t)

		// The second kill interrupts the consumer while it catches up.
		p.logs.awaitCount(t, fmt.Sprint("order:>=", first+batchLines), 1)
		p.logs.Kill()
		cart.print(t, "stdout", orderLines(first+2*batchLines, batchLines)...)
		p.logs.start(t)
	}
	t.Logf("killed logs %d times", 2*rounds)
	// After each kill, the consumer sends one Kafka message per partition again. That stores a
	// duplicate only if the message has a single line.
	p.wantOrders(t, rounds*3*batchLines, 2*rounds*partitions)
}

func TestConsumerIsKilled(t *testing.T) {
	t.Parallel()
	p := newPipeline(t)
	p.startCollectors(t)
	p.storeUnacknowledged(t, p.newContainer(t, "shop", "cart-1", "cart"), orderLines(0, 5000))
	p.consumer.Kill()
	p.logs.dropResponses.Store(false)
	startCollector(t, p.consumer)
	p.wantOrders(t, 5000, partitions)
}

func TestConsumerHasWrongKey(t *testing.T) {
	t.Parallel()
	p := newPipeline(t)
	p.newContainer(t, "shop", "cart-1", "cart").print(t, "stdout", orderLines(0, 5000)...)
	env := p.consumer.Env
	p.consumer.Env = []string{"LOGS_KEY=not-the-key-of-the-service"}
	p.startCollectors(t)
	p.consumer.AwaitLine(t, "HTTP Status Code 401")
	p.consumer.End(t)
	p.consumer.Env = env
	startCollector(t, p.consumer)
	p.wantOrders(t, 5000, 0)
}

func TestAgentRestartsWhileReading(t *testing.T) {
	t.Parallel()
	p := newPipeline(t)
	cart := p.newContainer(t, "shop", "cart-1", "cart")
	p.startCollectors(t)
	const batchLines = 20000
	restarts := testsize.Kills(t)
	for i := range restarts {
		cart.print(t, "stdout", orderLines(i*batchLines, batchLines)...)
		p.logs.awaitCount(t, fmt.Sprint("order:>=", i*batchLines), 1)
		p.agent.End(t)
		startCollector(t, p.agent)
	}
	p.wantOrders(t, restarts*batchLines, restarts*readBatchLines)
}

func TestAgentRestartsWhileKafkaIsDown(t *testing.T) {
	t.Parallel()
	p := newPipeline(t)
	var down, rejected atomic.Bool
	// The control function's last result reports whether it handled the request. If it is false,
	// the broker handles the request normally.
	p.kafka.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		p.kafka.KeepControl()
		if !down.Load() {
			return nil, nil, false
		}
		rejected.Store(true)
		return nil, errors.New("the broker is down"), true // the error closes the connection
	})
	cart := p.newContainer(t, "shop", "cart-1", "cart")
	cart.print(t, "stdout", orderLines(0, 1000)...)
	p.startCollectors(t)
	p.logs.awaitCount(t, "", 1000)

	down.Store(true)
	cart.print(t, "stdout", orderLines(1000, 1000)...)
	testwait.Eventually(t, "the agent tries to send", rejected.Load)
	// Like the kubelet, kill the agent if it has not exited after the default grace period.
	p.agent.Signal(t, syscall.SIGTERM)
	grace := time.AfterFunc(30*time.Second, p.agent.Kill)
	p.agent.Wait(t)
	grace.Stop()
	cart.print(t, "stdout", orderLines(2000, 1000)...)
	cart.rotate(t)
	cart.print(t, "stdout", orderLines(3000, 1000)...)
	down.Store(false)
	startCollector(t, p.agent)
	p.wantOrders(t, 4000, readBatchLines)
}

// The consumer retries a failed message forever. The logs service must therefore not respond with
// an error to lines that are older than its retention period.
func TestExpiredLinesDoNotBlockTheConsumer(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, "RETENTION=24h")
	cart := p.newContainer(t, "shop", "cart-1", "cart")
	cart.now = cart.now.Add(-48 * time.Hour)
	cart.print(t, "stdout", orderLines(1000, 100)...)
	p.startCollectors(t)
	p.consumer.AwaitLine(t, "Partial success|Exporting failed")
	cart.now = time.Now()
	cart.print(t, "stdout", orderLines(0, 100)...)
	p.wantOrders(t, 100, 0)
}

func TestDirectExportWhileLogsIsDown(t *testing.T) {
	t.Parallel()
	logs := startLogs(t)
	dir := t.TempDir()
	collector := newCollector(t, readConfig(t, "logs-clients.md", "OpenTelemetry Collector",
		"/var/log/shop", dir,
		"/var/lib/otelcol", t.TempDir(),
		"http://127.0.0.1:8086", logs.proxyURL))
	text := strings.Join(orderLines(0, 1000), "\n") + "\n"
	testcheck.NoError(t, os.WriteFile(filepath.Join(dir, "cart.log"), []byte(text), 0o600))
	logs.Kill()
	startCollector(t, collector)
	collector.AwaitLine(t, "Will retry")
	collector.End(t)
	logs.start(t)
	startCollector(t, collector)
	logs.awaitOrders(t, 1000)
	collector.End(t)
	if got := logs.count(t, "log.file.name:=cart.log"); got < 1000 || got > 1000+readBatchLines {
		t.Errorf("logs has %d lines of the file, want 1000 and at most %d duplicates", got, readBatchLines)
	}
}
