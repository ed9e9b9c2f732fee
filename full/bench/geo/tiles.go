package main

import "math"

const maxTiles = 60

type tileKey struct{ z, x, y int }

// sampleTiles returns the tiles of a zoom level that contain the center of a region. If there are
// too many, it returns an evenly spaced sample of at most maxTiles.
func (c *country) sampleTiles(zoom int) (tiles []tileKey) {
	seen := map[tileKey]bool{}
	var all []tileKey
	for number := range c.regions() {
		lon, lat := c.coverage.Measurements(finestLayer, int32(number)).Label.LonLat()
		k := tileOf(lon, lat, zoom)
		if !seen[k] {
			seen[k] = true
			all = append(all, k)
		}
	}
	for i := 0; i < len(all); i += 1 + len(all)/maxTiles {
		tiles = append(tiles, all[i])
	}
	return tiles
}

// tileOf returns the Web Mercator tile that contains a location.
func tileOf(lon, lat float64, zoom int) tileKey {
	world := math.Ldexp(1, zoom)
	y := (1 - math.Asinh(math.Tan(lat*math.Pi/180))/math.Pi) / 2
	return tileKey{zoom, int((lon + 180) / 360 * world), int(y * world)}
}
