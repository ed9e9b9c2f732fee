package shard

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

const (
	mapWidth          = 900 // in pixels; paths use tenths of a pixel
	mapHeight         = 1200
	legendWidth       = 310 // the width of one column of the legend
	legendLineHeight  = 22
	hueCount          = 16
	enoughHueDistance = 3 // hues this many steps apart are easy to distinguish
)

const style = `<style>.shards{color:#222;font:14px system-ui,sans-serif}@media(prefers-color-scheme:dark){.shards{color:#ddd}}` +
	`.shards .number{fill:#111;stroke:#fff;stroke-width:3;paint-order:stroke;text-anchor:middle;font-weight:700}</style>`

// SVG draws a plan as a map with a legend. Each region has the color of its shard, and each shard
// is labeled with its number. The image works on light and dark backgrounds.
func SVG(regions []Region, p *Plan) []byte {
	m := newPlanMap(regions, p)
	west, north, perKm, height := m.frame()
	linesPerColumn := height/legendLineHeight - 1
	var svg strings.Builder
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" class="shards" viewBox="0 0 %d %d">%s`+"\n",
		mapWidth+20+legendWidth*((p.K+linesPerColumn-1)/linesPerColumn), height, style)
	toPixels := func(s planePoint) (x, y int) {
		return int(math.Round(10 * perKm * (s.x - west))), int(math.Round(10 * perKm * (north - s.y)))
	}
	fills := append(m.shardColors(p.K), "#888") // the last is for regions without a shard
	for s, color := range fills {
		label := strconv.Itoa(s)
		if s == p.K {
			label = "no shard"
		}
		fmt.Fprintf(&svg, `<g transform="scale(.1)" fill="%s" stroke="%s" stroke-width="3">`, color, color)
		for i, regionShard := range m.shard {
			if int(regionShard) == s {
				fmt.Fprintf(&svg, `<path d="%sz"><title>%s: %s</title></path>`,
					svgPath(m.cells[i], toPixels), escapeXML(m.regions[i].Name), label)
			}
		}
		svg.WriteString("</g>\n")
	}
	for s, labelRegion := range m.labelRegions(p.K) {
		x, y := mapWidth+20+legendWidth*(s/linesPerColumn), legendLineHeight*(s%linesPerColumn+1)
		fmt.Fprintf(&svg, `<rect x="%d" y="%d" width="14" height="14" fill="%s"/>`, x, y-12, fills[s])
		fmt.Fprintf(&svg,
			`<text x="%d" y="%d" fill="currentColor">%d: load %.2f, regions %d, fan-out %.2f</text>`,
			x+20, y, s, p.Loads[s], len(p.Shards[s]), p.FanOut[s])
		if labelRegion >= 0 {
			x, y := toPixels(m.centers[labelRegion])
			fmt.Fprintf(&svg, `<text class="number" x="%d" y="%d">%d</text>`, x/10, y/10+5, s)
		}
		svg.WriteString("\n")
	}
	svg.WriteString("</svg>\n")
	return []byte(svg.String())
}

// frame returns the map's top left corner, the scale in pixels per km at which all regions fit, and
// the height in pixels.
func (m *planMap) frame() (west, north, perKm float64, height int) {
	if len(m.cells) == 0 {
		return 0, 0, 1, mapHeight / 3
	}
	west, north = math.Inf(1), math.Inf(-1)
	east, south := north, west
	for _, s := range slices.Concat(m.cells...) {
		west, east = min(west, s.x), max(east, s.x)
		south, north = min(south, s.y), max(north, s.y)
	}
	perKm = min(mapWidth/(east-west), mapHeight/(north-south))
	return west, north, perKm, max(int(perKm*(north-south)), mapHeight/3)
}

// svgPath returns the path data for a polygon. It uses relative coordinates, which are shorter than
// absolute ones.
func svgPath(polygon []planePoint, toPixels func(planePoint) (x, y int)) string {
	x, y := toPixels(polygon[0])
	b := fmt.Appendf(nil, "M%d %dl", x, y)
	for _, corner := range polygon[1:] {
		nextX, nextY := toPixels(corner)
		b = fmt.Appendf(b, "%d %d ", nextX-x, nextY-y)
		x, y = nextX, nextY
	}
	return string(b)
}

// shardColors chooses a color for each of k shards. It considers the hues that differ enough from
// the hues of the adjacent shards, and picks the least used one.
func (m *planMap) shardColors(k int) []string {
	adjacentHues := make([][hueCount]bool, k) // for each shard, the hues of the adjacent shards so far
	hues, used := make([]int, k), [hueCount]int{}
	for s := range k {
		best, bestScore := 0, -1
		for hue := range hueCount {
			distance := enoughHueDistance
			for other, adjacent := range adjacentHues[s] {
				if d := (hue - other + hueCount) % hueCount; adjacent {
					distance = min(distance, d, hueCount-d)
				}
			}
			// A greater distance always wins, because used[hue] is less than MaxShards.
			if score := distance*MaxShards - used[hue]; score > bestScore {
				best, bestScore = hue, score
			}
		}
		hues[s] = best
		used[best]++
		for i, others := range m.neighbors {
			for _, other := range others {
				if int(m.shard[i]) == s && int(m.shard[other]) < k {
					adjacentHues[m.shard[other]][best] = true
				}
			}
		}
	}
	cssColors := make([]string, k)
	for s, hue := range hues {
		cssColors[s] = fmt.Sprintf("hsl(%d 60%% %d%%)", hue*360/hueCount, 50+hue%2*15)
	}
	return cssColors
}

// labelRegions returns, for each shard, the region on which to draw the shard's number. That is the
// region closest to the shard's centroid, or -1 if the shard is empty.
func (m *planMap) labelRegions(k int) []int {
	sums, areas, best := make([]planePoint, k), make([]float64, k), slices.Repeat([]int{-1}, k)
	for i, s := range m.shard {
		if int(s) < k {
			area := 1 / float64(len(m.near[i])) // regions in dense areas are smaller
			sums[s].x += area * m.centers[i].x
			sums[s].y += area * m.centers[i].y
			areas[s] += area
		}
	}
	distanceToCentroid := func(i int, s int32) float64 {
		return math.Hypot(m.centers[i].x-sums[s].x/areas[s], m.centers[i].y-sums[s].y/areas[s])
	}
	for i, s := range m.shard {
		if int(s) < k && (best[s] < 0 || distanceToCentroid(i, s) < distanceToCentroid(best[s], s)) {
			best[s] = i
		}
	}
	return best
}

// escapeXML escapes s for XML text, and replaces the characters that XML forbids.
func escapeXML(s string) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == 0xfffe || r == 0xffff {
			return unicode.ReplacementChar
		}
		return r
	}, s)
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(s)
}
