// Package blocks splits regions into blocks. A block is a group of nearby buildings that is bounded
// by barriers, such as rivers, railways and major roads, which people cross only by bridge.
//
// [Divide] first overlays the region borders with all barriers. This produces plots, within which a
// person can walk between any two places. The buildings of a populous plot are then clustered, and
// the plot is cut into pieces halfway between the clusters. Finally, each small piece is merged
// into the neighbor with which it shares the longest open border, which is a border without a
// barrier. A block never spans two regions.
package blocks

import (
	"fmt"

	"dongne/full/geo/dataset"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
)

// Layer is the name of the layer that Divide adds.
const Layer = "block"

// By default, the minimum population of a block is the larger of two values: its region's
// population divided by regionDivisor, and the mean population of all populated regions divided by
// meanDivisor.
const (
	regionDivisor = 8
	meanDivisor   = 4
)

// maxWeight is the largest valid weight of a building. The weight is the building's population.
const maxWeight = 1e12

// Options control the size of the blocks.
type Options struct {
	// People is the minimum population of a block. Barriers can force a block to be smaller. Zero
	// selects the default, which depends on the region's population.
	People float64
}

// Divide returns c with a new first layer of blocks, and a picture of each stage. Within a block, a
// person can walk between any two inhabited buildings, crossing barriers only by bridge. Divide
// fails if a building's weight is invalid, or if the borders and barriers intersect too often.
func Divide(
	c *region.Coverage, barriers []source.Barrier, buildings []source.Building, o Options,
) (*region.Coverage, []dataset.Picture, error) {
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
	pieces, err := p.cutBetweenClusters(minPeople)
	if err != nil {
		return nil, nil, err
	}
	stages := stagePictures{window: chooseWindow(c, buildings), barriers: barriers, buildings: buildings}
	stages.addInput(c)
	if err := stages.addClusters(p, minPeople); err != nil {
		return nil, nil, err
	}
	if err := stages.addPieces(pieces); err != nil {
		return nil, nil, err
	}
	pieces.mergeSmallPieces(minPeople)
	divided, err := pieces.coverage(c)
	if err != nil {
		return nil, nil, err
	}
	stages.addBlocks(c, divided)
	return divided, stages.pictures, nil
}

// minPopulations returns the minimum population of a block for each region.
func minPopulations(c *region.Coverage, buildings []source.Building, o Options) []float64 {
	populations := make([]float64, len(c.Layers()[0].Regions))
	sum, populated := 0.0, 0.0
	for _, b := range buildings {
		if r := c.Locate(b.Point); r != region.None {
			populations[r] += b.Weight
		}
	}
	for _, people := range populations {
		sum += people
		if people > 0 {
			populated++
		}
	}
	for i, people := range populations {
		populations[i] = o.People
		if o.People <= 0 {
			populations[i] = max(people/regionDivisor, sum/max(populated, 1)/meanDivisor)
		}
	}
	return populations
}

// numberedRegions returns n placeholder regions with ascending IDs.
func numberedRegions(n int) []region.Region {
	regions := make([]region.Region, n)
	for i := range regions {
		regions[i] = region.Region{ID: fmt.Sprintf("%09d", i), Parent: region.None}
	}
	return regions
}
