//go:build system

package test

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A prometheus is a client of a real Prometheus.
type prometheus struct{ Client }

// startPrometheus scrapes with the manual's configuration for the shop, and with the given jobs.
func startPrometheus(t *testing.T, shop *Process, jobs string) prometheus {
	config := strings.NewReplacer(
		"localhost:8080", shop.Addr(),
		"/etc/prometheus/dongne-key", filepath.Join(shop.DataDir(), "access-key"),
		"15s", "1s",
	).Replace(pageBlocks(t, "monitor.md", "Prometheus", "yaml"))
	p := &Process{Binary: "prometheus", Dir: t.TempDir()}
	must(t, os.WriteFile(filepath.Join(p.Dir, "config.yml"), []byte(config+jobs), 0o600))
	p.Args = []string{"--config.file=config.yml", "--web.listen-address=127.0.0.1:0"}
	p.Launch(t)
	addr := p.AwaitLine(t, `msg="Listening on" address=(\S+)`)[1]
	p.AwaitLine(t, "Server is ready")
	return prometheus{newClient(t, "http://"+addr)}
}

// await repeats a query until its results have exactly these values of a label.
func (p prometheus) await(query, label string, want ...string) {
	p.t.Helper()
	type response struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	eventually(p.t, fmt.Sprintf("%s has the %s %q", query, label, want), func() bool {
		var got []string
		reply := p.Get("/api/v1/query?query=" + url.QueryEscape(query)).Want(200)
		for _, series := range decode[response](reply).Data.Result {
			got = append(got, series.Metric[label])
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	})
}

func checkMetrics(t *testing.T, c Client, path string) {
	t.Helper()
	check := exec.Command("promtool", "check", "metrics")
	check.Stdin = strings.NewReader(c.As("prometheus").Get(path).Want(200).Body)
	if output, err := check.CombinedOutput(); err != nil {
		t.Errorf("promtool check metrics fails for %s: %v\n%s", path, err, output)
	}
}

func TestPrometheusScrapesTheShopAndAService(t *testing.T) {
	const secret = "PEER_SECRET=0123456789abcdef"
	shop, peer := startShop(t), startService(t, "chat", secret)
	stranger := startService(t, "chat") // It rejects the secret.
	peers := "PEERS=near=" + peer.URL() + ",lost=" + stranger.URL()
	chat := startService(t, "chat", secret, "NODE_ID=n2", "USER_HEADER=X-Login", peers)
	peer.Client(t).As("anna").Post("/rooms", `{"kind":"group"}`).Want(201)
	p := startPrometheus(t, shop, fmt.Sprintf(`
  - job_name: alone
    basic_auth: {username: prometheus, password_file: %q}
    static_configs: [{targets: [%q], labels: {instance: alone}}]
`, filepath.Join(chat.DataDir(), "access-key"), chat.Addr()))

	c := shop.Client(t)
	admin := c.Bearer(gatewayToken(c, "admin"))
	admin.Get("/chat/rooms/1").Want(404).WantHeader("X-Route", "")
	admin.Get("/chat/rooms/2/messages").Want(404)
	admin.Get("/chat/missing").Want(404)
	admin.Delete("/shop/listings/k1").Want(204)
	admin.Put("/admin/routes/logs/switch", `{"mode":"off"}`).Want(200)
	admin.Get("/logs/search").Want(503)

	services := []string{"auth", "chat", "geo", "logs", "pay", "search"}
	all := slices.Sorted(slices.Values(append([]string{"alone", "gateway"}, services...)))
	p.await("up == 1", "instance", all...)
	p.await(`http_requests_total{instance="gateway", status=~"404|204"} == 1`, "route",
		"/chat/", "DELETE /shop/listings/{key}", "GET /chat/rooms/{room}", "GET /chat/rooms/{room}/messages")
	p.await(`http_requests_total{instance="chat", status="404"} == 1`, "route",
		"GET /rooms/{room}", "GET /rooms/{room}/messages", "none")
	p.await(`journal_syncs_total{instance=~"search|geo"} == 1`, "instance", "search")

	queries := strings.Split(pageBlocks(t, "monitor.md", "Prometheus", "promql"), "\n\n")
	p.await(queries[0]+" == 1", "route", "/logs/")
	p.await(queries[1]+` and on (route) {route="GET /geo/metrics"}`, "route", "GET /geo/metrics")
	p.await(queries[2], "peer", "lost")

	checkMetrics(t, chat.Client(t), "/metrics")
	checkMetrics(t, c, "/metrics")
	for _, service := range services {
		checkMetrics(t, c, "/"+service+"/metrics")
	}
	if log := shop.Stdout() + chat.Stdout(); strings.Contains(log, "/metrics") {
		t.Errorf("the scrapes are in the log:\n%s", log)
	}
}

func TestUsersGetNoMetrics(t *testing.T) {
	c := startShop(t).Client(t)
	c.Post("/auth/signup", authCredentials("anna", authPassword)).Want(202)
	anna := c.Bearer(gatewayToken(c, "anna"))
	for _, path := range []string{"/metrics", "/auth/metrics", "/chat/metrics", "/geo/%6detrics"} {
		c.Get(path, "X-User", "admin").Want(401)
		anna.Get(path).Want(403)
	}
	for _, service := range []string{"auth", "chat", "geo", "logs", "pay", "search"} {
		c := startService(t, service, "USER_HEADER=X-Login").Client(t)
		c.Get("/metrics").Want(401).WantText("access-key")
		if reply := c.Get("/metrics", "X-Login", "anna"); reply.Status != 401 && reply.Status != 403 {
			t.Errorf("in %s, %v; want 401 or 403", service, reply)
		}
		checkMetrics(t, c, "/metrics")
	}
}
