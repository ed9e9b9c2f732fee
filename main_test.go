package main

import (
	"net"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// The standard library has no YAML parser, but paths and methods are easy to find by line.
func TestSpecsHaveTheRoutes(t *testing.T) {
	for name := range services {
		source := readFile(t, name+"/main.go")
		if !strings.Contains(source, "serve.Route") {
			continue // This service has its own server.
		}
		// Every service has /health. Metrics and a home page are not part of the API.
		served := slices.DeleteFunc(findAll(`Pattern: +"(.*?)"`, source), func(route string) bool {
			return route == "GET /health" || route == "GET /metrics" || route == "GET /{$}"
		})
		var documented []string
		var path string
		const keys = `(?m)^ +(/\S*|get|post|put|patch|delete):`
		for _, key := range findAll(keys, readFile(t, name+"/openapi.yaml")) {
			if strings.HasPrefix(key, "/") {
				path = key
			} else if path != "/health" && path != "/openapi.yaml" { // Package serve adds these.
				documented = append(documented, strings.ToUpper(key)+" "+path)
			}
		}
		if diff := cmp.Diff(served, documented, cmpopts.SortSlices(strings.Compare)); diff != "" {
			t.Errorf("the routes of %s (-main.go +openapi.yaml):\n%s", name, diff)
		}
	}
}

func TestBadSettingsStartNothing(t *testing.T) {
	used := httptest.NewServer(nil)
	defer used.Close()
	_, usedPort, _ := net.SplitHostPort(used.Listener.Addr().String())
	for _, setting := range [][2]string{
		{"HOST", "0.0.0.0"}, {"PORT", "65536"}, {"PORT", usedPort}, {"DATA_DIR", "main.go"},
		{"LOG_LEVEL", "loud"},
		{"ADMIN", "Bad Name"}, {"TRUSTED_PROXIES", "localhost"}, {"TRUSTED_PROXIES", "10.0.0.1/8"},
		{"TRUSTED_PROXIES", "::ffff:10.0.0.1"}, {"TRUSTED_PROXIES", "fe80::1%eth0"},
	} {
		env := map[string]string{"PORT": "0"}
		env[setting[0]] = setting[1]
		var log strings.Builder
		err := run(t.Context(), func(name string) string { return env[name] }, mode{isDemo: true}, &log)
		if !strings.Contains(err.Error(), setting[0]) || log.Len() > 0 {
			t.Errorf("run(%v) = %v, and logged %q, want only an error", env, err, &log)
		}
	}
}

// findAll returns the first group of each match.
func findAll(pattern, text string) (groups []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return groups
}

func readFile(t *testing.T, name string) string {
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(data), "\r", "")
}
