package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/maelstrom/network"
)

const (
	replyText    = `{"src":"n0","dest":"c5","body":{"type":"echo_ok","in_reply_to":1}}`
	newlineError = "printed a message without a trailing newline"
)

// printEvery writes the texts to the stdout of p, with a pause after each.
func printEvery(p *process, pause time.Duration, texts ...string) {
	for _, text := range texts {
		io.WriteString(&p.partial, text)
		time.Sleep(pause)
	}
}

// silentCluster returns a cluster in which each node has one unanswered request.
func silentCluster(size int) *cluster {
	c := &cluster{
		Config:      Config{StuckAfter: time.Hour, Log: func(string) {}},
		startTime:   time.Now(),
		nodes:       map[string]*node{},
		clientNodes: map[string]*node{},
		findings:    map[findingKey]*findingGroup{},
	}
	for i := range size {
		name := fmt.Sprintf("n%d", i)
		c.Nodes = append(c.Nodes, name)
		c.nodes[name] = &node{name: name, proc: &process{}}
		c.recordRequest(&network.Message{Src: "c5", Dest: name})
	}
	return c
}

// The nodes start to print just as the run ends. They share one wait for their newlines.
func TestNewlineAtTheEndOfARun(t *testing.T) {
	const nodes, pause = 5, 300 * time.Millisecond
	for name, tc := range map[string]struct {
		writes     []string
		wantBlamed int
		wantWait   time.Duration
	}{
		"no open line":   {[]string{replyText + "\n"}, 0, 0},
		"late newline":   {[]string{replyText, "", "", "\n"}, 0, time.Second},
		"next line open": {[]string{replyText, "\n", replyText, "", "\n"}, 0, time.Second},
		"no newline":     {[]string{replyText}, nodes, time.Second},
		"more messages":  {[]string{replyText, replyText, replyText, replyText}, nodes, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := silentCluster(nodes)
			for _, n := range c.nodes {
				go printEvery(n.proc, pause, tc.writes...)
			}
			synctest.Wait()
			c.reportSilentNodes(nil)
			if len(c.findings) != tc.wantBlamed || c.now() != tc.wantWait {
				t.Errorf("%s: reportSilentNodes() blamed %d nodes after %v, want %d after %v",
					name, len(c.findings), c.now(), tc.wantBlamed, tc.wantWait)
			}
			for _, group := range c.findings {
				if f := group.findings[0]; !strings.Contains(f.Text, newlineError) {
					t.Errorf("%s: finding = %+v, want one about the newline", name, f)
				}
			}
			time.Sleep(time.Minute) // let the nodes finish
		})
	}
}

func TestRetriesStopOnceALineHasBeenOpenForASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := silentCluster(1)
		for _, want := range []bool{true, false} {
			printEvery(c.nodes["n0"].proc, 500*time.Millisecond, replyText)
			if got := c.shouldRetry("n0"); got != want {
				t.Errorf("after %v, shouldRetry() = %v, want %v", c.now(), got, want)
			}
		}
	})
}

// The harness checks the open line after initHintDelay.
func TestNewlineInInit(t *testing.T) {
	for openFor, wantBlame := range map[time.Duration]bool{
		900 * time.Millisecond: false,
		time.Second:            true,
	} {
		synctest.Test(t, func(t *testing.T) {
			config, _ := echoConfig(t, "", "")
			config.Network.Start("n0")
			c := &cluster{Config: config}
			n := &node{name: "n0", pump: &pump{wake: make(chan struct{}, 1)}}
			p, replies := &process{}, make(chan network.Message, 1)
			go func() {
				time.Sleep(initHintDelay - openFor)
				printEvery(p, openFor+time.Millisecond, replyText, "\n")
				replies <- network.Message{Body: json.RawMessage(`{"type":"init_ok","in_reply_to":1}`)}
			}()
			err := c.awaitInit(n, p, replies)
			if (err != nil) != wantBlame || err != nil && !strings.Contains(err.Error(), newlineError) {
				t.Errorf("awaitInit() with a line open for %v = %v, want an error about the newline: %v",
					openFor, err, wantBlame)
			}
			time.Sleep(time.Minute) // let the node finish
		})
	}
}
