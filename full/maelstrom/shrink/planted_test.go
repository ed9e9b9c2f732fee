package shrink

import (
	"encoding/json"
	"slices"
	"time"

	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/rawjson"
)

// planted is an echo program with a planted bug. It replies incorrectly once its process has
// observed all of the conditions that trigger the bug.
type planted struct {
	node.Start
	triggers []string
	// observed records the conditions that have occurred. They are "kill" (the process was
	// restarted), "duplicate" (a message arrived twice), "clock" (the process's clock is ahead) and
	// "overtaking" (messages arrived out of order).
	observed   map[string]bool
	lastBeat   map[string]int // the highest heartbeat number from each sender
	count      int
	nextBeatAt time.Duration
	out        node.Output
}

// A beat is a heartbeat that each node sends to the others.
type beat struct {
	Type   string        `json:"type"`
	Number int           `json:"number"` // increases with each heartbeat
	At     time.Duration `json:"at"`
}

const (
	beatInterval = 100 * time.Millisecond
	minClockLead = 2 * time.Second
)

func plantedSpec(triggers ...string) node.Spec {
	return node.Spec{Name: "planted", New: func(s node.Start) (node.Program, error) {
		p := &planted{
			Start: s, triggers: triggers, observed: map[string]bool{"kill": len(s.Disk) > 0},
			lastBeat: map[string]int{}, count: int(s.Incarnation),
		}
		// Write any record, so that the next process can tell from the disk that it was restarted.
		p.out.Write = [][]byte{{1}}
		return p, nil
	}}
}

func (p *planted) Receive(now time.Duration, src string, body json.RawMessage) {
	m := rawjson.Unmarshal[struct {
		beat
		Echo  json.RawMessage
		MsgID int `json:"msg_id"`
	}](body)
	if m.Type == "beat" {
		for kind, holds := range map[string]bool{
			"duplicate": m.Number == p.lastBeat[src], "overtaking": m.Number < p.lastBeat[src],
			"clock": now-m.At > minClockLead,
		} {
			p.observed[kind] = p.observed[kind] || holds
		}
		p.lastBeat[src] = max(p.lastBeat[src], m.Number)
		return
	}
	isUnobserved := func(kind string) bool { return !p.observed[kind] }
	if !slices.ContainsFunc(p.triggers, isUnobserved) {
		m.Echo = json.RawMessage(`"nonsense"`)
	}
	p.out.Send = append(p.out.Send, node.Message{
		To: src, Body: map[string]any{"type": "echo_ok", "in_reply_to": m.MsgID, "echo": m.Echo},
	})
}

func (p *planted) Persisted(time.Duration, int) {}

func (p *planted) Ready(now time.Duration) node.Output {
	if now >= p.nextBeatAt {
		p.nextBeatAt = now + beatInterval
		p.count++
		for _, to := range p.Nodes {
			if to != p.ID {
				p.out.Send = append(p.out.Send, node.Message{To: to, Body: beat{"beat", p.count, now}})
			}
		}
	}
	out := p.out
	p.out = node.Output{}
	return out
}

func (p *planted) Wake() time.Duration { return p.nextBeatAt }
