package source

import "regexp"

// GuessedKey returns the property that holds a layer's IDs, according to the report's "guessed"
// finding. It returns "" if the layer has no such property, because its IDs are the regions' names
// or are derived from their locations. ok is false if the report has no guess for the layer,
// because the options specified the layer's properties.
func (r *Report) GuessedKey(layer string) (property string, ok bool) {
	// The finding lists layers as in "neighbourhood=adm_cd:adm_nm, district=sgg of districts.json".
	pattern, err := regexp.Compile(`[ ,]` + regexp.QuoteMeta(layer) + `=(.*?)(:|,| of |$)`)
	if err != nil {
		return "", false // the layer's name is not UTF-8
	}
	for _, f := range r.Findings {
		match := pattern.FindStringSubmatch(f.Detail)
		if f.Kind != "guessed" || match == nil {
			continue
		}
		hasOwnName := match[2] == ":"
		if hasOwnName || keyRank(match[1]) != notKey {
			return match[1], true
		}
		return "", true
	}
	return "", false
}
