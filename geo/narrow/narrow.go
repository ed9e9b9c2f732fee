// Package narrow splits regions into blocks. A block is a group of nearby buildings that is bounded
// by barriers, such as rivers, railways and major roads, which people cross only by bridge.
//
// [Divide] first overlays the region borders with all barriers. This produces plots, within which a
// person can walk between any two places. The buildings of a populous plot are then clustered, and
// the plot is cut halfway between the clusters. Finally, each small piece is merged with the
// neighbor with which it shares the longest open border. A block never spans two regions.
package narrow

import (
	"fmt"

	"dongne/geo/dataset"
	"dongne/geo/region"
	"dongne/geo/source"
)

// Layer is the name of the layer that Divide adds.
const Layer = "block"

// A neighbourhood has at least one of so many parts of the people of its region, and of those of a region on the mean.
const (
	regionDivisor = 8
	meanDivisor   = 4
)

// maxWeight is the most that a building may weigh.
const maxWeight = 1e12

// Options say how fine to divide.
type Options struct {
	People float64 // weight of the buildings of a neighbourhood, at least, if nothing stands in the way; 0: as the regions have it
}

// Divide puts a finer layer before those of a coverage, and returns pictures of how it came about. From each building of a neighbourhood one
// can walk to the others without leaving it, and without crossing a barrier but by a bridge; those that weigh nothing do not count.
func Divide(c *region.Coverage, barriers []source.Barrier, buildings []source.Building, o Options) (*region.Coverage, []dataset.Picture, error) {
	for _, b := range buildings {
		if !(b.Weight >= 0 && b.Weight <= maxWeight) {
			return nil, nil, fmt.Errorf("a building at %v has the invalid weight %v", b.Point, b.Weight)
		}
	}
	minPeople := minPopulations(c, buildings, o)
	p, err := newPlots(c, barriers, buildings)
	if err != nil {
		return nil, nil, err
	}
	l, err := p.cutBetweenClusters(minPeople)
	if err != nil {
		return nil, nil, err
	}
	s := stagePictures{window: chooseWindow(c, buildings), barriers: barriers, buildings: buildings}
	s.addInput(c)
	if err := s.addClusters(p, minPeople); err != nil {
		return nil, nil, err
	}
	if err := s.addPieces(l); err != nil {
		return nil, nil, err
	}
	l.mergeSmallPieces(minPeople)
	divided, err := l.coverage(c)
	if err != nil {
		return nil, nil, err
	}
	s.addBlocks(c, divided)
	return divided, s.pictures, nil
}

// minPopulations returns how many people a neighbourhood has at least, for each region.
func minPopulations(c *region.Coverage, buildings []source.Building, o Options) []float64 {
	populations, sum, populated := make([]float64, len(c.Layers()[0].Regions)), 0.0, 0.0
	for _, b := range buildings {
		if r := c.Locate(b.Point); r != region.None {
			populations[r] += b.Weight
		}
	}
	for _, people := range populations {
		if sum += people; people > 0 {
			populated++
		}
	}
	for i, people := range populations {
		if populations[i] = o.People; o.People <= 0 {
			populations[i] = max(people/regionDivisor, sum/max(populated, 1)/meanDivisor)
		}
	}
	return populations
}

// numberedRegions returns so many regions.
func numberedRegions(n int) []region.Region {
	regions := make([]region.Region, n)
	for i := range regions {
		regions[i] = region.Region{ID: fmt.Sprintf("%09d", i), Parent: region.None}
	}
	return regions
}
