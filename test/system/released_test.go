//go:build system

package system

// These tests keep the promise that programs written against a release keep working. Each one lists
// a part of what today's tree offers, and compares it with the pins (see pins_test.go). The stored
// formats are tested next to the code that reads them.

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/sharedlog/store"
	"dongne/internal/testserver/etcd/etcdtest"
	"dongne/internal/testserver/postgres/postgrestest"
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

func TestReleasedRoutes(t *testing.T) {
	checkPins(t, "routes.txt", documentedPrograms, listRoutes)
}

func TestReleasedOptions(t *testing.T) {
	commands := append([]string{"deploy"}, documentedPrograms...)
	for program, subcommands := range map[string]string{
		".":         "backup restore move new take",
		"auth":      "backup restore move",
		"chat":      "backup restore move erase",
		"geo":       "backup restore generate build narrow lookup diff",
		"logs":      "backup restore move ingest search delete",
		"maelstrom": "check test sim mutants services serve analyze demo",
		"pay":       "backup restore move",
		"search":    "backup restore move generate load find rebuild",

		"examples/desk":   "backup restore move",
		"examples/market": "backup restore move",
		"examples/photos": "backup restore move",
	} {
		for subcommand := range strings.FieldsSeq(subcommands) {
			commands = append(commands, program+" "+subcommand)
		}
	}
	slices.Sort(commands)
	checkPins(t, "options.txt", commands, listOptions)
}

func TestReleasedProblems(t *testing.T) {
	codesByPackage := map[string][]string{}
	checkPins(t, "problems.txt", documentedPrograms, func(t *testing.T, dir string) []string {
		return listProblemCodes(t, dir, codesByPackage)
	})
}

func TestReleasedMetrics(t *testing.T) {
	commands := []string{
		". geo GEO_URL=$AUTH AUTH_URL=$AUTH", "auth", "chat", "geo", "logs", "pay", "search",
		"examples/desk", "examples/market GATEWAY_URL=$AUTH", "examples/photos",
	}
	checkPins(t, "metrics.txt", commands, listMetrics)
}

// The required run leaves this test out, because it needs etcd and PostgreSQL.
func TestReleasedMetricsOnDatabases(t *testing.T) {
	commands := []string{"chat STORE=etcd://$ETCD", "pay STORE=$POSTGRES"}
	checkPins(t, "metrics-databases.txt", commands, listMetrics)
}

func TestReleasedAPI(t *testing.T) {
	checkPins(t, "api.txt", listPublicPackages(t), listAPI)
}

func TestReleasedFormats(t *testing.T) {
	checkPins(t, "formats.txt", serviceDirs(), func(_ *testing.T, dir string) (formats []string) {
		for format := range store.NewestFormat(programName(dir)) {
			formats = append(formats, strconv.Itoa(format+1))
		}
		return formats
	})
}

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
	p := &servetest.Process{Binary: servetest.Program(t, "./"+words[0])}
	p.Env = []string{"TZ=UTC"} // one default is the local time zone
	result := p.Run(t, words[1:]...)
	help := result.Stdout + result.Stderr
	for _, flag := range flagHelp.FindAllStringSubmatch(help, -1) {
		options = append(options, flag[1])
		value := flagDefault.FindStringSubmatch(flag[0])
		if value != nil && flag[1] != "-jobs" { // that default is the number of CPUs
			options = append(options, flag[1]+"="+value[1])
		}
	}
	for _, variable := range variableHelp.FindAllStringSubmatch(help, -1) {
		options = append(options, variable[1]+"="+variable[2])
	}
	return options
}

var metricType = regexp.MustCompile(`(?m)^# TYPE (.*)$`)

// listMetrics starts a program and returns the names and types of its metrics. The command is a
// package directory, followed by arguments and environment variables. $ETCD, $POSTGRES and $AUTH in
// the command are replaced with the addresses of test servers.
func listMetrics(t *testing.T, command string) (metrics []string) {
	auth := servetest.NewAuth(t)
	command = os.Expand(command, func(name string) string {
		switch name {
		case "ETCD":
			return etcdtest.Start(t, 1).Endpoints()[0]
		case "POSTGRES":
			return postgrestest.Start(t).URL()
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
