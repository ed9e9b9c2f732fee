package build

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dongne/geo/source"
)

// usualLayers are the names of levels that have no better ones, the finest first.
var usualLayers = []string{"neighbourhood", "district", "province", "country"}

const (
	restShare      = 0.1 // of a region's land: if no finer region has that much, it is one itself there
	straddleShare  = 0.9 // of a region's land that the one in which it lies has as a rule
	uncoveredLeast = 1e4 // square metres that are worth a word
)

// level is one way to divide the land, as a file or an object of a Topology has it.
type level struct {
	*source.Data
	set   *source.Set
	found source.Report
	over  *overlay // with the next level
}

// readLevel makes the Data of a set that is the i-th level, the finest first.
func readLevel(s *source.Set, i int, o source.Options, layers []source.Level) (*level, error) {
	if i < len(layers) {
		o = layers[i].Options
	}
	if i > 0 {
		o = s.WithoutMissingProperties(o)
	}
	l := &level{set: s}
	var err error
	l.Data, err = s.Data(o, &l.found)
	return l, err
}

// under lays a level under a coarser one, and returns why it is none, or "".
func (l *level) under(coarse *level, whole bool) (problem string) {
	over, err := newOverlay(l.Regions, coarse.Regions)
	if err != nil {
		return err.Error()
	}
	l.over = over
	return over.problem(whole)
}

// isNameless says whether nothing tells what a level's regions are: such as the outline of all land.
func (l *level) isNameless() bool {
	return !slices.ContainsFunc(l.Regions, func(r source.Region) bool { return !strings.HasPrefix(r.Places[0].ID, source.Nameless) })
}

// joinFiles makes one Data of files that are levels of the same land. Those without regions add barriers and buildings.
func joinFiles(files []*source.Set, o source.Options, layers []source.Level,
	found *source.Report) (*source.Data, error) {
	slices.SortStableFunc(files, func(a, b *source.Set) int { // not by their number: the finest may be those of one town
		return cmp.Or(-cmp.Compare(min(a.Regions(), 1), min(b.Regions(), 1)), cmp.Compare(a.Size(), b.Size()))
	})
	regions := 0
	for regions < len(files) && files[regions].Regions() > 0 {
		regions++
	}
	if len(layers) > 0 && len(layers) != regions {
		return nil, countError(regions, layers)
	}
	var all, others []*level
	for i, s := range files {
		l, err := readLevel(s, i, o, layers)
		switch {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		case i >= regions:
			found.Merge(&l.found)
			others = append(others, l)
			continue
		case i > 0:
			if problem := all[i-1].under(l, false); problem != "" {
				return nil, fmt.Errorf("build: %s and %s are not levels of the same territory: %s",
					files[i-1].Name, s.Name, problem)
			}
		}
		all = append(all, l)
	}
	if regions == 0 {
		return &source.Data{}, nil
	}
	data, err := join(all, layers, found)
	if err != nil {
		return nil, err
	}
	for _, l := range slices.Concat(all[1:], others) {
		data.Barriers, data.Buildings = append(data.Barriers, l.Barriers...), append(data.Buildings, l.Buildings...)
	}
	return data, nil
}

// joinObjects does the same with the objects of a Topology, but leaves out what is no level. If layers name properties the largest object has them all.
func joinObjects(objects []*source.Set, o source.Options, layers []source.Level,
	found *source.Report) (*source.Data, error) {
	if len(layers) > 0 && byProperties(layers) {
		for _, s := range objects[1:] {
			found.Add(s.SkippedFinding(objects[0]))
		}
		return objects[0].Data(o, found)
	}
	slices.SortStableFunc(objects, func(a, b *source.Set) int { return b.Regions() - a.Regions() })
	var all []*level
	for i, s := range objects {
		if i > 0 && s.Regions() == 0 {
			found.Add(s.SkippedFinding(objects[0]))
			continue
		}
		l, err := readLevel(s, i, o, layers)
		switch {
		case i == 0 && err != nil:
			return nil, err
		case i > 0 && (err != nil || l.isNameless() || all[len(all)-1].under(l, true) != ""):
			found.Add(s.SkippedFinding(objects[0]))
		default:
			all = append(all, l)
		}
	}
	return join(all, layers, found)
}

// byProperties says whether layers name the properties that have their ids.
func byProperties(layers []source.Level) bool {
	return !slices.ContainsFunc(layers, func(l source.Level) bool { return l.Layers == "" })
}

func countError(levels int, layers []source.Level) error {
	return fmt.Errorf("build: layers: got names for %d levels, but the input has %d; "+
		"give one name per level, or for a single file name the properties, "+
		"such as neighbourhood=adm_cd:adm_nm,district=sgg", len(layers), levels)
}

// join makes one Data of levels, the finest first.
func join(all []*level, layers []source.Level, found *source.Report) (*source.Data, error) {
	if len(all) == 1 && len(layers) == 0 {
		found.Merge(&all[0].found)
		return all[0].Data, nil
	}
	names, err := namesOf(all, layers)
	if err != nil {
		return nil, err
	}
	var guessed []string
	for i, l := range all {
		l.found.Drop("guessed")
		found.Merge(&l.found)
		guessed = append(guessed, l.set.Keys(names[i])+" of "+cmp.Or(l.set.Name, "the file"))
	}
	found.Add(source.Finding{Kind: "guessed", Detail: "the layers are " + strings.Join(guessed, ", ")})
	coarse, added := &source.Data{}, false
	for i, l := range slices.Backward(all) {
		if l.Layers[0] = names[i]; len(layers) > 0 {
			l.Layers = l.Layers[:1]
		}
		if added {
			if l.over, err = newOverlay(l.Regions, coarse.Regions); err != nil {
				return nil, err
			}
		}
		l.nest(coarse, found)
		added = l.addRest(coarse, found)
		coarse = l.Data
	}
	return coarse, nil
}

// namesOf returns the layers' names: those that are asked for, or what files, objects or properties are called, or the usual ones.
func namesOf(all []*level, layers []source.Level) (names []string, err error) {
	if len(layers) > 0 && len(layers) != len(all) {
		return nil, countError(len(all), layers)
	}
	for _, l := range layers {
		names = append(names, l.Name)
	}
	if len(layers) > 0 {
		return names, nil
	}
	next := usualLayers[0]
	for _, l := range all {
		name := source.LayerOf(l.set.Name)
		if name == "" && l.Layers[0] != usualLayers[0] { // by the name of a property
			name = l.Layers[0]
		}
		names = append(names, cmp.Or(name, next))
		next = usualLayers[min(rank(names[len(names)-1])+1, len(usualLayers)-1)]
	}
	for i := range names[1:] {
		if rank(names[i]) >= rank(names[i+1]) {
			if len(all) > len(usualLayers) {
				return nil, fmt.Errorf("build: cannot guess the names of %d levels; "+
					"set layers, such as block,neighbourhood,district", len(all))
			}
			return usualLayers[:len(all)], nil
		}
	}
	return names, nil
}
