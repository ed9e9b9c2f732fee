//go:build system

package system

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/maelstrom/services/relay"
)

const (
	benchRounds         = 3
	measurementDuration = 4 * time.Second
	benchUsers          = 1000
)

// BenchmarkWriters measures how pay and chat perform with several processes, compared with a single
// process. The processes reach a PostgreSQL server through relays that delay the traffic. If
// DONGNE_BENCH_PROGRAMS is a directory with the programs of another version, the benchmark also
// measures those programs.
//
//	go test -tags system -run '^$' -bench Writers -v -timeout 30m ./test/system
func BenchmarkWriters(b *testing.B) {
	const ms = time.Millisecond
	setups := []benchSetup{
		{roundTrips: []time.Duration{30 * ms}},
		{roundTrips: []time.Duration{30 * ms, 30 * ms}},
		{roundTrips: []time.Duration{30 * ms, 30 * ms, 30 * ms}},
	}
	if other := os.Getenv("DONGNE_BENCH_PROGRAMS"); other != "" {
		setups = append(setups,
			benchSetup{programs: other, roundTrips: setups[0].roundTrips},
			benchSetup{programs: other, roundTrips: setups[2].roundTrips},
		)
	}
	for _, load := range []benchLoad{
		{service: "pay", entry: "direct", shards: 1, clients: 1000},
		{service: "pay", entry: "gateway", shards: 1, clients: 1000},
		{service: "chat", entry: "direct", shards: 4, clients: 1000},
		{service: "chat", entry: "gateway", shards: 4, clients: 1000},
		{service: "chat", entry: "gateway", shards: 4, clients: 96},
		{service: "chat", entry: "gateway", shards: 16, clients: 96},
	} {
		name := fmt.Sprintf("%s/%s/shards=%d/clients=%d", load.service, load.entry, load.shards, load.clients)
		b.Run(name, func(b *testing.B) { compareSetups(b, load, setups) })
	}
}

// A benchLoad is the traffic that all setups get.
type benchLoad struct {
	service string
	// entry is "gateway" if the clients send through the gateway, or "direct" if they send to the
	// processes in turn.
	entry  string
	shards int
	// clients is the number of concurrent clients while the highest rate is measured. With 1,000
	// clients, the rate is limited by a two-core CPU. With 96, the clients mostly wait for the
	// store.
	clients int
}

// A benchSetup selects a version of the programs and a number of processes. Each element of
// roundTrips adds one process, and is that process's round-trip time to the database.
type benchSetup struct {
	programs   string // a directory, or "" for this checkout
	roundTrips []time.Duration
}

func (s benchSetup) String() string {
	if s.programs != "" {
		return fmt.Sprint(s.roundTrips, " other version")
	}
	return fmt.Sprint(s.roundTrips)
}

// compareSetups measures each setup's highest rate, and then its latency at a fixed rate, which is
// half of the first setup's highest rate. It measures the setups in turn for several rounds, and
// prints the medians.
func compareSetups(b *testing.B, load benchLoad, setups []benchSetup) {
	database := postgrestest.StartWith(b, postgres.Config{Settings: []string{"fsync=on"}})
	auth := servetest.NewAuth(b)
	var targets []*benchTarget
	for i, setup := range setups {
		targets = append(targets, setup.start(b, load, database, auth, fmt.Sprint("run", i)))
	}
	highest := make([][]float64, len(setups))
	for range benchRounds {
		for i, target := range targets {
			highest[i] = append(highest[i], target.measureHighestRate(load.clients))
		}
	}
	rate := median(highest[0]) / 2
	p99, failed := make([][]float64, len(setups)), make([][]string, len(setups))
	for range benchRounds {
		for i, target := range targets {
			latency, failures := target.sendAtFixedRate(rate)
			p99[i] = append(p99[i], latency.Seconds()*1000)
			failed[i] = append(failed[i], failures...)
		}
	}
	for i, setup := range setups {
		b.Logf("%-30v highest rate %5.0f/s (%.2f×); at %.0f/s: p99 %4.0f ms (%.2f×), %d failed", setup,
			median(highest[i]), median(highest[i])/median(highest[0]),
			rate, median(p99[i]), median(p99[i])/median(p99[0]), len(failed[i]))
		if len(failed[i]) > 0 {
			b.Logf("the first failure: %s", failed[i][0])
		}
	}
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// A benchTarget is a running setup. It sends each write to the next of its URLs.
type benchTarget struct {
	urls   []string
	writes []benchWrite // one for each user
	client *http.Client
	sent   atomic.Int64
}

type benchWrite struct{ token, path, body string }

func (s benchSetup) start(b *testing.B, load benchLoad, database *postgres.Server,
	auth *servetest.Auth, prefix string) *benchTarget {
	service := load.service
	startProgram := func(name string, args []string, env ...string) string {
		binary := filepath.Join(s.programs, filepath.Base(name))
		if s.programs == "" {
			binary = servetest.Program(b, name)
		}
		env = append(env, "AUTH_URL="+auth.URL, "DATA_DIR="+b.TempDir(), "LOG_LEVEL=warn")
		p := &servetest.Process{Binary: binary, Args: args, Env: env}
		p.Start(b)
		p.Client(b).AwaitReady()
		return p.URL()
	}
	t := &benchTarget{
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2000}},
	}
	for i, roundTrip := range s.roundTrips {
		storeURL := database.URLAt(startDelayRelay(b, database.Addr(), roundTrip)) + "?prefix=" + prefix
		t.urls = append(t.urls, startProgram("dongne/full/"+service, nil, "STORE="+storeURL,
			fmt.Sprint("SHARDS=", load.shards), fmt.Sprint("NODE_ID=n", i),
			"SENDS_PER_SECOND=100000", "WRITES_PER_HOUR=100000"))
	}
	if load.entry == "gateway" {
		routes := filepath.Join(b.TempDir(), "routes.json")
		testcheck.NoError(b, os.WriteFile(routes, []byte(`{"defaults":{"rates":[]}}`), 0o600))
		url := startProgram("dongne/full", []string{service}, "ADMIN_ADDR=off", "ROUTES="+routes,
			strings.ToUpper(service)+"_URL="+strings.Join(t.urls, ","))
		t.urls = []string{url + "/" + service}
	}
	t.createData(servetest.NewClient(b, t.urls[0]), auth, service)
	return t
}

