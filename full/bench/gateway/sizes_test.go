package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// BenchmarkSizes measures the small system and the full system, each in a new clone of the last
// commit. Run it with: go test -run none -bench Sizes -benchtime 1x -timeout 30m ./gateway
func BenchmarkSizes(b *testing.B) {
	b.Run("small", func(b *testing.B) { measureSize(b, ".") })
	b.Run("full", func(b *testing.B) { measureSize(b, "full") })
}

func measureSize(b *testing.B, moduleDir string) {
	dir := b.TempDir()
	clone, routes := filepath.Join(dir, "clone"), filepath.Join(dir, "routes.json")
	must(exec.Command("git", "clone", "../../..", clone).Output())
	must(0, os.WriteFile(routes, []byte(`{"defaults":{"rates":[]}}`), 0o600))
	addrs, ports, err := proc.FreeAddrs(1)
	must(0, err)
	env := []string{"HOST=127.0.0.1", "PORT=" + ports[0], "DATA_DIR=data", "ADMIN_ADDR=off",
		"ROUTES=" + routes, "GOFLAGS=", "GOCACHE=" + filepath.Join(dir, "cache"),
		"DEMO=true"} // only the full system reads this

	// start returns the gateway without the go command, and the time until auth responds.
	start := func() (gateway *proc.Process, stop func(), elapsed time.Duration) {
		begin := time.Now()
		pidFile := filepath.Join(dir, "pid")
		launcher := fmt.Sprintf(`sh -c 'echo $$ >%s; exec "$0"'`, pidFile)
		p := must(proc.Start(env, "go", "-C", filepath.Join(clone, moduleDir), "run", "-exec", launcher, "."))
		b.Cleanup(p.Kill)
		must(0, p.WaitUntil(b.Context(), func() error {
			_, err := load.Get(b.Context(), addrs[0], "/auth/.well-known/jwks.json")
			return err
		}))
		elapsed = time.Since(begin)
		time.Sleep(10 * time.Second) // The other services start, and the full system loads its demo.
		pid := must(strconv.Atoi(strings.TrimSpace(string(must(os.ReadFile(pidFile))))))
		return proc.FromPid(pid), func() {
			syscall.Kill(pid, syscall.SIGTERM)
			p.WaitUntil(b.Context(), func() error { return os.ErrExist }) // returns at the exit
		}, elapsed
	}
	gateway, stop, cold := start()
	var warm []float64
	for range 3 {
		stop()
		var elapsed time.Duration
		gateway, stop, elapsed = start()
		warm = append(warm, elapsed.Seconds())
	}
	defer stop()
	slices.Sort(warm)
	b.ReportMetric(cold.Seconds(), "cold-s")
	b.ReportMetric(report.Median(warm), "warm-s")
	b.ReportMetric(must(gateway.Memory()).RSS/1e6, "resident-MB")

	const users, requestsPerUser = 8, 3000
	var headers [users]string
	for i := range headers {
		headers[i] = addUserWithRoom(b.Context(), addrs[0], fmt.Sprint("user", i))
	}
	begin, before := time.Now(), must(gateway.CPU())
	must(0, load.RunClients(b.Context(), addrs[0], users, func(conn *load.HTTP, user int) error {
		for i := range requestsPerUser {
			must(conn.Expect(200, "GET", fmt.Sprint("/chat/rooms?limit=", 1+i%50), headers[user], nil))
		}
		return nil
	}))
	cpu := must(gateway.CPU()) - before
	b.ReportMetric(float64(cpu.Microseconds())/(users*requestsPerUser), "CPU-µs/request")
	b.ReportMetric(users*requestsPerUser/time.Since(begin).Seconds(), "requests/s")
	b.ReportMetric(must(gateway.Memory()).RSS/1e6, "loaded-MB")
}

// addUserWithRoom returns the header with the new user's token.
func addUserWithRoom(ctx context.Context, addr, login string) string {
	const isJSON = "Content-Type: application/json\r\n"
	conn := must(load.DialHTTP(ctx, addr))
	defer conn.Close()
	credentials := fmt.Appendf(nil, `{"login":%q,"password":"sunny day in seoul"}`, login)
	must(conn.Expect(202, "POST", "/auth/signup", isJSON, credentials))
	body := must(conn.Expect(200, "POST", "/auth/login", isJSON, credentials))
	var tokens map[string]any
	must(0, json.Unmarshal(body, &tokens))
	header := fmt.Sprintf("Authorization: Bearer %s\r\n", tokens["access_token"])
	must(conn.Expect(201, "POST", "/chat/rooms", header+isJSON, []byte(`{"kind":"group"}`)))
	return header
}
