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
	file    string
	sent    int
	may     []string    // names, one of which is in force
	known   [][2]string // the last names and their versions
	pending archive.Run // was acknowledged, and may go on
	name    string      // in it
}

const (
	knownMax  = 10    // of the last data sets; geo forgets old ones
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

// work uploads a data set, or activates one of the last; false: geo was killed.
func (p *publisher) work(t *testing.T, luck *rand.Rand) bool {
	if n := len(p.known); n > 0 && luck.IntN(2) == 0 {
		some := p.known[luck.IntN(n)]
		p.may = append(p.may, some[0])
		if !p.send(t, "POST", "/datasets/"+some[1]+"/activate", "", new(struct{})) {
			return false
		}
		p.may = []string{some[0]}
		return true
	}
	p.sent++
	name := fmt.Sprint("동", p.sent)
	p.may = append(p.may, name)
	if !p.send(t, "POST", "/datasets?valid_from=2026-01-01&activate=true", strings.Replace(p.file, firstName, name, 1), &p.pending) {
		return false
	}
	p.name = name
	return p.end(t)
}

// end waits for the end of the run that was acknowledged last, and then its data set is in force; false: geo was killed.
func (p *publisher) end(t *testing.T) bool {
	for ; p.pending.State == archive.Running && !t.Failed(); <-time.After(time.Millisecond) {
		if !p.send(t, "GET", "/runs/"+p.pending.ID, "", &p.pending) {
			return false
		}
	}
	if p.pending.State == archive.Done {
		p.may, p.known = []string{p.name}, append(p.known, [2]string{p.name, p.pending.Version})
		p.known = p.known[max(0, len(p.known)-knownMax):]
	} else if p.pending.ID != "" {
		t.Errorf("%+v", p.pending)
	}
	p.pending = archive.Run{}
	return true
}

// look fails unless what is in force is what may be.
func (p *publisher) look(t *testing.T) {
	t.Helper()
	var region struct {
		Properties struct{ Name, Version string }
	}
	if !p.send(t, "GET", "/regions/r0001?tolerance=1000", "", &region) {
		t.Fatal("no answer")
	}
	now := region.Properties
	i := slices.IndexFunc(p.known, func(k [2]string) bool { return k[0] == now.Name })
	if !slices.Contains(p.may, now.Name) || i >= 0 && p.known[i][1] != now.Version {
		t.Fatalf("%+v is in force, want one of %v; versions: %v", now, p.may, p.known)
	}
}

// settle waits until no run is in progress, including those that were not acknowledged.
func (p *publisher) settle(t *testing.T) {
	t.Helper()
	testwait.Eventually(t, "all runs end", func() bool {
		reply := p.Client(t).Get("/datasets").Want(200)
		if strings.Contains(reply.Body, `"damaged"`) {
			t.Fatal(reply)
		}
		return !strings.Contains(reply.Body, `"state":"running"`)
	})
}

// killsMax bounds what DONGNE_KILLS wants: each time takes half a second.
const killsMax = 200

// TestKilled: geo is killed at random moments of uploads, builds and activations. After each start
// what was in force is so, or what was about to be; every upload that was acknowledged comes into
// force in the end. DONGNE_KILLS says how often (3), DONGNE_SEED which luck.
func TestKilled(t *testing.T) {
	kills, seed := min(testsize.Number(t, "DONGNE_KILLS", 3), killsMax), testsize.Seed(t)
	luck, moment := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 1))
	p := &publisher{
		Process: &servetest.Process{Binary: servetest.Build(t), Env: []string{"DATA_DIR=" + t.TempDir()}},
		file:    demoFile(t, demo.Options{Seed: seed, Regions: 60}),
	}
	p.Start(t)
	for len(p.known) < 2 && !t.Failed() {
		p.work(t, luck)
	}
	interrupted := 0
	for range kills {
		killed := make(chan struct{})
		go func() {
			defer close(killed)
			for p.work(t, luck) {
			}
		}()
		<-time.After(time.Duration(moment.IntN(200)) * time.Millisecond) // at no moment in particular
		p.Kill()
		<-killed
		p.Start(t)
		p.look(t)
		if p.pending.State == archive.Running {
			interrupted++
		}
		p.end(t)
		p.settle(t)
		p.look(t)
	}
	t.Logf("%d kills, %d uploads, %d of them interrupted after they were acknowledged", kills, p.sent, interrupted)
}
