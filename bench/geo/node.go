package main

import (
	"context"
	"embed"
	"os/exec"
	"strings"

	"dongne/bench/proc"
	"dongne/bench/report"
)

//go:embed node
var nodeFiles embed.FS

// nodePeers runs the peers that are written for Node.js.
type nodePeers struct {
	dir        string
	skipReason string // why the peers are unavailable; empty if they are installed
}

// setupSkipReason returns the SkipReason for a peer whose setup failed with err or timed out.
func setupSkipReason(ctx context.Context, r *report.Report, name string, err error) string {
	if ctx.Err() == nil {
		return "skipped: " + strings.ReplaceAll(err.Error(), "\n", " ")
	}
	r.NoteSkipped("setting up %s", name)
	return "not measured: out of time during setup"
}

// runTask runs a task of peers.mjs and decodes its JSON output into result.
func (n *nodePeers) runTask(ctx context.Context, result any, args ...string) error {
	cmd := exec.CommandContext(ctx, "node", append([]string{"peers.mjs"}, args...)...)
	cmd.Dir = n.dir
	return proc.RunAndDecode(cmd, result)
}
