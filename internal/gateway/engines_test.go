//go:build system

package gateway

import (
	"bytes"
	"net/url"
	"os/exec"
	"strings"
	"testing"
)

// Prometheus' own tool has nothing against the metrics.
func TestPromtool(t *testing.T) {
	g := open(t, setup{targets: map[string]*url.URL{"chat": text(t, "")}})
	get(t, g.url+"/chat/")
	_, body := get(t, g.url+"/metrics")
	path, err := exec.LookPath("promtool")
	if err != nil {
		t.Fatalf("%v: apt-get install prometheus", err)
	}
	check := func(metrics string) (string, error) {
		cmd := exec.Command(path, "check", "metrics")
		cmd.Stdin = strings.NewReader(metrics)
		var out bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &out
		err := cmd.Run()
		return out.String(), err
	}
	if out, err := check(body); err != nil || out != "" {
		t.Errorf("promtool: %v\n%s", err, out)
	}
	for _, mutant := range []string{"gateway_requests 1\n", "# HELP a_total A.\n# TYPE a_total counter\na_total{b=\"c} 1\n"} {
		if _, err := check(body + mutant); err == nil {
			t.Errorf("promtool has nothing against %q", mutant)
		}
	}
}
