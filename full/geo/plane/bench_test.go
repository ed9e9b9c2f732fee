package plane

import (
	"math/rand/v2"
	"testing"

	"dongne/full/internal/testsize"
)

// gridCountry returns the rings of side×side regions. Each border appears twice, once for each
// adjacent region. The two copies differ slightly for the given percentage of the borders.
func gridCountry(side, edgesPerSide, unequalPercent int) []Line {
	r := rand.New(rand.NewPCG(3, 0))
	const width = 1_000_000
	corners := make([][]Point, side+1)
	for x := range corners {
		for y := range side + 1 {
			corners[x] = append(corners[x], Point{
				int32(x*width) + r.Int32N(width/3), int32(y*width) + r.Int32N(width/3),
			})
		}
	}
	// border returns a rough line from a toward b, without b itself.
	border := func(a, b Point) []Point {
		points := []Point{a}
		for i := 1; i < edgesPerSide; i++ {
			fraction := float64(i) / float64(edgesPerSide)
			wiggle := func() int32 { return r.Int32N(width / int32(edgesPerSide) / 3) }
			points = append(points, Point{
				a.X + int32(fraction*float64(b.X-a.X)) + wiggle(),
				a.Y + int32(fraction*float64(b.Y-a.Y)) + wiggle(),
			})
		}
		return points
	}
	east, north := map[[2]int][]Point{}, map[[2]int][]Point{}
	for x := range side + 1 {
		for y := range side + 1 {
			if x < side {
				east[[2]int{x, y}] = border(corners[x][y], corners[x+1][y])
			}
			if y < side {
				north[[2]int{x, y}] = border(corners[x][y], corners[x][y+1])
			}
		}
	}
	var lines []Line
	for x := range side {
		for y := range side {
			ring := append([]Point{}, east[[2]int{x, y}]...)
			ring = append(ring, north[[2]int{x + 1, y}]...)
			appendReversed := func(points []Point, end Point) {
				points = append(append([]Point{}, points[1:]...), end)
				nudge := r.IntN(100) < unequalPercent
				for i := len(points) - 1; i >= 0; i-- {
					p := points[i]
					if nudge && i < len(points)-1 {
						p.X, p.Y = p.X+r.Int32N(3)-1, p.Y+r.Int32N(3)-1
					}
					ring = append(ring, p)
				}
			}
			appendReversed(east[[2]int{x, y + 1}], corners[x+1][y+1])
			appendReversed(north[[2]int{x, y}], corners[x][y+1])
			lines = append(lines, Line{append(ring, ring[0]), int32(len(lines))})
		}
	}
	return lines
}

// ponds returns small squares that rarely touch anything else.
func ponds(count, side int) (lines []Line) {
	r := rand.New(rand.NewPCG(5, 0))
	for range count {
		x, y := r.Int32N(int32(side)*1_000_000), r.Int32N(int32(side)*1_000_000)
		lines = append(lines, Line{
			[]Point{{x, y}, {x + 2000, y}, {x + 2000, y + 2000}, {x, y + 2000}, {x, y}}, NoArea,
		})
	}
	return lines
}

func BenchmarkArrange(b *testing.B) {
	for _, c := range []struct {
		name    string
		unequal int // the percentage of borders whose two copies differ
		ponds   int
	}{
		{name: "equal"},
		{name: "tenth-unequal", unequal: 10},
		{name: "all-unequal", unequal: 100},
		{name: "ponds", ponds: 10_000},
	} {
		b.Run(c.name, func(b *testing.B) {
			lines, segments := append(gridCountry(59, 50, c.unequal), ponds(c.ponds, 59)...), 0
			for _, l := range lines {
				segments += len(l.Points) - 1
			}
			var a *Arrangement
			defer testsize.ReportCPU(b, testsize.CPUTime(b))
			for b.Loop() {
				a = mustArrange(b, lines)
			}
			b.ReportMetric(float64(segments), "segments")
			b.ReportMetric(float64(len(a.Edges)), "edges")
			b.ReportMetric(float64(len(a.Faces)), "faces")
		})
	}
}
