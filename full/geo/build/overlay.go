package build

import (
	"fmt"
	"maps"
	"slices"

	"dongne/full/geo/region"
	"dongne/full/geo/source"
)

// An overlay holds the areas, in square meters, that the regions of two levels share.
type overlay struct {
	// commonAreas[f][c] is the area that finer region f shares with coarser region c. The key
	// region.None holds the area that is in no coarser region.
	commonAreas []map[int32]float64
	uncovered   []float64 // each coarser region's area outside all finer regions
	sizes       []float64 // each coarser region's total area
}

// newOverlay intersects the regions of two levels.
func newOverlay(fine, coarse []source.Region) (*overlay, error) {
	all := slices.Concat(fine, coarse)
	l, err := arrangeRegions(all)
	if err != nil {
		return nil, err
	}
	o := &overlay{
		commonAreas: make([]map[int32]float64, len(fine)),
		uncovered:   make([]float64, len(coarse)),
		sizes:       make([]float64, len(coarse)),
	}
	for i := range o.commonAreas {
		o.commonAreas[i] = map[int32]float64{}
	}
	sizes := l.regionSizes(len(all))
	for i, f := range l.Faces {
		if len(f.Areas) == 0 {
			continue
		}
		split, _ := slices.BinarySearch(f.Areas, int32(len(fine)))
		fineOwner := faceOwner(f.Areas[:split], all, sizes)
		coarseOwner := faceOwner(f.Areas[split:], all, sizes)
		size := l.squareMeters(int32(i))
		if coarseOwner != region.None {
			coarseOwner -= int32(len(fine))
			o.sizes[coarseOwner] += size
		}
		if fineOwner != region.None {
			o.commonAreas[fineOwner][coarseOwner] += size
		} else {
			o.uncovered[coarseOwner] += size
		}
	}
	return o, nil
}

// faceOwner chooses the owner of a face from the regions that cover it, or returns region.None.
// Like assignFaces, it chooses the smallest region, and considers regions with Rest set only if
// there is no other.
func faceOwner(candidates []int32, regions []source.Region, sizes []float64) int32 {
	if r := smallestRegion(candidates, regions, sizes, false); r != region.None {
		return r
	}
	return smallestRegion(candidates, regions, sizes, true)
}

// mainParent returns the coarser region that covers the largest part of a finer region, or
// region.None. It also returns the share of the finer region's land that is in this parent. Land
// outside all coarser regions is not counted.
func (o *overlay) mainParent(fine int) (parent int32, share float64) {
	parent, total := region.None, 0.0
	for _, r := range slices.Sorted(maps.Keys(o.commonAreas[fine])) {
		size := o.commonAreas[fine][r]
		if r == region.None || size == 0 {
			continue
		}
		total += size
		if parent == region.None || size > o.commonAreas[fine][parent] {
			parent = r
		}
	}
	if parent == region.None {
		return parent, 0
	}
	return parent, o.commonAreas[fine][parent] / total
}

const (
	// Within the same area, a level must have at least this many regions for each region of the
	// next coarser level. Otherwise the two are probably versions of the same level.
	minRegionRatio = 1.05
	// A level must share this fraction of its land with the next level.
	minCommonShare = 0.5
)

// checkLevels returns the reason why the two inputs are not levels of the same territory, or "" if
// they are. One input must cover most of the other. If requireMutual is set, each must cover most
// of the other.
func (o *overlay) checkLevels(requireMutual bool) string {
	var fineArea, fineAreaInCoarse float64
	for _, shares := range o.commonAreas {
		for _, parent := range slices.Sorted(maps.Keys(shares)) {
			fineArea += shares[parent]
			if parent != region.None {
				fineAreaInCoarse += shares[parent]
			}
		}
	}
	var coarseArea, uncoveredArea float64
	covered := 0 // the coarser regions that are mostly covered
	for i, size := range o.sizes {
		coarseArea += size
		uncoveredArea += o.uncovered[i]
		if o.uncovered[i] < (1-minCommonShare)*size {
			covered++
		}
	}
	coversFine := fineAreaInCoarse >= minCommonShare*fineArea
	coversCoarse := coarseArea-uncoveredArea >= minCommonShare*coarseArea
	switch {
	case !coversFine && !coversCoarse || requireMutual && !(coversFine && coversCoarse):
		return "they do not cover each other"
	case float64(len(o.commonAreas)) < minRegionRatio*float64(covered):
		return fmt.Sprintf("they have a similar number of regions in the same area (%d and %d)",
			len(o.commonAreas), covered)
	}
	return ""
}
