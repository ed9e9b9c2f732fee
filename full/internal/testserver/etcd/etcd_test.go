//go:build system

package etcd_test

import (
	"context"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testcheck"
)

const (
	shortTimeout = time.Second / 2 // for a request that should fail
	longTimeout  = time.Minute     // for a request that should succeed
)

// servesReads reports whether a server responds to a linearizable read within the timeout.
func servesReads(t *testing.T, endpoint string, timeout time.Duration) bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	url := "http://" + endpoint + "/v3/kv/range"
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(`{"key":"YQ=="}`))
	must(t, err)
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

func contextWithTimeout(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func TestServerCanBePausedKilledAndRestarted(t *testing.T) {
	c := etcdtest.StartWith(t, etcd.Config{Nodes: 1})
	if leader, err := c.Leader(contextWithTimeout(t)); leader != 0 || err != nil {
		t.Errorf("Leader() = %d, %v; want 0", leader, err)
	}
	endpoint := c.Endpoints()[0]
	if !servesReads(t, endpoint, longTimeout) {
		t.Error("the server does not serve reads after Start")
	}
	must(t, c.Pause(0))
	if servesReads(t, endpoint, shortTimeout) {
		t.Error("the server serves reads while paused")
	}
	if err := c.Kill(0); err != nil { // Kill must also work on a paused process
		t.Fatal(err)
	}
	if servesReads(t, endpoint, shortTimeout) {
		t.Error("the server serves reads after Kill")
	}
	if err := c.Resume(0); err == nil {
		t.Error("Resume of a killed server succeeded, want an error")
	}
	must(t, c.Restart(contextWithTimeout(t), 0))
	if !servesReads(t, endpoint, longTimeout) {
		t.Error("the server does not serve reads after Restart")
	}
}

// The two remaining servers elect a new leader, and the killed server rejoins.
func TestClusterSurvivesKilledLeader(t *testing.T) {
	c := etcdtest.StartWith(t, etcd.Config{Nodes: 3})
	first, err := c.Leader(contextWithTimeout(t))
	must(t, err)
	must(t, c.Kill(first))
	second, err := c.Leader(contextWithTimeout(t))
	if err != nil || second == first {
		t.Errorf("Leader() = %d after node %d was killed (error %v), want another node", second, first, err)
	}
	must(t, c.Restart(contextWithTimeout(t), first))
	for i, endpoint := range c.Endpoints() {
		if !servesReads(t, endpoint, longTimeout) {
			t.Errorf("server %d does not serve", i)
		}
	}
}

// chanWriter sends each write to a channel.
type chanWriter chan string

func (l chanWriter) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

// If another program takes the port while the server is down, Restart retries until its context
// ends.
func TestRestartWaitsForPort(t *testing.T) {
	output := make(chanWriter, 1000)
	c := etcdtest.StartWith(t, etcd.Config{Nodes: 1, Output: output})
	must(t, c.Kill(0))
	ctx, cancel := context.WithCancel(contextWithTimeout(t))
	blocker, err := net.Listen("tcp", c.Endpoints()[0])
	for err != nil && ctx.Err() == nil { // an outgoing connection may hold the port for a while
		blocker, err = net.Listen("tcp", c.Endpoints()[0])
	}
	must(t, err)
	restarted := make(chan error, 1)
	restart := func() { restarted <- c.Restart(ctx, 0) }
	go restart()
	// Wait until etcd has failed to start at least once.
	for !strings.Contains(<-output, "address already in use") {
	}
	cancel()
	if err := <-restarted; err == nil {
		t.Error("Restart succeeded while the port was in use, want an error")
	}
	// The second Restart must succeed once the port is free.
	ctx = contextWithTimeout(t)
	go restart()
	for !strings.Contains(<-output, "address already in use") {
	}
	blocker.Close()
	if err := <-restarted; err != nil {
		t.Error(err)
	}
}

// Advertise is called for every link, and its result replaces the server's address.
func TestAdvertise(t *testing.T) {
	var links []etcd.Link
	advertise := func(node int, link etcd.Link, listen string) (string, error) {
		links = append(links, link)
		if link == etcd.Client {
			return "client.test:1", nil
		}
		return listen, nil
	}
	c := etcdtest.StartWith(t, etcd.Config{Nodes: 1, Advertise: advertise})
	if want := []etcd.Link{etcd.Client, etcd.Peer}; !slices.Equal(links, want) {
		t.Errorf("Advertise was called for %v, want %v", links, want)
	}
	if got, want := c.Endpoints(), []string{"client.test:1"}; !slices.Equal(got, want) {
		t.Errorf("endpoints %v, want %v", got, want)
	}
}

func TestStartExplainsFailures(t *testing.T) {
	start := func(config etcd.Config) string {
		t.Helper()
		config.Dir = t.TempDir()
		c, err := etcd.Start(contextWithTimeout(t), config)
		if err == nil {
			c.Close()
			t.Fatalf("Start(%+v) succeeded, want an error", config)
		}
		return err.Error()
	}
	if got, want := start(etcd.Config{Nodes: 2}), "want 1 or 3"; !strings.Contains(got, want) {
		t.Errorf("error %q, want %q", got, want)
	}
	// The test binary stands in for a broken etcd. It rejects the flags and exits.
	program, err := os.Executable()
	must(t, err)
	got, want := start(etcd.Config{Program: program}), "flag provided but not defined"
	if !strings.Contains(got, want) {
		t.Errorf("Start failed with %q, want the program's last output %q", got, want)
	}
	t.Setenv("PATH", "")
	if got, want := start(etcd.Config{}), "apt-get install etcd-server"; !strings.Contains(got, want) {
		t.Errorf("error %q, want %q", got, want)
	}
}

// A full cluster rejects writes but serves reads. It accepts writes again after Drain.
func TestFillAndDrain(t *testing.T) {
	c, err := etcd.Start(t.Context(), etcd.Config{Dir: t.TempDir(), Nodes: 1, QuotaBytes: 16 << 20})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	post := func(path, body string) int {
		t.Helper()
		response, err := http.Post("http://"+c.Endpoints()[0]+path, "application/json", strings.NewReader(body))
		must(t, err)
		response.Body.Close()
		return response.StatusCode
	}
	// etcd's JSON gateway expects base64, in which YQ== stands for "a".
	const put, read = `{"key":"YQ==","value":"YQ=="}`, `{"key":"YQ=="}`
	must(t, c.Fill(t.Context()))
	if status := post("/v3/kv/put", put); status == http.StatusOK {
		t.Error("a write to a full cluster succeeded, want an error")
	}
	if status := post("/v3/kv/range", read); status != http.StatusOK {
		t.Errorf("a read from a full cluster returned %d, want 200", status)
	}
	must(t, c.Drain(t.Context()))
	if status := post("/v3/kv/put", put); status != http.StatusOK {
		t.Errorf("a write after Drain returned %d, want 200", status)
	}
}

var must = testcheck.NoError
