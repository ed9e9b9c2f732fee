// Package build builds a dataset from border files. It resolves overlaps and gaps so that no point
// belongs to more than one region of a layer, and records each repair in the dataset's report.
//
// Start reading at [Files], which detects each file's format and combines administrative levels. It
// then calls [Build], which runs the geometry stages. [KeepIDs] carries region IDs over from an
// earlier dataset.
package build

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"dongne/full/geo/blocks"
	"dongne/full/geo/dataset"
	"dongne/full/geo/outline"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
)

// Progress receives the current stage and the completed fraction of the build, from 0 to 1.
type Progress func(stage string, share float64)

// Build builds a dataset that starts on validFrom. It adds its repairs to the given report, which
// becomes the dataset's report. If data has buildings, the regions are also split into blocks.
func Build(
	ctx context.Context, data *source.Data, report *source.Report, validFrom string,
	progress Progress,
) (*dataset.Dataset, error) {
	if len(data.Regions) == 0 {
		reason := "" // the reason why the first feature was dropped
		i := slices.IndexFunc(report.Findings, func(f source.Finding) bool { return f.Refused })
		if i >= 0 {
			reason = " (" + report.Findings[i].Text() + ")"
		}
		return nil, fmt.Errorf("build: the input has no regions%s", reason)
	}
	regions := slices.Clone(data.Regions)
	slices.SortStableFunc(regions, func(a, b source.Region) int {
		return strings.Compare(a.Places[0].ID, b.Places[0].ID)
	})
	progress("arrange", 0)
	land, err := arrangeRegions(regions)
	if err != nil || ctx.Err() != nil {
		return nil, errors.Join(err, ctx.Err())
	}
	progress("divide", 0.4)
	owners := land.assignFaces(regions, report)
	regions, owners = dropEmptyRegions(regions, owners, report)
	progress("simplify", 0.5)
	c, err := outline.Coverage(land.Arrangement, owners, buildLayers(data.Layers, regions, report)...)
	if err != nil || ctx.Err() != nil {
		return nil, errors.Join(err, ctx.Err())
	}
	d := &dataset.Dataset{ValidFrom: validFrom, Coverage: c}
	if len(data.Buildings) > 0 {
		progress("narrow", 0.7)
		blocks, pictures, err := splitIntoBlocks(c, data)
		if err != nil {
			return nil, fmt.Errorf("narrow: %w", err)
		}
		d.Pictures = pictures
		// If the only buildings in the file are a few stray points, no region is split. Each block
		// would then equal its region, so the layer of blocks is omitted.
		if len(blocks.Layers()[0].Regions) > len(c.Layers()[0].Regions) {
			d.Coverage = blocks
		}
	}
	progress("check", 0.95)
	d.Report = *report
	d.Report.Repaired.Share = shareOf(d.Coverage, report.Repaired.Area)
	return d, nil
}

// splitIntoBlocks adds a layer of blocks to c. It sorts the barriers and buildings first, because
// their order breaks ties, and the blocks must not depend on the order of the file.
func splitIntoBlocks(
	c *region.Coverage, data *source.Data,
) (*region.Coverage, []dataset.Picture, error) {
	slices.SortFunc(data.Barriers, func(a, b source.Barrier) int {
		return slices.CompareFunc(a.Points, b.Points, plane.Point.Compare)
	})
	slices.SortFunc(data.Buildings, func(a, b source.Building) int {
		return cmp.Or(a.Point.Compare(b.Point), cmp.Compare(a.Weight, b.Weight))
	})
	return blocks.Divide(c, data.Barriers, data.Buildings, blocks.Options{})
}

// shareOf returns an area as a fraction of all land. The result is capped at 1, because several
// repairs can affect the same land. The result is also rounded. It is stored in the dataset's file,
// and the version is a hash of that file, so a tiny floating-point difference would change the
// version.
func shareOf(c *region.Coverage, squareMeters int64) float64 {
	totalArea := 0.0
	for i := range c.Layers()[0].Regions {
		totalArea += c.Measurements(0, int32(i)).Area
	}
	return min(math.Round(1e6*float64(squareMeters)/max(totalArea, 1))/1e6, 1)
}
