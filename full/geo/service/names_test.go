package service

import (
	"testing"

	"dongne/full/geo/archive"
)

func TestRegionNamesInOtherSpellings(t *testing.T) {
	g := start(t, t.TempDir())
	version := g.publish("activate=true", `code,name,WKT
1,Schöneberg,"POLYGON((1 1,2 1,2 2,1 2,1 1))"
2,Łódź,"POLYGON((2 1,3 1,3 2,2 2,2 1))"
3,さいたま市,"POLYGON((3 1,4 1,4 2,3 2,3 1))"
4,역삼1동,"POLYGON((4 1,5 1,5 2,4 2,4 1))"
5,홍제1동,"POLYGON((5 1,6 1,6 2,5 2,5 1))"
6,성수1가제2동,"POLYGON((6 1,7 1,7 2,6 2,6 1))"
7,중제1동,"POLYGON((7 1,8 1,8 2,7 2,7 1))"
8,중동,"POLYGON((8 1,9 1,9 2,8 2,8 1))"
`, archive.Done)
	g.check(version, []step{
		{"/regions?q=schoneberg", 200, `"name":"Schöneberg"`},
		{"/regions?q=schoeneb", 200, `"name":"Schöneberg"`},
		{"/regions?q=lodz", 200, `"name":"Łódź"`},
		{"/regions?q=サイタマ", 200, `"name":"さいたま市"`},
		{"/regions?q=schanberg", 200, `"items":[]`},
		{"/regions?q=역삼동", 200, `"name":"역삼1동"`},
		{"/regions?q=역삼2동", 200, `"items":[]`},
		{"/regions?q=홍제동", 200, `"name":"홍제1동"`},
		{"/regions?q=성수동", 200, `"name":"성수1가제2동"`},
		{"/regions?q=중동", 200, `"name":"중제1동"`},
		{"/regions?q=중동&limit=1", 200, `"name":"중동"`},
	})
}
