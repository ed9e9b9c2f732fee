package main

import (
	"context"
	"embed"
	"strings"

	"dongne/bench/report"
)

//go:embed node
var nodeFiles embed.FS

// A mapshaper is an installation of the npm package mapshaper.
type mapshaper struct {
	dir        string
	skipReason string // why it is unavailable; empty if it is installed
}

// setupSkipReason returns the SkipReason for a peer whose setup failed with err or timed out.
func setupSkipReason(ctx context.Context, r *report.Report, name string, err error) string {
	if ctx.Err() == nil {
		return "skipped: " + strings.ReplaceAll(err.Error(), "\n", " ")
	}
	r.NoteSkipped("setting up %s", name)
	return "not measured: out of time during setup"
}
