//go:build system

package system

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testrelease"
	"dongne/full/internal/testutil/testwait"
)

// Each release has an archive with a data directory for each of its services. A service stored one
// sample before a clean stop, which saves a snapshot, and another one before it was killed.
var sampleWords = []string{"before", "after"}

// referencesFile is in each of those directories' parent, and maps "SERVICE WORD" to a reference.
const referencesFile = "references.json"

// A sample stores something with a word in one service. The function store returns a reference,
// such as a path, with which check finds it again.
type sample struct {
	store func(c servetest.Client, word string) (reference string)
	check func(c servetest.Client, word, reference string)
}

// samples are by the service's directory. Their client is the user admin.
var samples = map[string]sample{
	"auth": {
		store: func(c servetest.Client, word string) string {
			c.Post("/signup", map[string]string{"login": word, "password": upgradePassword}).Want(202)
			return word
		},
		check: func(c servetest.Client, _, login string) { logInWith(c, login, upgradePassword) },
	},
	"chat": {
		store: func(c servetest.Client, word string) string {
			room := c.Post("/rooms", `{"kind":"group","name":"trip"}`).Want(201)
			messages := "/rooms/" + idOf(room) + "/messages"
			c.Post(messages, map[string]string{"text": word}).Want(201)
			return messages
		},
		check: wantWordAtPath,
	},
	"geo": {
		store: func(c servetest.Client, word string) string {
			const square = `{"type":"FeatureCollection","features":[{"type":"Feature","id":"a",
				"properties":{"name":%q},"geometry":{"type":"Polygon",
				"coordinates":[[[127,37],[128,37],[128,38],[127,38],[127,37]]]}}]}`
			day := map[string]string{"before": "2020-01-01", "after": "2021-01-01"}[word]
			upload := "/datasets?id=id&name=name&activate=true&force=true&valid_from=" + day
			c.Post(upload, fmt.Sprintf(square, word)).Want(202)
			lookup := "/lookup?lon=127.5&lat=37.5&at=" + day
			testwait.Eventually(c.T, "the dataset is active", func() bool {
				return strings.Contains(c.Get(lookup).Body, word)
			})
			return lookup
		},
		check: wantWordAtPath,
	},
	"logs": {
		store: func(c servetest.Client, word string) string {
			c.Post("/ingest", map[string]string{"msg": word}).Want(200)
			return "/search?from=2026-01-01T00:00:00Z&q=" + word
		},
		check: wantWordAtPath,
	},
	"pay": {
		store: func(c servetest.Client, word string) string {
			c.Post("/accounts", bankAccount, "Idempotency-Key", "bank").Want(201)
			c.Post("/accounts", `{"id":"`+word+`","currency":"KRW"}`, "Idempotency-Key", word).Want(201)
			return idOf(payInto(c, word))
		},
		check: func(c servetest.Client, word, transfer string) {
			payInto(c, word).WantText(transfer) // a retry
			c.Get("/accounts/" + word).Want(200).WantText(`"posted":{"amount":"5000"`)
		},
	},
	"search": {
		store: func(c servetest.Client, word string) string {
			c.Put("/documents/"+word, map[string]string{"title": word, "region": "seocho"}).Want(200)
			return "/search?q=" + word
		},
		check: wantWordAtPath,
	},
	"examples/desk": {
		store: func(c servetest.Client, word string) string {
			question := `{"kind":"question","values":{"text":"` + word + `"}}`
			created := servetest.Decode[struct{ ID int }](c.Post("/cases", question).Want(200))
			return fmt.Sprint("/cases/", created.ID)
		},
		check: wantWordAtPath,
	},
	"examples/market": {
		store: func(c servetest.Client, word string) string {
			offer := `{"title":"` + word + `","category":"home","price":9000}`
			return "/listings/" + idOf(c.Post("/listings", offer).Want(200))
		},
		check: wantWordAtPath,
	},
	"examples/photos": {
		store: func(c servetest.Client, _ string) string {
			photo, err := os.ReadFile("examples/photos/engine/testdata/palette.png")
			testcheck.NoError(c.T, err)
			return "/photos/" + idOf(c.Post("/photos", photo).Want(201))
		},
		check: func(c servetest.Client, _, path string) { c.Get(path).Want(200) },
	},
}

