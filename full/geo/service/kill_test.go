//go:build system

package service

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/geo/archive"
	"dongne/full/geo/demo"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
)

// A publisher repeatedly uploads and activates the demo country. Region r0001 has a different name
// in each upload, so the name of that region serves as the name of the dataset.
type publisher struct {
	*servetest.Process
	file         string
	sent         int
	allowedNames []string       // the active dataset must have one of these names
	known        []namedVersion // the most recent datasets
	pending      archive.Run    // an acknowledged run that might not have finished
	pendingName  string         // the name in the pending run's dataset
}

// A namedVersion is a dataset's version, and the name that region r0001 has in that dataset.
type namedVersion struct{ name, version string }

const (
	maxKnown  = 10    // use only recent datasets, because geo deletes old ones
	firstName = "새빛동" // the original name of r0001
)

// send sends a request and decodes the response. It returns false if there is no response, because
// geo was killed.
func (p *publisher) send(t *testing.T, method, path, body string, into any) bool {
	reply, err := p.Client(t).Try(method, path, body)
	if err != nil {
		return false
	}
	if err := json.Unmarshal([]byte(reply.Body), into); err != nil || reply.Status/100 != 2 {
		t.Errorf("got %v and the decoding error %v, want a 2xx JSON response", reply, err)
	}
	return true
}

// publishOne uploads a new dataset, or activates a recent one. It returns false if geo was killed.
func (p *publisher) publishOne(t *testing.T, rng *rand.Rand) bool {
	if n := len(p.known); n > 0 && rng.IntN(2) == 0 {
		earlier := p.known[rng.IntN(n)]
		p.allowedNames = append(p.allowedNames, earlier.name)
		if !p.send(t, "POST", "/datasets/"+earlier.version+"/activate", "", new(struct{})) {
			return false
		}
		p.allowedNames = []string{earlier.name}
		return true
	}
	p.sent++
	name := fmt.Sprint("동", p.sent)
	p.allowedNames = append(p.allowedNames, name)
	if !p.send(t, "POST", "/datasets?valid_from=2026-01-01&activate=true",
		strings.Replace(p.file, firstName, name, 1), &p.pending) {
		return false
	}
	p.pendingName = name
	return p.awaitPendingRun(t)
}

// awaitPendingRun waits until the pending run has activated its dataset. It returns false if geo
// was killed.
func (p *publisher) awaitPendingRun(t *testing.T) bool {
	for ; p.pending.State == archive.Running && !t.Failed(); <-time.After(time.Millisecond) {
		if !p.send(t, "GET", "/runs/"+p.pending.ID, "", &p.pending) {
			return false
		}
	}
	if p.pending.State == archive.Done {
		p.allowedNames = []string{p.pendingName}
		p.known = append(p.known, namedVersion{name: p.pendingName, version: p.pending.Version})
		p.known = p.known[max(0, len(p.known)-maxKnown):]
	} else if p.pending.ID != "" {
		t.Errorf("run = %+v, want it done", p.pending)
	}
	p.pending = archive.Run{}
	return true
}

// checkActive fails the test unless the active dataset has an allowed name. If a version is known
// for that name, the active dataset must have that version.
func (p *publisher) checkActive(t *testing.T) {
	t.Helper()
	var region struct {
		Properties struct{ Name, Version string }
	}
	if !p.send(t, "GET", "/regions/r0001?tolerance=1000", "", &region) {
		t.Fatal("GET /regions/r0001 got no response")
	}
	active := region.Properties
	i := slices.IndexFunc(p.known, func(k namedVersion) bool { return k.name == active.Name })
	wrongVersion := i >= 0 && p.known[i].version != active.Version
	if !slices.Contains(p.allowedNames, active.Name) || wrongVersion {
		t.Fatalf("the active dataset is %+v, want one of %v; versions: %v", active, p.allowedNames, p.known)
	}
}

// awaitAllRuns waits until all runs have finished, including the runs of uploads that geo did not
// acknowledge before it was killed.
func (p *publisher) awaitAllRuns(t *testing.T) {
	t.Helper()
	testwait.Eventually(t, "all runs end", func() bool {
		reply := p.Client(t).Get("/datasets").Want(200)
		if strings.Contains(reply.Body, `"damaged"`) {
			t.Fatalf("got %v, want no damaged files", reply)
		}
		return !strings.Contains(reply.Body, `"state":"running"`)
	})
}

// maxKills limits DONGNE_KILLS, because each kill takes half a second.
const maxKills = 200

// TestKilled kills geo at random moments during uploads, builds and activations. After each
// restart, the old or the new dataset must be active, and every acknowledged upload must eventually
// become active. DONGNE_KILLS sets the number of kills (default 3), and DONGNE_SEED sets the seed.
func TestKilled(t *testing.T) {
	kills, seed := min(testsize.Number(t, "DONGNE_KILLS", 3), maxKills), testsize.Seed(t)
	rng, timing := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 1))
	p := &publisher{
		Process: &servetest.Process{Binary: servetest.Program(t, ".."), Env: emptyDemo(t)},
		file:    demoFile(t, demo.Options{Seed: seed, Regions: 60}),
	}
	p.Start(t)
	for len(p.known) < 2 && !t.Failed() {
		p.publishOne(t, rng)
	}
	interrupted := 0
	for range kills {
		killed := make(chan struct{})
		go func() {
			defer close(killed)
			for p.publishOne(t, rng) {
			}
		}()
		// This sleep does not wait for an event. It chooses a random moment for the kill.
		<-time.After(time.Duration(timing.IntN(200)) * time.Millisecond)
		p.Kill()
		<-killed
		p.Start(t)
		p.checkActive(t)
		if p.pending.State == archive.Running {
			interrupted++
		}
		p.awaitPendingRun(t)
		p.awaitAllRuns(t)
		p.checkActive(t)
	}
	t.Logf("%d kills, %d uploads, %d of them interrupted after they were acknowledged", kills, p.sent, interrupted)
}

// emptyDemo returns the settings of a demo that builds no sample country.
func emptyDemo(t *testing.T) []string {
	return []string{"DEMO=true", "SOURCE=" + t.TempDir(), "DATA_DIR=" + t.TempDir()}
}
