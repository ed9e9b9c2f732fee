//go:build system

package simulate

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/gossip"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/node"
)

// Each rule of gossipRun catches a node that breaks it.
func TestGossipMutantsAreCaught(t *testing.T) {
	for bug, want := range map[string]string{
		"reuses its incarnation": "the final reads differ",
		"ignores causes":         "before its causes",
		"does not wait for disk": "is durable",
		"repairs slowly":         "still sends entries",
		"sends twice":            "one digest per tick",
		"hides rollbacks":        "did not detect the rollback",
		"invents rollbacks":      "a rollback that did not happen",
	} {
		t.Run(bug, func(t *testing.T) {
			for seed := range uint64(200) {
				r := randomGossipRun(seed)
				r.startNode = func(s node.Start, profile gossip.Profile) (node.Program, error) {
					return startGossipMutant(bug, s, profile)
				}
				if _, err := r.play(); err != nil && strings.Contains(err.Error(), want) {
					return
				}
			}
			t.Errorf("no seed reported %q", want)
		})
	}
}

type gossipMutant struct {
	gossipProgram
	bug string
}

func startGossipMutant(bug string, s node.Start, profile gossip.Profile) (node.Program, error) {
	switch bug {
	case "reuses its incarnation":
		s.Incarnation = 1
	case "does not wait for disk":
		s.Durable = false
	case "repairs slowly":
		profile.Tick = 5 * time.Second
	}
	program, err := node.StartBroadcast(s, profile)
	return gossipMutant{program.(gossipProgram), bug}, err
}

// entryDeps matches the position and the dependencies of an entry in a gossip message.
var entryDeps = regexp.MustCompile(`(\["n[^"]+"),"[^"]*"`)

func (m gossipMutant) Receive(now time.Duration, src string, body json.RawMessage) {
	if m.bug == "ignores causes" && !history.IsClient(src) {
		body = entryDeps.ReplaceAll(body, []byte(`$1,""`))
	}
	m.gossipProgram.Receive(now, src, body)
}

func (m gossipMutant) Ready(now time.Duration) node.Output {
	out := m.gossipProgram.Ready(now)
	for _, message := range out.Send {
		if m.bug == "sends twice" && !history.IsClient(message.To) {
			out.Send = append(out.Send, message)
		}
	}
	return out
}

func (m gossipMutant) Rollbacks() uint64 {
	switch m.bug {
	case "hides rollbacks":
		return 0
	case "invents rollbacks":
		return 1
	}
	return m.gossipProgram.Rollbacks()
}
