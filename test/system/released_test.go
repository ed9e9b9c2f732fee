//go:build system

package system

// These tests keep the promise that programs written against a release keep working. Each file in
// testdata/69627d4 lists one part of what that release offered, one item per line, and each test
// checks that today's tree still offers every item. Never remove a line. The stored formats are
// tested next to the code that reads them.

import (
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/testserver/etcd/etcdtest"
	"dongne/internal/yaml"
)

var goTool = &servetest.Process{Binary: "go"}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// checkReleased checks that every item in a file of released items still exists. Each line of the
// file is "subject: item". The function list returns the items that a subject has today.
func checkReleased(t *testing.T, file string, list func(t *testing.T, subject string) []string) {
	today := map[string][]string{}
	for line := range strings.Lines(readFile(t, "test/system/testdata/69627d4/"+file)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		subject, item, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if today[subject] == nil {
			today[subject] = list(t, subject)
		}
		if !slices.Contains(today[subject], item) {
			t.Errorf("%s no longer has %s", subject, item)
		}
	}
}

func TestReleasedRoutes(t *testing.T)   { checkReleased(t, "routes.txt", listRoutes) }
func TestReleasedOptions(t *testing.T)  { checkReleased(t, "options.txt", listOptions) }
func TestReleasedProblems(t *testing.T) { checkReleased(t, "problems.txt", listStrings) }
func TestReleasedMetrics(t *testing.T)  { checkReleased(t, "metrics.txt", listMetrics) }
func TestReleasedAPI(t *testing.T)      { checkReleased(t, "api.txt", listAPI) }

// listRoutes returns the method, path and ID of the operations in a directory's OpenAPI spec. Each
// service's own tests compare the spec with the route table.
func listRoutes(t *testing.T, dir string) (routes []string) {
	spec, err := yaml.Parse([]byte(readFile(t, filepath.Join(dir, "openapi.yaml"))))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range spec.Get("paths").Children() {
		for _, method := range path.Children() {
			if id := method.Get("operationId").Text(); id != "" {
				routes = append(routes, strings.ToUpper(method.Key)+" "+path.Key+" "+id)
			}
		}
	}
	return routes
}

var (
	flagHelp     = regexp.MustCompile(`(?m)^  -?(-[\w-]+).*(?:\n    \t.*)*`)
	flagDefault  = regexp.MustCompile(`\(default (.+)\)$`)
	variableHelp = regexp.MustCompile(`(?m)^  ([A-Z][A-Z0-9_]+)  +(?:(\S+)  +)?\S`)
)

// listOptions returns the flags and variables that a command prints with -h, with their defaults.
// The command is a package directory, followed by the subcommand if there is one.
func listOptions(t *testing.T, command string) (options []string) {
	words := strings.Fields(command + " -h")
	result := (&servetest.Process{Binary: servetest.Program(t, "./"+words[0])}).Run(t, words[1:]...)
	help := result.Stdout + result.Stderr
	for _, flag := range flagHelp.FindAllStringSubmatch(help, -1) {
		options = append(options, flag[1])
		if value := flagDefault.FindStringSubmatch(flag[0]); value != nil {
			options = append(options, flag[1]+"="+value[1])
		}
	}
	for _, variable := range variableHelp.FindAllStringSubmatch(help, -1) {
		options = append(options, variable[1]+"="+variable[2])
	}
	return options
}

// listStrings returns the string literals in all of this module's packages that a program links. If
// a released problem code is not among the literals, the program can no longer send that code. The
// services' own tests check when each code is sent.
func listStrings(t *testing.T, dir string) (literals []string) {
	const format = `{{if .Module}}{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}`
	for name := range strings.Lines(goTool.MustRun(t, "list", "-deps", "-f", format, "./"+dir)) {
		source := readFile(t, strings.TrimSpace(name))
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(name, -1, len(source)), []byte(source), nil, 0)
		for _, kind, text := s.Scan(); kind != token.EOF; _, kind, text = s.Scan() {
			if literal, err := strconv.Unquote(text); err == nil {
				literals = append(literals, literal)
			}
		}
	}
	return literals
}

var metricType = regexp.MustCompile(`(?m)^# TYPE (.*)$`)

// listMetrics starts a program and returns the names and types of its metrics. The command is a
// package directory, followed by arguments and environment variables. $ETCD and $AUTH in the
// command are replaced with the addresses of test servers.
func listMetrics(t *testing.T, command string) (metrics []string) {
	auth := servetest.NewAuth(t)
	command = os.Expand(command, func(name string) string {
		if name == "ETCD" {
			return etcdtest.Start(t, 1).Endpoints()[0]
		}
		return auth.URL
	})
	words := strings.Fields(command)
	p := newProcess(t, servetest.Program(t, "./"+words[0]), words[1:]...)
	p.Start(t)
	defer p.Kill()
	reply := p.Client(t).Get("/metrics").Want(200)
	for _, metric := range metricType.FindAllStringSubmatch(reply.Body, -1) {
		metrics = append(metrics, metric[1])
	}
	return metrics
}
