package main

import (
	"testing"

	"dongne/geo/archive"
)

func TestRegionNamesInOtherSpellings(t *testing.T) {
	g := start(t, t.TempDir())
	version := g.publish("activate=true", `code,name,WKT
1,Schöneberg,"POLYGON((1 1,2 1,2 2,1 2,1 1))"
2,Łódź,"POLYGON((2 1,3 1,3 2,2 2,2 1))"
3,さいたま市,"POLYGON((3 1,4 1,4 2,3 2,3 1))"
`, archive.Done)
	g.check(version, []step{
		{"/regions?q=schoneberg", 200, `"name":"Schöneberg"`},
		{"/regions?q=schoeneb", 200, `"name":"Schöneberg"`},
		{"/regions?q=lodz", 200, `"name":"Łódź"`},
		{"/regions?q=サイタマ", 200, `"name":"さいたま市"`},
		{"/regions?q=schanberg", 200, `"items":[]`},
	})
}