func wantWordAtPath(c servetest.Client, word, path string) {
	c.T.Helper()
	c.Get(path).Want(200).WantText(`:"` + word + `"`)
}

func payInto(c servetest.Client, account string) *servetest.Reply {
	body := `{"from":"bank","to":"` + account + `","amount":{"amount":"5000","currency":"KRW"}}`
	return c.Post("/transfers", body, "Idempotency-Key", "to-"+account).Want(201)
}

// newSampleProcess returns a service on its subdirectory of data. The market gets a fake geo.
func newSampleProcess(t *testing.T, binary, data string, env ...string) *servetest.Process {
	service := filepath.Base(binary)
	if service == "market" {
		geo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, `{"regions":[{"id":"a"}]}`)
		}))
		t.Cleanup(geo.Close)
		env = append(env, "GATEWAY_URL="+geo.URL)
	}
	env = append(env, "SOURCE="+t.TempDir()) // so geo builds no sample country
	return newProcess(t, binary, append(env, "DATA_DIR="+filepath.Join(data, service))...)
}

// storedServices is a copy of a release's archive.
type storedServices struct {
	data       string
	references map[string]string
}

func servicesArchive(commit string) string {
	return "test/system/testdata/" + commit + "/services.tar.gz"
}

func unpackServices(t *testing.T, commit string) storedServices {
	s := storedServices{data: servetest.Stored(t, servicesArchive(commit))}
	text := readFile(t, filepath.Join(s.data, referencesFile))
	testcheck.NoError(t, json.Unmarshal([]byte(text), &s.references))
	return s
}

// check checks the samples of the service in dir, which p runs.
func (s storedServices) check(t *testing.T, dir string, p *servetest.Process) {
	c := p.Client(t).As("admin")
	c.AwaitReady()
	for _, word := range sampleWords {
		samples[dir].check(c, word, s.references[dir+" "+word])
	}
}

// releasedServices returns the directories of the services that a release has.
func releasedServices(release testrelease.Release) []string {
	if release.Number == "0.1.0" {
		return []string{"auth", "chat", "geo", "logs", "pay", "search"}
	}
	return serviceDirs()
}

// TestStoredServices opens the data of every release. With -update, it first writes the missing
// archives.
func TestStoredServices(t *testing.T) {
	for _, release := range testrelease.All(t, ".") {
		t.Run(release.Number, func(t *testing.T) {
			t.Parallel()
			if _, err := os.Stat(servicesArchive(release.Commit)); err != nil && *update {
				writeServicesArchive(t, release)
			}
			stored := unpackServices(t, release.Commit)
			for _, dir := range releasedServices(release) {
				p := newSampleProcess(t, servetest.Program(t, "dongne/full/"+dir), stored.data)
				p.Start(t)
				stored.check(t, dir, p)
				p.End(t)
			}
		})
	}
}

// writeServicesArchive builds a release from the git history, and stores the samples with it.
func writeServicesArchive(t *testing.T, release testrelease.Release) {
	source := checkOutRelease(t, release.Commit, ".")
	data := t.TempDir()
	references := map[string]string{}
	for _, dir := range releasedServices(release) {
		binary := filepath.Join(buildRelease(t, source, "./"+dir), programName(dir))
		p := newSampleProcess(t, binary, data)
		p.Dir = source // the desk reads its kinds from there
		for i, stop := range []func(){func() { p.End(t) }, p.Kill} {
			p.Start(t)
			c := p.Client(t).As("admin")
			c.AwaitReady()
			references[dir+" "+sampleWords[i]] = samples[dir].store(c, sampleWords[i])
			stop()
		}
	}
	text, err := json.Marshal(references)
	testcheck.NoError(t, err)
	testcheck.NoError(t, os.WriteFile(filepath.Join(data, referencesFile), text, 0o644))
	archive := servicesArchive(release.Commit)
	testcheck.NoError(t, os.MkdirAll(filepath.Dir(archive), 0o755))
	(&servetest.Process{Binary: "tar"}).MustRun(t, "-czf", archive, "-C", data, ".")
}
