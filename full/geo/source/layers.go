package source

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// A layerKey names the properties that hold a layer's IDs and names.
type layerKey struct{ layer, id, name string }

func (k layerKey) String() string {
	if k.id == k.name {
		return k.layer + "=" + k.id
	}
	return k.layer + "=" + k.id + ":" + k.name
}

// parseLayers parses o.Layers. It returns nil if that is empty.
func parseLayers(o Options) (keys []layerKey, err error) {
	if o.Layers == "" {
		return nil, nil
	}
	for part := range strings.SplitSeq(o.Layers, ",") {
		layer, properties, _ := strings.Cut(strings.TrimSpace(part), "=")
		id, name, named := strings.Cut(properties, ":")
		if !named {
			name = id
		}
		if layer == "" || id == "" || name == "" {
			return nil, fmt.Errorf("layers: %q is invalid; want LAYER=ID:NAME, "+
				"such as neighbourhood=adm_cd:adm_nm", part)
		}
		for _, k := range keys {
			if k.layer == layer {
				return nil, fmt.Errorf("layers: %q appears more than once", layer)
			}
		}
		keys = append(keys, layerKey{layer, id, name})
	}
	return keys, nil
}

// A Level holds the options for reading one layer, if each layer is a separate file or TopoJSON
// object.
type Level struct {
	Name string // the layer's name
	Options
}

// Levels returns one Level for each entry of o.Layers, the finest first, or nil if o.Layers is
// empty. An entry is either LAYER=ID:NAME or just a layer's name. Levels fails if a layer's name is
// missing or repeated.
func (o Options) Levels() (levels []Level, err error) {
	if o.Layers == "" {
		return nil, nil
	}
	for part := range strings.SplitSeq(o.Layers, ",") {
		l := Level{strings.TrimSpace(part), o}
		l.Layers = ""
		if strings.Contains(part, "=") {
			l.Layers = part
			keys, err := parseLayers(l.Options)
			if err != nil {
				return nil, fmt.Errorf("source: %w", err)
			}
			l.Name = keys[0].layer
		}
		isDuplicate := slices.ContainsFunc(levels, func(other Level) bool { return other.Name == l.Name })
		if l.Name == "" || isDuplicate {
			return nil, fmt.Errorf("source: layers: %q: each layer needs a unique name, "+
				"such as neighbourhood,district", o.Layers)
		}
		levels = append(levels, l)
	}
	return levels, nil
}

// knownLevels lists the properties that hold IDs and names in well-known public data, the finest
// level first. Each list is lowercase and separated by spaces. The properties come from Korea's
// statistics and address offices, GADM, the US Census and Natural Earth. The second entry has the
// generic properties that are common in files with only one level.
var knownLevels = []struct{ layer, ids, names string }{
	{"neighbourhood", "adm_cd2 adm_cd adm_dr_cd emd_cd 행정동코드 법정동코드 읍면동코드 gid_4 id_4 gid_3 id_3",
		"adm_nm adm_dr_nm emd_kor_nm emd_nm 행정동명 법정동명 읍면동명 name_4 name_3"},
	{"neighbourhood", "id code geoid shapeid adm1_code iso_a3 fips region_id neighbourhood neighborhood",
		"name adm_nm nm shapename namelsad title neighbourhood neighborhood"},
	{"district", "sgg sgg_cd sig_cd sigungu_cd 시군구코드 gid_2 id_2 district_id district county county_id 시군구명",
		"sggnm sgg_nm sig_kor_nm sigungu_nm 시군구명 name_2 district county"},
	{"province", "sido sido_cd ctprvn_cd 시도코드 gid_1 id_1 province_id province state statefp state_id 시도명",
		"sidonm sido_nm ctp_kor_nm 시도명 name_1 province state state_name"},
	{"country", "gid_0 id_0 adm0_a3 country_id country", "country admin name_0"},
}

// layerWords maps each layer to the words that suggest this layer when they appear in the name of a
// file or TopoJSON object.
var layerWords = map[string]string{
	"neighbourhood": "neighbourhood neighbourhoods neighborhood neighborhoods submunicipalities dong emd hjd 행정동 법정동 읍면동",
	"district":      "district districts municipality municipalities county counties sigungu sgg sig 시군구",
	"province":      "province provinces state states sido ctprvn 시도",
	"country":       "country countries nation nations",
}

// LayerOf returns the layer that the name of a file or TopoJSON object suggests, or "".
func LayerOf(name string) string {
	isSeparator := func(c rune) bool { return !unicode.IsLetter(c) }
	for word := range strings.FieldsFuncSeq(strings.ToLower(name), isSeparator) {
		for layer, words := range layerWords {
			if slices.Contains(strings.Fields(words), word) {
				return layer
			}
		}
	}
	return ""
}

func formatKeys(keys []layerKey) string {
	var all []string
	for _, k := range keys {
		all = append(all, k.String())
	}
	return strings.Join(all, ",")
}
