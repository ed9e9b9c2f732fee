// Package samplecountry generates the synthetic country that geo and search use as sample data. Its
// neighborhoods resemble Korea's in number, size, population and approximate location.
//
// [New] returns the neighborhoods, and always returns the same ones for the same arguments. [Cells]
// computes the polygon around each neighborhood.
package samplecountry

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
)

// DefaultRegions is the number of neighborhoods (regions) of the full-size country. For any other
// number, New scales the country's area so that the density stays the same.
const DefaultRegions = 3500

// DemoSeed and DemoRegions define the country that geo and search both use in a demo.
const (
	DemoSeed    = 1
	DemoRegions = 300
)

const (
	// rngStream is the second seed of the PCG random source. Other generators of sample data use
	// the same first seed, and another value in place of rngStream.
	rngStream = 1
	townKm    = 1.5 // the distance between neighborhoods in a rural town
)

// Place is a neighborhood.
type Place struct {
	Point
	ID, Name           string
	District, Province string
	Urban              bool

	Listings, Searches, People float64 // synthetic counts
	Neighbors                  []int   // sorted indexes of the places that share a land border with it
}

// An area is an elliptical part of a province. Where areas overlap, the land belongs to the one
// that comes first in the areas table.
type area struct {
	province      string
	city          bool
	island        int // 0 is the mainland
	lon, lat      float64
	width, height float64 // the semi-axes, in km
	districts     int
	regions       int     // its number of neighborhoods in the full-size country
	townFraction  float64 // the fraction of its neighborhoods that are in towns
}

// Each row has the fields of an area in order: province, city, island, lon, lat, width, height,
// districts, regions and townFraction.
var areas = []area{
	{"한빛특별시", true, 0, 126.99, 37.55, 17, 11, 25, 425, 0},
	{"너른바다광역시", true, 0, 129.06, 35.2, 15, 15, 16, 205, 0},
	{"갯마루광역시", true, 0, 126.68, 37.47, 9, 15, 9, 150, 0},
	{"해오름광역시", true, 0, 128.58, 35.85, 16, 15, 9, 150, 0},
	{"빛고운광역시", true, 0, 126.85, 35.16, 12, 12, 5, 96, 0},
	{"큰들광역시", true, 0, 127.39, 36.34, 11, 13, 5, 82, 0},
	{"고래여울광역시", true, 0, 129.26, 35.55, 17, 15, 5, 56, 0},
	{"새누리시", true, 0, 127.27, 36.56, 9, 13, 1, 24, 0},
	{"한울도", false, 0, 127.15, 37.5, 55, 62, 42, 560, 0.8},
	{"가온북도", false, 0, 127.9, 36.68, 44, 68, 14, 153, 0.45},
	{"가온남도", false, 0, 126.85, 36.5, 50, 48, 16, 207, 0.4},
	{"다솜북도", false, 0, 127.15, 35.75, 60, 42, 15, 243, 0.45},
	{"다솜남도", false, 0, 126.95, 34.85, 72, 48, 21, 290, 0.4},
	{"미르남도", false, 0, 128.25, 35.42, 68, 60, 22, 302, 0.5},
	{"미르북도", false, 0, 128.7, 36.4, 68, 85, 23, 318, 0.4},
	{"솔메도", false, 0, 128.35, 37.75, 75, 70, 18, 193, 0.4},
	{"바람도", false, 1, 126.55, 33.38, 36, 15, 2, 38, 0.5},
	{"미르북도", false, 2, 130.87, 37.5, 5, 5, 1, 3, 0},
	{"갯마루광역시", false, 3, 124.68, 37.93, 6, 6, 1, 3, 0},
	{"다솜남도", false, 4, 125.4, 34.68, 7, 7, 1, 4, 0},
	{"바람도", false, 5, 126.3, 33.95, 4, 4, 1, 2, 0},
}

// A location is the position of a neighborhood and the area and district that contain it.
type location struct {
	Site
	areaIndex, district int
	urban               bool
}

type generator struct {
	rng       *rand.Rand
	scale     float64
	names     [2][]string // first and second halves of place names
	locations []location
	taken     []Point // earlier points, from which bestCandidate keeps its distance
}

// New returns n neighborhoods, sorted by district.
func New(seed uint64, n int) []Place {
	g := &generator{
		rng:   rand.New(rand.NewPCG(seed, rngStream)),
		scale: math.Sqrt(float64(n) / DefaultRegions),
		names: [2][]string{strings.Fields(nameFirst), strings.Fields(nameSecond)},
	}
	totalRegions := 0
	for _, a := range areas {
		totalRegions += a.regions
	}
	regionsBefore, districts := 0, 0
	for i, a := range areas {
		// Round the running total instead of each share, so that the shares add up to n.
		regions := (regionsBefore+a.regions)*n/totalRegions - regionsBefore*n/totalRegions
		regionsBefore += a.regions
		if regions > 0 {
			districts += g.populateArea(i, regions, districts)
		}
	}
	slices.SortStableFunc(g.locations, func(a, b location) int { return a.district - b.district })
	return g.buildPlaces()
}

