//go:build system

package gateway

import (
	"os/exec"
	"strings"
	"testing"
)

func TestMetricsPassPromtool(t *testing.T) {
	w := newWorld(t)
	g := startWithChat(w, textService(w, ""))
	g.Get("/chat/")
	body := g.operator().Get("/metrics").Body
	path, err := exec.LookPath("promtool")
	if err != nil {
		t.Fatalf("%v: apt-get install prometheus", err)
	}
	check := func(metrics string) (string, error) {
		cmd := exec.Command(path, "check", "metrics")
		cmd.Stdin = strings.NewReader(metrics)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	if out, err := check(body); err != nil || out != "" {
		t.Errorf("promtool: %v\n%s", err, out)
	}
	for _, mutant := range []string{
		"gateway_requests 1\n", "# HELP a_total A.\n# TYPE a_total counter\na_total{b=\"c} 1\n",
	} {
		if _, err := check(body + mutant); err == nil {
			t.Errorf("promtool accepted the invalid metrics %q, want an error", mutant)
		}
	}
}