// startDelayRelay starts a relay to a server, and returns the relay's address. The relay adds the
// given time to each round trip.
func startDelayRelay(t testing.TB, addr string, roundTrip time.Duration) string {
	r, err := relay.Listen(func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}, &relay.Stats{})
	testcheck.NoError(t, err)
	t.Cleanup(r.Close)
	r.SetDelay(roundTrip / 2)
	return r.Addr()
}

// createData gives each user a wallet with money, or a room. Their writes go to the next user.
func (t *benchTarget) createData(c servetest.Client, auth *servetest.Auth, service string) {
	const transfer = `{"from":%q,"to":"acct_%s:KRW","amount":{"amount":"%d","currency":"KRW"}}`
	admin := c.Bearer(auth.Token("admin", "pay:write"))
	if service == "pay" {
		admin.Post("/accounts", bankAccount, "Idempotency-Key", "bank").Want(201)
	}
	t.writes = make([]benchWrite, benchUsers)
	var users sync.WaitGroup
	for i := range t.writes {
		user, next := fmt.Sprint("u_", i), fmt.Sprint("u_", (i+1)%benchUsers)
		w := &t.writes[i]
		w.token = auth.Token(user)
		c := c.Bearer(w.token).With("Idempotency-Key", "create")
		users.Go(func() {
			if service == "pay" {
				c.Post("/accounts", fmt.Sprintf(`{"user":%q,"currency":"KRW"}`, user)).Want(201)
				deposit := fmt.Sprintf(transfer, "bank", user, 1_000_000)
				admin.Post("/transfers", deposit, "Idempotency-Key", user).Want(201)
				w.path = "/transfers"
				w.body = fmt.Sprintf(transfer, "acct_"+user+":KRW", next, 1+i%100)
				return
			}
			reply := c.Post("/rooms", fmt.Sprintf(`{"kind":"group","members":[%q]}`, next)).Want(201)
			w.path = "/rooms/" + servetest.Decode[struct{ ID string }](reply).ID + "/messages"
			w.body = fmt.Sprintf(`{"text":"Is bicycle %d still available?"}`, i)
		})
	}
	users.Wait()
}

// write sends one write request. Consecutive calls cycle through all combinations of URL and user.
func (t *benchTarget) write() error {
	n := int(t.sent.Add(1))
	w := t.writes[n/len(t.urls)%len(t.writes)]
	url := t.urls[n%len(t.urls)] + w.path
	request, _ := http.NewRequest(http.MethodPost, url, strings.NewReader(w.body)) // the URL is valid
	request.Header.Set("Authorization", "Bearer "+w.token)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", fmt.Sprint("write", n))
	response, err := t.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusCreated {
		return fmt.Errorf("%s: %s", response.Status, body)
	}
	return err
}

// measureHighestRate returns the number of successful writes per second. Each client sends its next
// write as soon as it has the response to the previous one.
func (t *benchTarget) measureHighestRate(clientCount int) float64 {
	var succeeded atomic.Int64
	var clients sync.WaitGroup
	start := time.Now()
	for range clientCount {
		clients.Go(func() {
			for time.Since(start) < measurementDuration {
				if err := t.write(); err == nil {
					succeeded.Add(1)
				}
			}
		})
	}
	clients.Wait()
	return float64(succeeded.Load()) / time.Since(start).Seconds()
}

// sendAtFixedRate starts each write at its planned time, even if earlier writes are still waiting.
// As in wrk2, a write's latency is measured from its planned time.
func (t *benchTarget) sendAtFixedRate(perSecond float64) (p99 time.Duration, failures []string) {
	latencies := make([]time.Duration, int(perSecond*measurementDuration.Seconds()))
	errs := make([]error, len(latencies))
	var writes sync.WaitGroup
	start := time.Now()
	for i := range latencies {
		planned := start.Add(time.Duration(float64(i) / perSecond * float64(time.Second)))
		time.Sleep(time.Until(planned))
		writes.Go(func() {
			errs[i] = t.write()
			latencies[i] = time.Since(planned)
		})
	}
	writes.Wait()
	for _, err := range errs {
		if err != nil {
			failures = append(failures, err.Error())
		}
	}
	slices.Sort(latencies)
	return latencies[len(latencies)*99/100], failures
}