// populateArea places n neighborhoods in areas[i], and returns the number of districts that it
// created. The numbers of those districts start at firstDistrict.
func (g *generator) populateArea(i, n, firstDistrict int) int {
	a, districtCount := areas[i], max(1, areas[i].districts*n/areas[i].regions)
	g.taken = g.taken[:0]
	centers := make([]Point, districtCount)
	for d := range centers {
		centers[d] = g.bestCandidate(func() Point { return g.randomInArea(i) })
	}
	// Each district has one town at its center. Make the town large enough for the district's urban
	// neighborhoods.
	radius := townKm * math.Sqrt(float64(n)*a.townFraction/float64(districtCount)/math.Pi)
	for range n {
		urban, town := g.rng.Float64() < a.townFraction, centers[g.rng.IntN(districtCount)]
		at := g.bestCandidate(func() Point {
			if urban {
				return g.randomInEllipse(town, radius, radius)
			}
			return g.randomInArea(i)
		})
		nearest := 0
		for d, center := range centers {
			if at.squaredDistance(center) < at.squaredDistance(centers[nearest]) {
				nearest = d
			}
		}
		g.locations = append(g.locations, location{
			Site:      Site{Point: at, Island: a.island},
			areaIndex: i,
			district:  firstDistrict + nearest,
			urban:     urban || a.city,
		})
	}
	return districtCount
}

// bestCandidate draws ten candidates and returns the one that is farthest from all earlier results.
// This spreads points evenly, but not in a grid (D. Mitchell, Spectrally optimal sampling for
// distribution ray tracing, 1991).
func (g *generator) bestCandidate(candidate func() Point) (best Point) {
	bestDistance := -1.0
	for range 10 {
		at, nearest := candidate(), math.Inf(1)
		for _, t := range g.taken {
			nearest = min(nearest, at.squaredDistance(t))
		}
		if nearest > bestDistance {
			best, bestDistance = at, nearest
		}
	}
	g.taken = append(g.taken, best)
	return best
}

// randomInEllipse returns a uniformly distributed point in an ellipse.
func (g *generator) randomInEllipse(center Point, width, height float64) Point {
	r, angle := math.Sqrt(g.rng.Float64()), 2*math.Pi*g.rng.Float64()
	return Point{center.X + width*r*math.Cos(angle), center.Y + height*r*math.Sin(angle)}
}

// randomInArea returns a random point in areas[i] that is not in an earlier area.
func (g *generator) randomInArea(i int) Point {
	center := func(a area) Point {
		return Point{(a.lon - centerLon) * KmPerLon * g.scale, (a.lat - centerLat) * KmPerLat * g.scale}
	}
	for {
		at := g.randomInEllipse(center(areas[i]), areas[i].width*g.scale, areas[i].height*g.scale)
		containsPoint := func(a area) bool {
			m := center(a)
			return math.Hypot((at.X-m.X)/a.width, (at.Y-m.Y)/a.height) < g.scale
		}
		if !slices.ContainsFunc(areas[:i], containsPoint) {
			return at
		}
	}
}

// buildPlaces turns the locations into places with names, neighbors and counts.
func (g *generator) buildPlaces() []Place {
	places, sites := make([]Place, len(g.locations)), make([]Site, len(g.locations))
	indexInDistrict := 0
	for i, loc := range g.locations {
		indexInDistrict++
		if i == 0 || loc.district != g.locations[i-1].district {
			indexInDistrict = 0
		}
		a := areas[loc.areaIndex]
		// Counts are log-normally distributed, and much lower in the countryside.
		density := 0.15
		if loc.urban {
			density = 1
		}
		density *= math.Exp(0.8 * g.rng.NormFloat64())
		randomCount := func(typical float64) float64 {
			return math.Ceil(typical * density * math.Exp(0.35*g.rng.NormFloat64()))
		}
		// The factor makes each district start at a different name.
		name := g.baseName(loc.district*31+indexInDistrict) +
			nameSuffix(loc.urban, indexInDistrict, "동", "읍", "면")
		district := g.baseName(loc.district) + nameSuffix(a.city, loc.district%3, "구", "시", "군")
		places[i] = Place{
			Point: loc.Point, ID: fmt.Sprintf("r%04d", i+1), Name: name,
			District: district, Province: a.province, Urban: loc.urban,
			Listings: randomCount(1000), Searches: randomCount(4000), People: randomCount(800),
		}
		sites[i] = loc.Site
	}
	for i, others := range adjacentSites(sites) {
		places[i].Neighbors = others
	}
	return places
}

// nameSuffix chooses the last syllable of a place name, which shows the kind of place. An urban
// place gets urbanSuffix. In the countryside, the place with index 0 is a town and gets townSuffix,
// and all others get ruralSuffix.
func nameSuffix(urban bool, index int, urbanSuffix, townSuffix, ruralSuffix string) string {
	switch {
	case urban:
		return urbanSuffix
	case index == 0:
		return townSuffix
	}
	return ruralSuffix
}

// baseName returns the nth place name, without its suffix. Different numbers give different names.
// As a result, no two districts have the same name, and neither do two neighborhoods of one
// district.
func (g *generator) baseName(n int) string {
	first, second := g.names[0], g.names[1]
	// 397 is coprime to the number of names, so this shuffles them without collisions.
	n = n * 397 % (len(first) * len(second))
	return first[n%len(first)] + second[n/len(first)]
}

// A place name combines a word from each of these lists.
const (
	nameFirst  = "새 한 큰 솔 달 별 해 물 꽃 돌 참 늘 온 빛 단 은 청 밤 솜 들 갈 매 잣 버들 하늘 구름 바람 노을 이슬 여울 푸른 너른 고운 높은 맑은"
	nameSecond = "빛 솔 내 들 뫼 마루 샘 벌 골 터 숲 결 누리 나루 다리 고개 바위 우물 언덕 가람 마을 자락 모퉁이 여울 둔지 배미 뜰 섬 못 말 재 실"
)
