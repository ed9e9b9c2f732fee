//go:build system

package test

// These tests change the files of a running service.

import (
	"regexp"
	"strings"
	"testing"
)

// A wordStore stores a word in a service, and looks for it.
type wordStore struct {
	write func(word string) (method, path string, body any)
	has   func(c Client, word string) bool
}

// responseHas returns a function that looks for a word in the response to path, with WORD replaced.
func responseHas(path string) func(Client, string) bool {
	return func(c Client, word string) bool {
		reply := c.Get(strings.ReplaceAll(path, "WORD", word))
		return reply.Status == 200 && strings.Contains(reply.Body, word)
	}
}

var wordStores = map[string]wordStore{
	"auth": {
		func(word string) (string, string, any) {
			return "POST", "/signup", authCredentials(word, authPassword)
		},
		func(c Client, word string) bool {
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
			return "POST", "/datasets?id=id&name=name",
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
func (s wordStore) store(t *testing.T, p *Process, word string) bool {
	c := p.Client(t).As("admin").With("Content-Type", "application/json")
	method, path, body := s.write(word)
	if path == "/accounts" {
		c = c.With("Idempotency-Key", word)
	}
	reply, err := c.Try(method, path, body)
	return err == nil && reply.Status < 300
}

func (s wordStore) await(t *testing.T, p *Process, word string) {
	t.Helper()
	eventually(t, "the service has "+word, func() bool {
		return s.has(p.Client(t).As("admin"), word)
	})
}

// A fileChange is a shell command, and the command that repairs the data afterwards.
type fileChange struct{ command, repair string }

// saveAgain replaces each journal with a copy.
const saveAgain = `sed -i 's/no such text/x/' $(find data -name '*journal')`

var journalChanges = map[string]fileChange{
	"sed":   {saveAgain, ""},
	"rsync": {"cp -a data copy; rsync -aI copy/ data/", ""},
	"swap":  {"cp -a data copy; mv data old && mv copy data", ""},
	"move":  {"mv data old", "rm -rf data && mv old data"},

	"delete":  {"mkdir copy && cp data/*journal copy && rm data/*journal", "cp copy/* data"},
	"shorten": {"mkdir copy && cp data/*journal copy && truncate -s -1 data/*journal", "cp copy/* data"},
}

func runIn(t *testing.T, p *Process, command string) {
	t.Helper()
	(&Process{Binary: "sh", Dir: p.Dir}).MustRun(t, "-c", command)
}

func TestServiceExitsAfterItsJournalChanges(t *testing.T) {
	message := regexp.MustCompile(`changed while in use: (stat )?data/\S*journal`)
	for service, words := range wordStores {
		for name, change := range journalChanges {
			t.Run(service+"/"+name, func(t *testing.T) {
				t.Parallel()
				p := startService(t, service)
				words.store(t, p, "apricot") // The size must count what the start has read too.
				restart(t, p)
				words.store(t, p, "apple")
				runIn(t, p, change.command)
				if words.store(t, p, "banana") {
					t.Fatal("the write was acknowledged")
				}
				if code := p.Wait(t); code != 1 || !message.MatchString(p.Stderr()) {
					t.Errorf("the exit code is %d with %q, want 1 and %s", code, p.Stderr(), message)
				}
				runIn(t, p, change.repair)
				p.Start(t)
				words.await(t, p, "apple")
			})
		}
	}
}

func TestLogsChecksAFullFileBeforeItStartsTheNext(t *testing.T) {
	p := startService(t, "logs")
	lines := strings.Repeat(`{"msg":"`+strings.Repeat("x", 60_000)+`"}`+"\n", 10)
	for range 2 {
		p.Client(t).As("admin").Post("/ingest", lines).Want(200)
	}
	runIn(t, p, journalChanges["shorten"].command)
	if wordStores["logs"].store(t, p, "banana") || p.Wait(t) != 1 {
		t.Error("the write was acknowledged, or the exit code is not 1")
	}
}

// The purchase finds the replaced ledger, so the next start must finish that sale.
func TestShopStopsAfterItsLedgerIsReplaced(t *testing.T) {
	t.Parallel()
	s := deployShop(t)
	s.trade()
	buyer := s.as("buyer1")
	s.run("sed -i 's/no such text/x/' " + liveLedger)
	reply, err := buyer.Try("POST", "/shop/purchases", `{"listing":"seller1:kept","price":1000}`)
	if err == nil && reply.Status < 500 {
		t.Errorf("%v; want a failure", reply)
	}
	const message = liveLedger + " was replaced"
	if code := s.gateway.Wait(t); code != 1 || !strings.Contains(s.gateway.Stderr(), message) {
		t.Errorf("the exit code is %d with %q, want 1 and %q", code, s.gateway.Stderr(), message)
	}

	s.gateway.Start(t)
	s.gateway.End(t)
	s.restore(liveBackup)
	s.as("seller1").Get("/shop/sales").WantText("seller1:kept")
	s.as("seller1").Get("/pay/accounts/acct_seller1:KRW").WantText(`"3000"`)
	s.as("buyer1").Get("/pay/accounts/acct_buyer1:KRW").WantText(`"7000"`)
}

func TestShopStopsAfterItsSalesAreReplaced(t *testing.T) {
	t.Parallel()
	p := startShop(t, "DATA_DIR=data")
	sellBike(p.Client(t), "first")
	c := p.Client(t)
	admin, anna := c.Bearer(gatewayToken(c, "admin")), c.Bearer(gatewayToken(c, "anna"))
	admin.Put("/shop/listings/second", shopBike).Want(204)
	runIn(t, p, "sed -i s/x/x/ data/shop/journal")
	buyBike(anna, "admin:second").WantProblem(503, "outcome-unknown")
	if code := p.Wait(t); code != 1 || !strings.Contains(p.Stderr(), "changed while in use") {
		t.Errorf("the exit code is %d with %q, want 1 and the cause", code, p.Stderr())
	}

	p.Start(t)
	c = p.Client(t)
	c.Bearer(gatewayToken(c, "anna")).Get("/pay/accounts/acct_anna:KRW").WantText(`"1000"`)
}

func TestReadingFilesStopsNoService(t *testing.T) {
	const commands = "cp -a data copy; cp -al data links; tar -cf data.tar data; rsync -a data/ mirror/; " +
		"chmod -R g+r data; find data -type f -exec touch -c {} +; rm -r links mirror copy data.tar"
	for service, words := range wordStores {
		t.Run(service, func(t *testing.T) {
			t.Parallel()
			p := startService(t, service)
			eventually(t, "the first write", func() bool { return words.store(t, p, "apple") })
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
