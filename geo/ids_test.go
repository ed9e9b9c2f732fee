package main

import (
	"strings"
	"testing"

	"dongne/geo/archive"
)

func TestUploadKeepsIDs(t *testing.T) {
	g := start(t, t.TempDir())
	g.publish("activate=true&valid_from=2026-01-01", first, archive.Done)

	recoded := strings.Replace(first, `"id":"a"`, `"id":"z"`, 1)
	version := g.publish("activate=true&valid_from=2026-02-01", recoded, archive.Done)
	g.check(version, []step{
		{"/lookup?lon=127.05&lat=37.05", 200, `"id":"a"`},
		{"/regions/a", 200, `"source_id":"z"`},
		{"/datasets/VERSION/report", 200, `"id-kept":1`},
	})

	g.publish("activate=true&valid_from=2026-02-01&id=id", recoded, archive.Done)
	g.Get("/lookup?lon=127.05&lat=37.05").WantText(`"id":"z"`)
}
