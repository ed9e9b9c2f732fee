package build

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dongne/full/geo/source"
)

// defaultLayers are the default names of levels, the finest first.
var defaultLayers = []string{"neighbourhood", "district", "province", "country"}

const (
	// If finer regions leave at least this share of a coarser region uncovered, the uncovered land
	// becomes a region of the finer level.
	minRestShare = 0.1
	// A region is reported if less than this share of its land is in its parent.
	minParentShare = 0.9
	// Uncovered land is reported only if it has at least this area.
	minReportedSquareMeters = 1e4
)

// A level is one administrative level, read from a file or a TopoJSON object.
type level struct {
	*source.Data
	set     *source.Set
	report  source.Report
	overlap *overlay // with the next coarser level
}

// readLevel interprets a set as level i, where 0 is the finest.
func readLevel(s *source.Set, i int, o source.Options, layers []source.Level) (*level, error) {
	if i < len(layers) {
		o = layers[i].Options
	}
	if i > 0 {
		o = s.WithoutMissingProperties(o)
	}
	l := &level{set: s}
	var err error
	l.Data, err = s.Data(o, &l.report)
	return l, err
}

// overlayWith computes the overlay of l with a coarser level, and stores it in l. If the two are
// not levels of the same territory, it returns the reason, and otherwise "". One level must cover
// most of the other. If requireMutual is set, each must cover most of the other.
func (l *level) overlayWith(coarse *level, requireMutual bool) (problem string) {
	over, err := newOverlay(l.Regions, coarse.Regions)
	if err != nil {
		return err.Error()
	}
	l.overlap = over
	return over.checkLevels(requireMutual)
}

// isNameless reports whether none of the level's regions has an ID or name, as in an outline of all
// land.
func (l *level) isNameless() bool {
	return !slices.ContainsFunc(l.Regions, func(r source.Region) bool {
		return !strings.HasPrefix(r.Places[0].ID, source.NamelessIDPrefix)
	})
}

// joinFiles combines files that are levels of the same territory. Files without regions contribute
// only barriers and buildings.
func joinFiles(
	files []*source.Set, o source.Options, layers []source.Level, report *source.Report,
) (*source.Data, error) {
	// Sort the files from finest to coarsest by the size of their regions, and put files without
	// regions last. Sorting by the number of regions would not work, because the finest level might
	// cover only one town.
	slices.SortStableFunc(files, func(a, b *source.Set) int {
		regionsFirst := -cmp.Compare(min(a.Regions(), 1), min(b.Regions(), 1))
		return cmp.Or(regionsFirst, cmp.Compare(a.Size(), b.Size()))
	})
	levelCount := 0
	for levelCount < len(files) && files[levelCount].Regions() > 0 {
		levelCount++
	}
	if len(layers) > 0 && len(layers) != levelCount {
		return nil, levelCountError(levelCount, layers)
	}
	var levels, withoutRegions []*level
	for i, s := range files {
		l, err := readLevel(s, i, o, layers)
		switch {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		case i >= levelCount:
			report.Merge(&l.report)
			withoutRegions = append(withoutRegions, l)
			continue
		case i > 0:
			const requireMutual = false
			if problem := levels[i-1].overlayWith(l, requireMutual); problem != "" {
				return nil, fmt.Errorf("build: %s and %s are not levels of the same territory: %s",
					files[i-1].Name, s.Name, problem)
			}
		}
		levels = append(levels, l)
	}
	if levelCount == 0 {
		return &source.Data{}, nil
	}
	data, err := joinLevels(levels, layers, report)
	if err != nil {
		return nil, err
	}
	for _, l := range slices.Concat(levels[1:], withoutRegions) {
		data.Barriers = append(data.Barriers, l.Barriers...)
		data.Buildings = append(data.Buildings, l.Buildings...)
	}
	return data, nil
}

