package diff

import (
	"slices"

	"dongne/geo/region"
)

const (
	leastMetres2 = 1     // less land is not worth a word: borders move by up to a centimetre when they are laid over each other
	recodedShare = 0.999 // of a region before, and after, that both have, if it only has another id
	namedShare   = 0.5   // the same, if it has kept its name, too
	redrawnLeast = 20    // regions, before anything can be said of most
	redrawn      = 3     // times as much as most: that much a region must have changed where all have, to be worth a word
)

// view is a layer of a coverage, or nothing.
type view struct {
	*region.Coverage
	layer   int // -1: there is none of that name
	regions []region.Region
	numbers map[string]int32 // by id
}

func newView(c *region.Coverage, name string) *view {
	v := &view{Coverage: c, layer: c.LayerNumber(name), numbers: map[string]int32{}}
	if v.layer >= 0 {
		v.regions = c.Layers()[v.layer].Regions
	}
	for i, r := range v.regions {
		v.numbers[r.ID] = int32(i)
	}
	return v
}

// above returns the region that has one of the finest layer, or None.
func (v *view) above(finest int32) int32 {
	if v.layer < 0 {
		return region.None
	}
	return v.Above(v.layer, finest)
}

func (v *view) place(number int32) Place {
	if number == region.None {
		return Place{}
	}
	return Place{v.regions[number].ID, v.regions[number].Name}
}

func (v *view) parent(number int32) string {
	if up := v.regions[number].Parent; up != region.None {
		return v.Region(v.layer+1, up).ID
	}
	return ""
}

func (v *view) area(number int32) float64 { return v.Facts(v.layer, number).Area }

// raise returns the pieces of a coarser layer, ascending.
func raise(pieces []piece, before, after *view) (raised []piece) {
	for _, p := range pieces {
		if p.before, p.after = before.above(p.before), after.above(p.after); p.before != region.None || p.after != region.None {
			raised = append(raised, p)
		}
	}
	slices.SortStableFunc(raised, piece.compare)
	sums := raised[:0]
	for _, p := range raised {
		if last := len(sums) - 1; last >= 0 && p.compare(sums[last]) == 0 {
			sums[last].metres2 += p.metres2
		} else {
			sums = append(sums, p)
		}
	}
	return sums
}

// compare says what changed in a layer. The parents that were recoded are known.
func compare(before, after *view, pieces []piece, parents map[string]string) Layer {
	l := Layer{Added: []Place{}, Removed: []Place{}, Renamed: []Change{}, Recoded: []Change{}, Moved: []Change{}, Reshaped: []Shape{},
		Crosswalk: []Share{}} // lists, also in JSON
	pieces = raise(pieces, before, after)
	kept := make([]float64, len(before.regions)) // square metres
	recoded := map[string]bool{}                 // ids before and after
	for _, p := range pieces {
		if p.before == region.None || p.after == region.None {
			continue
		}
		was, is := before.place(p.before), after.place(p.after)
		_, stays := after.numbers[was.ID]
		_, old := before.numbers[is.ID]
		switch {
		case was.ID == is.ID:
			kept[p.before] = p.metres2
		case !stays && !old && p.metres2 > shareOf(was, is)*max(before.area(p.before), after.area(p.after)):
			l.Recoded = append(l.Recoded, Change{is, was.ID, is.ID})
			recoded[was.ID], recoded[is.ID] = true, true
		}
	}
	for i, r := range before.regions {
		if now, stays := after.numbers[r.ID]; stays {
			l.follow(before, after, int32(i), now, kept[i], parents)
		} else if !recoded[r.ID] {
			l.Removed = append(l.Removed, Place{r.ID, r.Name})
		}
	}
	for _, r := range after.regions {
		if _, old := before.numbers[r.ID]; !old && !recoded[r.ID] {
			l.Added = append(l.Added, Place{r.ID, r.Name})
		}
	}
	l.dropRedrawn()
	l.walk(before, after, pieces, kept)
	return l
}

// shareOf is how much land two regions must have in common to be one with a new id.
func shareOf(was, is Place) float64 {
	if was.Name != "" && was.Name == is.Name {
		return namedShare
	}
	return recodedShare
}

// dropRedrawn leaves regions out that changed no more than most: so it is when an office draws its map anew, or another one does.
func (l *Layer) dropRedrawn() {
	if l.both < redrawnLeast || 2*len(l.Reshaped) <= l.both {
		return
	}
	shares := make([]float64, len(l.Reshaped))
	for i, s := range l.Reshaped {
		shares[i] = s.changed
	}
	slices.Sort(shares)
	usual := shares[len(shares)/2]
	l.Reshaped = slices.DeleteFunc(l.Reshaped, func(s Shape) bool { return s.changed <= redrawn*usual })
}

// follow says what changed about a region that has kept its id, and so many square metres.
func (l *Layer) follow(before, after *view, was, is int32, kept float64, parents map[string]string) {
	place := after.place(is)
	if name := before.place(was).Name; name != place.Name {
		l.Renamed = append(l.Renamed, Change{place, name, place.Name})
	}
	from, to := before.parent(was), after.parent(is)
	if from != to && (from == "" || parents[from] != to) {
		l.Moved = append(l.Moved, Change{place, from, to})
	}
	l.both++
	if x, y := before.area(was), after.area(is); max(x, y)-kept >= leastMetres2 {
		l.Reshaped = append(l.Reshaped, Shape{place, x, y, 1 - kept/max(x, y)})
	}
}

// walk makes the crosswalk, and counts the land that changed hands.
func (l *Layer) walk(before, after *view, pieces []piece, kept []float64) {
	changed, all := 0.0, 0.0
	for _, p := range pieces {
		from, to := before.place(p.before).ID, after.place(p.after).ID
		all += p.metres2
		if from != to {
			changed += p.metres2
		}
		if p.metres2 < leastMetres2 || from == to && before.area(p.before)-kept[p.before] < leastMetres2 {
			continue
		}
		s := Share{From: from, To: to, Metres2: p.metres2}
		if p.before != region.None {
			s.Share = min(1, p.metres2/before.area(p.before))
		}
		l.Crosswalk = append(l.Crosswalk, s)
	}
	l.Changed = changed / max(all, leastMetres2)
}
