//go:build system

package small

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

// West and East share a slanted border. West has a lake and an enclave of East. Town overlaps both.
const geoBorders = `{"type":"FeatureCollection","features":[
{"type":"Feature","properties":{"code":11.0,"name":"West"},"geometry":{"type":"Polygon",
 "coordinates":[[[-4,-3],[0,-3],[2,1],[0,3],[-4,3],[-4,-3]],
  [[-3,1],[-2,2],[-1,1],[-2,0],[-3,1]], [[-3,-2],[-2,-2],[-2,-1],[-3,-1],[-3,-2]]]}},
{"type":"Feature","properties":{"code":"동","name":" East "},"geometry":{"type":"MultiPolygon",
 "coordinates":[[[[0,-3],[4,-3],[4,3],[0,3],[2,1],[0,-3]]],
  [[[-3,-2],[-2,-2],[-2,-1],[-3,-1],[-3,-2]]], [[[-180,89],[-179,90],[-180,90],[-180,89]]]]}},
{"type":"Feature","properties":{"code":"t","name":"Town"},"geometry":{"type":"Polygon",
 "coordinates":[[[0,-2],[3,-2],[3,0],[0,0],[0,-2]]]}}]}`

// uploadBorders makes a file's regions active. The two modules' uploads differ, so compare ignores
// these requests.
func uploadBorders(admin servetest.Client, small *servetest.Process, prefix, file string) {
	admin = unrecorded(admin)
	path := prefix + "/datasets?id=code&name=name"
	if admin.URL == small.URL() {
		admin.Post(path, file).Want(204)
		return
	}
	type run struct{ ID, State string }
	started := servetest.Decode[run](admin.Post(path+"&activate=true&force=true", file).Want(202))
	testwait.Eventually(admin.T, "the run is done", func() bool {
		return servetest.Decode[run](admin.Get(prefix+"/runs/"+started.ID)).State == "done"
	})
}

func TestGeoMatchesFullService(t *testing.T) {
	small := startSmall(t, "geo")
	compare(t, small, startFull(t, "geo"), func(c servetest.Client) {
		upload := func(file string) { uploadBorders(c.As("admin"), small, "", file) }
		c.Get("/lookup?lon=0&lat=0").Want(404)
		c.Get("/regions/t").Want(404)
		c.Get("/regions").Want(404)
		upload(geoBorders)

		// This grid includes every corner of the mainland, and points on every edge.
		for lon := -4.5; lon <= 4.5; lon += 0.5 {
			for lat := -3.5; lat <= 3.5; lat += 0.5 {
				c.Get(fmt.Sprintf("/lookup?lon=%v&lat=%v", lon, lat)).Want(200)
			}
		}
		for lon := range strings.FieldsSeq(`-4.00000005 -4.0000000499999999999 3.99999995 0.00000105
			180 -180 180.00000004 180.1 1e0 25E-1 1e99 .5 1. %2B1 - NaN Inf 0x1p1 1_0 1,5 &x=1 1&lon=2`) {
			c.Get("/lookup?lat=0&lon=" + lon)
			c.Get("/lookup?lat=90&lon=" + lon)
		}
		for _, path := range []string{"/lookup", "/regions/11", "/regions/동", "/regions/x"} {
			c.Get(path)
		}

		c.Get("/regions").Want(200)
		c.Get("/regions?limit=1001").Want(400)
		next := servetest.Decode[struct{ Next string }](c.Get("/regions?limit=1")).Next
		c.Get("/regions?limit=1&cursor=" + url.QueryEscape(next)).Want(200)

		upload(strings.Replace(geoBorders, `"t"`, `"city"`, 1))
		c.Get("/lookup?lon=1&lat=-1").WantText("city")
		c.Get("/regions/t").Want(404)
	}, "coordinates", "next") // The full service redraws the rings.
}
