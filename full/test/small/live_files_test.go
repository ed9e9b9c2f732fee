//go:build system

package small

import (
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

// These tests change the files of a running full service. The small ones have the same tests.

// A wordStore stores a word in a service, and looks for it.
type wordStore struct {
	write func(word string) (method, path string, body any)
	has   func(c servetest.Client, word string) bool
}

// responseHas returns a function that looks for a word in the response to path, with WORD replaced.
func responseHas(path string) func(servetest.Client, string) bool {
	return func(c servetest.Client, word string) bool {
		reply := c.Get(strings.ReplaceAll(path, "WORD", word))
		return reply.Status == 200 && strings.Contains(reply.Body, word)
	}
}

var wordStores = map[string]wordStore{
	"auth": {
		func(word string) (string, string, any) {
			return "POST", "/signup", authCredentials(word, authPassword)
		},
		func(c servetest.Client, word string) bool {
			return c.Post("/login", authCredentials(word, authPassword)).Status == 200
		},
	},
	"chat": {
		func(word string) (string, string, any) {
			return "POST", "/rooms", `{"kind":"group","name":"` + word + `"}`
		},
		responseHas("/rooms"),
	},
	"geo": {
		func(word string) (string, string, any) {
			return "POST", "/datasets?id=id&name=name&activate=true&force=true",
				`{"type":"FeatureCollection","features":[{"type":"Feature",` +
					`"properties":{"id":"r","name":"` + word + `"},` +
					`"geometry":{"type":"Polygon","coordinates":[[[0,0],[2,0],[0,2],[0,0]]]}}]}`
		},
		responseHas("/lookup?lon=0.5&lat=0.5"),
	},
	"logs": {
		func(word string) (string, string, any) { return "POST", "/ingest", `{"msg":"` + word + `"}` },
		responseHas("/search"),
	},
	"pay": {
		func(word string) (string, string, any) {
			return "POST", "/accounts", `{"id":"` + word + `","currency":"KRW"}`
		},
		responseHas("/accounts/WORD"),
	},
	"search": {
		func(word string) (string, string, any) {
			return "PUT", "/documents/" + word, `{"title":"a","region":"r"}`
		},
		responseHas("/documents/WORD"),
	},
}

// store reports whether the service has acknowledged the word.
func (s wordStore) store(t *testing.T, p *servetest.Process, word string) bool {
	c := p.Client(t).As("admin").With("Content-Type", "application/json")
	method, path, body := s.write(word)
	if path == "/accounts" {
		c = c.With("Idempotency-Key", word)
	}
	reply, err := c.Try(method, path, body)
	return err == nil && reply.Status < 300
}

func (s wordStore) await(t *testing.T, p *servetest.Process, word string) {
	t.Helper()
	testwait.Eventually(t, "the service has "+word, func() bool {
		return s.has(p.Client(t).As("admin"), word)
	})
}

// A fileChange is a shell command, and the command that repairs the data afterwards.
type fileChange struct{ command, repair string }

// saveAgain replaces the logs, but no temporary file, which could vanish meanwhile.
const saveAgain = `sed -i 's/no such text/x/' $(find data -name '*.log')`

var replacingChanges = map[string]fileChange{
	"sed":   {saveAgain, ""},
	"rsync": {"cp -a data copy; rsync -aI copy/ data/", ""},
	"swap":  {"cp -a data copy; mv data old && mv copy data", ""},
	"move":  {"mv data old", "rm -rf data && mv old data"},
}

func runIn(t *testing.T, p *servetest.Process, command string) {
	t.Helper()
	(&servetest.Process{Binary: "sh", Dir: p.Dir}).MustRun(t, "-c", command)
}

func TestFullServiceStopsWritesAfterItsLogChanges(t *testing.T) {
	for service, words := range wordStores {
		if service == "geo" { // It opens a new file for each dataset.
			continue
		}
		for name, change := range replacingChanges {
			t.Run(service+"/"+name, func(t *testing.T) {
				t.Parallel()
				p := startFull(t, service)
				words.store(t, p, "apple")
				words.await(t, p, "apple")
				runIn(t, p, change.command)
				if words.store(t, p, "banana") || words.store(t, p, "cherry") {
					t.Fatal("a write was acknowledged")
				}
				p.AwaitLine(t, `the log has stopped.*changed while in use: .*data/\S*\.log`)
				p.Kill()
				runIn(t, p, change.repair)
				p.Start(t)
				p.Client(t).AwaitReady()
				words.await(t, p, "apple")
			})
		}
	}
}

func TestReadingFilesStopsNoService(t *testing.T) {
	// A command may fail because a temporary file has vanished.
	const commands = "cp -a data copy; cp -al data links; tar -cf data.tar data; rsync -a data/ mirror/; " +
		"chmod -R g+r data; find data -type f -exec touch -c {} +; rm -r links mirror copy data.tar"
	for service, words := range wordStores {
		t.Run(service, func(t *testing.T) {
			t.Parallel()
			p := startFull(t, service)
			testwait.Eventually(t, "the first write", func() bool { return words.store(t, p, "apple") })
			words.await(t, p, "apple")
			runIn(t, p, commands)
			if !words.store(t, p, "banana") {
				t.Fatal("the write was rejected")
			}
			words.await(t, p, "banana")
			p.Kill()
			p.Start(t)
			words.await(t, p, "banana")
		})
	}
}
