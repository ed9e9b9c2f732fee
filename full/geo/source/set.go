package source

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
)

// A Set holds the features of a file, or of one object of a TopoJSON file.
type Set struct {
	Name string // the object's name
	*reader
}

// limitUsage holds the totals that count toward maxPoints and maxPropertyBytes. All sets of one
// dataset share it.
type limitUsage struct {
	points        int
	propertyBytes int
}

// Scan reads UTF-8 text and returns its features. For TopoJSON it returns one set per object, the
// largest first. earlierSets are the sets of the dataset's earlier files, which count toward the
// same size limits.
func Scan(in io.Reader, o Options, earlierSets []*Set) ([]*Set, error) {
	known, err := parseLayers(o)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	r := newReader(newScanner(in), &limitUsage{})
	if len(earlierSets) > 0 {
		r.limitUsage = earlierSets[0].limitUsage
	}
	r.idProperty = o.ID
	if len(known) > 0 {
		r.idProperty = known[0].id
	}
	if o.CRS != "" {
		r.isSystemGiven = true
		r.system, err = ParseCRS(o.CRS)
		if err != nil {
			return nil, fmt.Errorf("source: crs: %w", err)
		}
	}
	first := &Set{reader: r}
	isKnownFormat := r.checkStart()
	for r.peek() != 0 {
		if r.peek() == '[' { // a bare array of features, as jq .features prints it
			r.forEachElement(func() { r.readFeature(1) })
		} else {
			r.readFeature(0)
		}
		r.resolveTopology(first)
	}
	// A file in an unknown format is accepted if it contains features. For example, it might be
	// JSON that starts with a comment.
	if !isKnownFormat && r.featureCount == 0 {
		return nil, errors.New("source: unknown file format; want GeoJSON, TopoJSON, a shapefile, " +
			"or CSV with a column of geometries such as POLYGON ((127 37, …))")
	}
	if r.err == nil && r.featureCount == 0 {
		r.fail("the file has no GeoJSON or TopoJSON features")
	}
	if r.err != nil {
		return nil, fmt.Errorf("source: %w", r.err)
	}
	return append([]*Set{first}, r.otherObjects...), nil
}

func newReader(s *scanner, usage *limitUsage) *reader {
	return &reader{
		scanner:    s,
		limitUsage: usage,
		report:     &Report{},
		data:       &Data{},
		regionIDs:  map[string]string{},
	}
}

// WithoutMissingProperties returns a copy of o. It clears o.ID if none of the set's regions has
// that property, and likewise o.Name.
func (s *Set) WithoutMissingProperties(o Options) Options {
	if !hasProperty(s.regionFeatures, o.ID) {
		o.ID = ""
	}
	if !hasProperty(s.regionFeatures, o.Name) {
		o.Name = ""
	}
	return o
}

// Keys returns the set's ID and name properties in the syntax of Options.Layers. Call Data first.
func (s *Set) Keys(layer string) string {
	if len(s.keys) == 0 {
		return layer
	}
	return layerKey{layer, s.keys[0].id, s.keys[0].name}.String()
}

// Regions returns the number of features that are regions.
func (s *Set) Regions() int { return len(s.regionFeatures) }

// Size returns the median area of the regions, in square units.
func (s *Set) Size() float64 {
	if len(s.regionFeatures) == 0 {
		return 0
	}
	sizes := make([]float64, len(s.regionFeatures))
	for i, region := range s.regionFeatures {
		for _, o := range region.outlines {
			if o.hole {
				sizes[i] -= o.size
			} else {
				sizes[i] += o.size
			}
		}
	}
	slices.Sort(sizes)
	return sizes[len(sizes)/2]
}

// SkippedFinding returns the finding that this TopoJSON object was skipped, and that mainSet was
// read instead.
func (s *Set) SkippedFinding(mainSet *Set) Finding {
	return skippedFinding(s.Name, s.featureCount, mainSet.Name, mainSet.featureCount)
}

func skippedFinding(name string, features int, mainName string, mainFeatures int) Finding {
	return Finding{
		Kind:   "layer",
		Detail: Message("skipped-object", features, name, mainName, mainFeatures),
	}
}

// Data interprets the set's features, and adds their defects to report. Call it only once.
func (s *Set) Data(o Options, report *Report) (*Data, error) {
	known, err := parseLayers(o)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	if err := s.checkSystem(); err != nil {
		return nil, err
	}
	if 2*s.outOfRangeCount > s.featureCount {
		return nil, s.outOfRangeError()
	}
	if err := s.buildRegions(known, o); err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	s.reportSwapped()
	// Replace references such as "#12" with the region IDs, which are now known.
	for _, findings := range [][]Finding{s.report.Findings, s.report.Repaired.Largest} {
		for i, f := range findings {
			findings[i].Feature = cmp.Or(s.regionIDs[f.Feature], f.Feature)
		}
	}
	report.Merge(s.report)
	return s.data, nil
}

// outOfRangeError explains why most of the set's coordinates are not degrees.
func (s *Set) outOfRangeError() error {
	return fmt.Errorf("source: %d of %d features have coordinates out of range, such as %v; "+
		"if these are meters, %s",
		s.outOfRangeCount, s.featureCount, s.lastOutOfRange, adviseSystem(s.lastOutOfRange))
}