// joinObjects combines the objects of a TopoJSON file that are levels of the same territory, and
// skips the other objects. If every given layer specifies its ID property, all layers come from the
// properties of one object. In that case, joinObjects reads only the largest object.
func joinObjects(
	objects []*source.Set, o source.Options, layers []source.Level, report *source.Report,
) (*source.Data, error) {
	if len(layers) > 0 && allSpecifyProperties(layers) {
		for _, s := range objects[1:] {
			report.Add(s.SkippedFinding(objects[0]))
		}
		return objects[0].Data(o, report)
	}
	slices.SortStableFunc(objects, func(a, b *source.Set) int { return b.Regions() - a.Regions() })
	var levels []*level
	for i, s := range objects {
		if i > 0 && s.Regions() == 0 {
			report.Add(s.SkippedFinding(objects[0]))
			continue
		}
		l, err := readLevel(s, i, o, layers)
		switch {
		case i == 0 && err != nil:
			return nil, err
		// Skip an object that is unreadable, has no names, or does not cover the same land as the
		// previous level.
		case i > 0 && (err != nil || l.isNameless() || levels[len(levels)-1].overlayWith(l, true) != ""):
			report.Add(s.SkippedFinding(objects[0]))
		default:
			levels = append(levels, l)
		}
	}
	return joinLevels(levels, layers, report)
}

// allSpecifyProperties reports whether every layer specifies the property that holds its IDs.
func allSpecifyProperties(layers []source.Level) bool {
	return !slices.ContainsFunc(layers, func(l source.Level) bool { return l.Layers == "" })
}

func levelCountError(levels int, layers []source.Level) error {
	return fmt.Errorf("build: layers: got names for %d levels, but the input has %d; "+
		"give one name per level, or for a single file name the properties, "+
		"such as neighbourhood=adm_cd:adm_nm,district=sgg", len(layers), levels)
}

// joinLevels combines levels, which are sorted from finest to coarsest.
func joinLevels(levels []*level, layers []source.Level, report *source.Report) (*source.Data, error) {
	if len(levels) == 1 && len(layers) == 0 {
		report.Merge(&levels[0].report)
		return levels[0].Data, nil
	}
	names, err := layerNames(levels, layers)
	if err != nil {
		return nil, err
	}
	var guessed []string
	for i, l := range levels {
		l.report.Drop("guessed")
		report.Merge(&l.report)
		keys := l.set.Keys(names[i])
		if l.set.Name != "" {
			keys += " of " + l.set.Name // this syntax is stored, and GuessedKey parses it
		}
		guessed = append(guessed, keys)
	}
	report.Add(source.Finding{
		Kind:   "guessed",
		Detail: source.Message("guessed-layers", strings.Join(guessed, ", ")),
	})
	coarse, addedRest := &source.Data{}, false
	for i, l := range slices.Backward(levels) {
		l.Layers[0] = names[i]
		if len(layers) > 0 {
			l.Layers = l.Layers[:1]
		}
		// If addRestRegions added regions to the coarser level, the overlay with that level is out
		// of date.
		if addedRest {
			if l.overlap, err = newOverlay(l.Regions, coarse.Regions); err != nil {
				return nil, err
			}
		}
		l.attachParents(coarse, report)
		addedRest = l.addRestRegions(coarse, report)
		coarse = l.Data
	}
	return coarse, nil
}

// layerNames returns a name for each level. If the caller specified layers, it returns their names.
// Otherwise, it guesses the names from the names of files, objects and properties. If the guesses
// are not in order from finest to coarsest, it uses defaultLayers.
func layerNames(levels []*level, layers []source.Level) (names []string, err error) {
	if len(layers) > 0 && len(layers) != len(levels) {
		return nil, levelCountError(len(levels), layers)
	}
	for _, l := range layers {
		names = append(names, l.Name)
	}
	if len(layers) > 0 {
		return names, nil
	}
	next := defaultLayers[0]
	for _, l := range levels {
		name := source.LayerOf(l.set.Name)
		if name == "" && l.Layers[0] != defaultLayers[0] { // a property's name identified the layer
			name = l.Layers[0]
		}
		names = append(names, cmp.Or(name, next))
		next = defaultLayers[min(layerRank(names[len(names)-1])+1, len(defaultLayers)-1)]
	}
	for i := range names[1:] {
		if layerRank(names[i]) >= layerRank(names[i+1]) {
			if len(levels) > len(defaultLayers) {
				return nil, fmt.Errorf("build: cannot guess the names of %d levels; "+
					"set layers, such as block,neighbourhood,district", len(levels))
			}
			return defaultLayers[:len(levels)], nil
		}
	}
	return names, nil
}
