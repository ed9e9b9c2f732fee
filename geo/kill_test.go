//go:build system

package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/geo/archive"
	"dongne/geo/demo"
	"dongne/internal/serve/servetest"
	"dongne/internal/testsize"
	"dongne/internal/testutil/testwait"
)

// publisher sends one country again and again, in which region r0001 has another name each time, until its geo is killed.
type publisher struct {
	*servetest.Process
	file         string
	sent         int
	allowedNames []string    // names, one of which is in force
	known        [][2]string // the last names and their versions
	pending      archive.Run // was acknowledged, and may go on
	pendingName  string      // in it
}

const (
	maxKnown  = 10    // of the last data sets; geo forgets old ones
	firstName = "새빛동" // of r0001, as demo has it
)

// send makes a request and reads its answer; false: there is none, as geo was killed.
func (p *publisher) send(t *testing.T, method, path, body string, into any) bool {
	reply, err := p.Client(t).Try(method, path, body)
	if err != nil {
		return false
	}
	if err := json.Unmarshal([]byte(reply.Body), into); err != nil || reply.Status/100 != 2 {
		t.Errorf("%v: %v", reply, err)
	}
	return true
}

// publishOne uploads a data set, or activates one of the last; false: geo was killed.
func (p *publisher) publishOne(t *testing.T, rng *rand.Rand) bool {
	if n := len(p.known); n > 0 && rng.IntN(2) == 0 {
		earlier := p.known[rng.IntN(n)]
		p.allowedNames = append(p.allowedNames, earlier[0])
		if !p.send(t, "POST", "/datasets/"+earlier[1]+"/activate", "", new(struct{})) {
			return false
		}
		p.allowedNames = []string{earlier[0]}
		return true
	}
	p.sent++
	name := fmt.Sprint("동", p.sent)
	p.allowedNames = append(p.allowedNames, name)
	if !p.send(t, "POST", "/datasets?valid_from=2026-01-01&activate=true", strings.Replace(p.file, firstName, name, 1), &p.pending) {
		return false
	}
	p.pendingName = name
	return p.awaitPendingRun(t)
}

// awaitPendingRun waits for the end of the run that was acknowledged last, and then its data set is in force; false: geo was killed.
func (p *publisher) awaitPendingRun(t *testing.T) bool {
	for ; p.pending.State == archive.Running && !t.Failed(); <-time.After(time.Millisecond) {
		if !p.send(t, "GET", "/runs/"+p.pending.ID, "", &p.pending) {
			return false
		}
	}
	if p.pending.State == archive.Done {
		p.allowedNames, p.known = []string{p.pendingName}, append(p.known, [2]string{p.pendingName, p.pending.Version})
		p.known = p.known[max(0, len(p.known)-maxKnown):]
	} else if p.pending.ID != "" {
		t.Errorf("%+v", p.pending)
	}
	p.pending = archive.Run{}
	return true
}

// checkActive fails unless what is in force is what may be.
func (p *publisher) checkActive(t *testing.T) {
	t.Helper()
	var region struct {
		Properties struct{ Name, Version string }
	}
	if !p.send(t, "GET", "/regions/r0001?tolerance=1000", "", &region) {
		t.Fatal("no answer")
	}
	active := region.Properties
	i := slices.IndexFunc(p.known, func(k [2]string) bool { return k[0] == active.Name })
	if !slices.Contains(p.allowedNames, active.Name) || i >= 0 && p.known[i][1] != active.Version {
		t.Fatalf("%+v is in force, want one of %v; versions: %v", active, p.allowedNames, p.known)
	}
}

// awaitAllRuns waits until no run is in progress, including those that were not acknowledged.
func (p *publisher) awaitAllRuns(t *testing.T) {
	t.Helper()
	testwait.Eventually(t, "all runs end", func() bool {
		reply := p.Client(t).Get("/datasets").Want(200)
		if strings.Contains(reply.Body, `"damaged"`) {
			t.Fatal(reply)
		}
		return !strings.Contains(reply.Body, `"state":"running"`)
	})
}

// maxKills bounds what DONGNE_KILLS wants: each time takes half a second.
const maxKills = 200

// TestKilled: geo is killed at random moments of uploads, builds and activations. After each start
// what was in force is so, or what was about to be; every upload that was acknowledged comes into
// force in the end. DONGNE_KILLS says how often (3), DONGNE_SEED which luck.
func TestKilled(t *testing.T) {
	kills, seed := min(testsize.Number(t, "DONGNE_KILLS", 3), maxKills), testsize.Seed(t)
	rng, timing := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 1))
	p := &publisher{
		Process: &servetest.Process{Binary: servetest.Build(t), Env: []string{"DATA_DIR=" + t.TempDir()}},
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
		<-time.After(time.Duration(timing.IntN(200)) * time.Millisecond) // at no moment in particular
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
