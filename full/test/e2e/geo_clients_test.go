package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// runOgrinfo runs GDAL's ogrinfo and returns its output. It fails the test on any error or warning.
func runOgrinfo(t *testing.T, args ...string) string {
	t.Helper()
	requireProgram(t, "ogrinfo", "gdal-bin")
	result := (&servetest.Process{Binary: "ogrinfo"}).Run(t, append([]string{"-ro"}, args...)...)
	if result.Code != 0 || result.Stderr != "" {
		t.Errorf("ogrinfo %s = %+v, want exit code 0 and no warnings", args, result)
	}
	return result.Stdout
}

// TestGeoClients reads geo's regions with third-party clients.
func TestGeoClients(t *testing.T) {
	t.Parallel()
	base := startGeo(t)
	uploadDataset(t, base, generateSmallCountry(t), "2026-01-01")

	t.Run("OGC API Features", func(t *testing.T) {
		const valid = "SELECT count(*) AS regions, sum(ST_IsValid(geometry)) AS valid FROM neighbourhood"
		out := runOgrinfo(t, "-dialect", "SQLite", "-sql", valid, "OAPIF:"+base)
		if strings.Count(out, "(Integer) = 80\n") != 2 {
			t.Errorf("want 80 regions, all valid:\n%s", out)
		}
	})
	t.Run("GeoJSON", func(t *testing.T) {
		out := runOgrinfo(t, "-so", "-al", base+"collections/neighbourhood/items?limit=1000")
		if !strings.Contains(out, "Feature Count: 80\n") {
			t.Errorf("want 80 regions:\n%s", out)
		}
	})
	t.Run("tile", func(t *testing.T) {
		out := runOgrinfo(t, "-so", "MVT:"+base+"tiles/all/5/27/12.mvt", "neighbourhood")
		if !strings.Contains(out, "Feature Count: 80\n") {
			t.Errorf("want 80 regions:\n%s", out)
		}
	})
	t.Run("tiles in JavaScript", func(t *testing.T) {
		node := &servetest.Process{Binary: "node", Dir: installNode(t, "map")}
		out := node.MustRun(t, "tiles.mjs", base)
		var result struct {
			Places int
			Wrong  []string
		}
		err := json.Unmarshal([]byte(out), &result)
		if err != nil || result.Places != 3*80 || len(result.Wrong) > 0 {
			t.Errorf("decoding the output of tiles.mjs: %v; want 240 places and no errors:\n%s", err, out)
		}
	})
}

// topology is the part of a TopoJSON file that lists the countries and their arcs. An arc is a
// segment of a border or coastline. The test's file is from the npm package world-atlas, which is
// made from Natural Earth data.
type topology struct {
	Objects struct {
		Countries struct {
			Geometries []struct {
				ID         string
				Properties struct{ Name string }
				Arcs       any
			}
		}
	}
}

// neighbors returns, for each country, the countries that share an arc with it.
func (w *topology) neighbors() map[string]map[string]bool {
	all, owners := map[string]map[string]bool{}, map[int][]string{}
	for _, c := range w.Objects.Countries.Geometries {
		id := c.ID
		if id == "" {
			id = c.Properties.Name
		}
		if all[id] == nil {
			all[id] = map[string]bool{}
		}
		eachArc(c.Arcs, func(arc int) {
			for _, other := range owners[arc] {
				if other != id {
					all[id][other], all[other][id] = true, true
				}
			}
			owners[arc] = append(owners[arc], id)
		})
	}
	return all
}

// eachArc calls f for each arc index in nested lists. In TopoJSON, a negative index i refers to the
// arc ^i in reverse direction. In that case, f receives ^i.
func eachArc(arcs any, f func(arc int)) {
	switch arcs := arcs.(type) {
	case []any:
		for _, a := range arcs {
			eachArc(a, f)
		}
	case float64:
		f(max(int(arcs), ^int(arcs)))
	}
}

// TestWorld imports a published map of all countries. Every country must be present, have the same
// neighbors as in the file, and contain the expected cities.
func TestWorld(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile(filepath.Join(installNode(t, "map"), "node_modules/world-atlas/countries-50m.json"))
	if err != nil {
		t.Fatal(err)
	}
	var world topology
	if err := json.Unmarshal(file, &world); err != nil {
		t.Fatal(err)
	}
	base := startGeo(t)
	uploadDataset(t, base, string(file), "2026-01-01")
	getInto := func(path string, into any) {
		t.Helper()
		if err := json.Unmarshal(getJSON[json.RawMessage](t, base+path), into); err != nil {
			t.Fatalf("decoding the response to GET %s: %v", path, err)
		}
	}
	var regions struct {
		Items []struct {
			ID        string
			Neighbors []string
		}
	}
	getInto("regions?limit=1000", &regions)
	if got, want := len(regions.Items), len(world.Objects.Countries.Geometries); got != want {
		t.Errorf("%d regions, want %d", got, want)
	}
	got := map[string][]string{}
	for _, r := range regions.Items {
		got[r.ID] = r.Neighbors
	}
	pairs := 0
	for id, want := range world.neighbors() {
		pairs += len(want)
		neighbors, ok := got[id]
		hasUnexpected := slices.ContainsFunc(neighbors, func(other string) bool { return !want[other] })
		if !ok || len(neighbors) != len(want) || hasUnexpected {
			t.Errorf("%s has the neighbors %v, want %v", id, neighbors, want)
		}
	}
	t.Logf("%d regions, %d pairs of neighbors", len(got), pairs/2)
	// These tiles are likely to have invalid polygons: rounding the coordinates makes coastlines
	// cross themselves, and clipping splits countries into pieces.
	for _, tile := range []string{"0/0/0", "1/0/0", "2/2/1", "3/6/3", "4/8/4"} {
		const query = "SELECT count(*) > 0 AS drawn, min(ST_IsValid(geometry)) AS valid FROM neighbourhood"
		out := runOgrinfo(t, "-oo", "CLIP=NO", "-dialect", "SQLite", "-sql", query,
			"MVT:"+base+"tiles/all/"+tile+".mvt")
		if strings.Count(out, "(Integer) = 1\n") != 2 {
			t.Errorf("tile %s: want only valid polygons:\n%s", tile, out)
		}
	}
	// Each key is a longitude and a latitude. An empty name means that the point is in no country.
	for place, want := range map[[2]float64]string{
		{126.978, 37.567}: "South Korea", {125.75, 39.03}: "North Korea", {2.35, 48.86}: "France",
		{-52.6, 4}: "France", {27.6, -29.5}: "Lesotho",
		{28.2, -25.7}: "South Africa", {-149.9, 61.2}: "United States of America",
		{-179, 67.5}: "Russia", {179, 67.5}: "Russia", {180, 67.5}: "Russia",
		{0, -90}: "Antarctica", {45, -80}: "Antarctica", {-69.5, -79.3}: "Antarctica", {0, 0}: "", {0, 90}: "",
	} {
		var found struct{ Regions []struct{ Name string } }
		getInto(fmt.Sprintf("lookup?lon=%v&lat=%v", place[0], place[1]), &found)
		isCorrect := len(found.Regions) == 0
		if want != "" {
			isCorrect = len(found.Regions) == 1 && found.Regions[0].Name == want
		}
		if !isCorrect {
			t.Errorf("the lookup of %v returned %v, want %q", place, found.Regions, want)
		}
	}
}
