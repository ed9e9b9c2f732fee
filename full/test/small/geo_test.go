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

const geoUpload = "/datasets?id=code&name=name&activate=true&force=true"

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

type geoRun struct{ ID, State string }

func TestGeoMatchesFullService(t *testing.T) {
	compare(t, startSmall(t, "geo"), startFull(t, "geo"), func(c servetest.Client) {
		upload := func(file string) {
			run := servetest.Decode[geoRun](c.As("admin").Post(geoUpload, file).Want(202))
			testwait.Eventually(t, "the run ends", func() bool {
				return servetest.Decode[geoRun](unrecorded(c).Get("/runs/"+run.ID)).State != "running"
			})
			c.Get("/runs/" + run.ID).WantText(`"state":"done"`)
		}
		c.Get("/lookup?lon=0&lat=0").Want(404)
		c.Get("/regions/t").Want(404)
		c.Get("/regions").Want(404)
		c.Get("/runs/1").Want(404)
		c.As("admin").Post(geoUpload+"&color=red", geoBorders).Want(400)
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
	}, "state", "coordinates", "next") // The full service builds in the background, and redraws the rings.
}
