package source

import (
	"slices"
	"strings"
)

// GuessedKey returns the property that holds a layer's IDs, according to the report's "guessed"
// finding. It returns "" if the layer has no such property, because its IDs are the regions' names
// or are derived from their locations. ok is false if the report has no guess for the layer,
// because the options specified the layer's properties.
func (r *Report) GuessedKey(layer string) (property string, ok bool) {
	id, hasOwnName, ok := r.guessedID(layer)
	if hasOwnName || keyRank(id) != notKey {
		return id, ok
	}
	return "", ok
}

// HasIDProperty reports whether a layer's IDs come from the given property, according to the
// "guessed" finding. The stored format has no escapes, so it compares a name such as ref:code only
// up to its first separator.
func (r *Report) HasIDProperty(layer, property string) bool {
	stored, _, ok := r.guessedID(layer)
	property, _, _ = strings.Cut(property, ",")
	property, _ = cutID(property)
	return ok && stored == property
}

// guessedID decodes a layer's entry in the "guessed" finding. It returns the ID property, and whether
// the names are in another property. ok is false if there is no entry.
func (r *Report) guessedID(layer string) (id string, hasOwnName, ok bool) {
	i := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Kind == "guessed" })
	if i < 0 {
		return "", false, false
	}
	// The finding's value is a stored format: a list of LAYER=ID[:NAME][ of FILE]. Earlier releases
	// stored fixed words in place of the message code.
	list := strings.TrimPrefix(r.Findings[i].Detail, "the layers are ")
	list = strings.TrimPrefix(list, Message("guessed-layers", ""))
	for entry := range strings.SplitSeq(list, ",") {
		properties, isLayer := strings.CutPrefix(strings.TrimPrefix(entry, " "), layer+"=")
		if isLayer {
			id, hasOwnName = cutID(properties)
			return id, hasOwnName, true
		}
	}
	return "", false, false
}

// cutID returns the ID in ID[:NAME][ of FILE], and whether there is a NAME.
func cutID(properties string) (id string, hasOwnName bool) {
	properties, _, _ = strings.Cut(properties, " of ")
	id, _, hasOwnName = strings.Cut(properties, ":")
	return id, hasOwnName
}
