package text

import (
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

// checkClass checks that matching a word against a query gives the class want. If they match, it
// also checks that a dictionary lookup with the query's keys finds the word.
func checkClass(t *testing.T, query string, mode Mode, word string, want Class) {
	t.Helper()
	p := Compile(fold(query), mode)
	folded := []byte(fold(word))
	if got := p.Match(folded); got != want {
		t.Errorf("Compile(%q, %d).Match(%q) = %d, want %d", query, mode, word, got, want)
	}
	if want != None && !keysLeadTo(p, AppendKeys(nil, folded)) {
		t.Errorf("the keys of Compile(%q, %d) do not lead to %q", query, mode, word)
	}
}

// checkGroups checks that any two words of a group match each other with the class want in the mode
// Parts, and do not match in the mode Whole. Groups are separated by spaces, and the words of a
// group by slashes.
func checkGroups(t *testing.T, groups string, want Class) {
	t.Helper()
	for group := range strings.FieldsSeq(groups) {
		for query := range strings.SplitSeq(group, "/") {
			for word := range strings.SplitSeq(group, "/") {
				if query != word {
					checkClass(t, query, Parts, word, want)
					checkClass(t, query, Whole, word, None)
				}
			}
		}
	}
}

func TestAlternativeSpellingsMatch(t *testing.T) {
	checkGroups(t, `Kühlschrank/kuehlschrank/kuhlschrank Anhängerkupplung/Anhaengerkupplung
		schön/schon schön/schoen Tür/tuer Öl/oel Menü/menue Fußball/fussball Größe/groesse
		Áo/ao Nguyễn/nguyen đường/duong Łódź/lodz søster/soester/soster cœur/coeur Æble/aeble
		Þór/thor ışık/isik Noël/noel café/cafe sábana/sabana ẹ́kọ́/eko ﬁlter/filter größe38/groesse38
		りんご/リンゴ りんご/ﾘﾝｺﾞ お茶/オ茶`, Respelled)
}

func TestDifferentAccentsDoNotMatch(t *testing.T) {
	const different = `giấy/giày/giây dép/đẹp bàn/bán/bạn đá/dà/đa här/hår pâte/pâté`
	checkGroups(t, different, None)
	checkGroups(t, `hòa/hoà/hoa đá/ðá/da ışık/işik șapte/şapte søt/söt größe/grösse`, Respelled)
	checkClass(t, "giấy", Similar, "giày", None)
	checkClass(t, "giấy", Similar, "giấu", Alike)
	checkClass(t, "bàn", Prefix, "bánh", None)
	checkClass(t, "bàn", Prefix, "bàng", Part)
	checkClass(t, "café", Parts, "cafébühne", Compound) // only the matching part counts
}

func TestSingularsAndPluralsMatch(t *testing.T) {
	checkGroups(t, `bag/bags box/boxes battery/batteries shoe/shoes watch/watches glass/glasses
		tomato/tomatoes knife/knives shelf/shelves tv/tvs toy/toys hoodie/hoodies
		Fahrrad/Fahrräder Fahrrad/Fahrraeder Lampe/Lampen Stuhl/Stühle Haus/Häuser Buch/Bücher
		Hut/Hüte Schuh/Schuhe Tisch/Tische Regal/Regale Uhr/Uhren Tür/Türen Tuer/Tueren Gabel/Gabeln
		Ei/Eier Kleid/Kleider Kühlschrank/Kuehlschraenke
		sabana/sábanas pantalón/pantalones lápiz/lapices bateau/bateaux fiets/fietsen`, Plural)
}

func TestUnrelatedWordsDoNotMatch(t *testing.T) {
	checkGroups(t, `pot/poet to/toe schon/schoen statue/status blue/bluse new/news car/cares
		plan/plane plan/planes flow/flower hat/hate ham/hammer bus/bu ps4/ps45
		мой/мои ёж/еж कल/काल कम/कुम ปา/ป่า かき/がき ハン/パン καλός/καλος`, None)
}

func TestPartsOfCompoundsMatch(t *testing.T) {
	// matches and rejects are space-separated lists of the words that the query must match as part
	// of a compound, and of the words that it must not match.
	for _, c := range []struct{ query, matches, rejects string }{
		{"fahrrad", "Kinderfahrrad Fahrradhelm Kinderfahrradhelm Damenfahrräder", "fahrradxl"},
		{"fahrräder", "Kinderfahrrad", ""},
		{"kupplung", "Anhängerkupplung Kupplungsscheibe", ""},
		{"schrank", "Kühlschrank Kuehlschraenke", ""},
		{"eimer", "Baueimer", ""},
		{"auto", "Autoersatzteile Spielzeugauto", "autor"},
		{"ring", "Goldring Ohrringe earrings", "spring bring string steering drawstring ringing"},
		{"art", "", "smart Mozart article party"},
		{"table", "tablecloth", "portable adjustable stable tablet"},
		{"port", "", "portable sport"},
		{"rank", "", "Schrank"},
		{"bags", "handbag handbags", "baggage cabbage"},
		{"uhr", "Armbanduhr Wanduhren", "Ruhr"},
		{"tür", "Haustür Haustueren", "Tastatur Armaturen"},
		{"öl", "Olivenöl Motoroel", "Alkohol"},
		{"säfte", "Apfelsaft", ""},
		{"lights", "flashlight", "lightweight"},
		{"kette", "Halskette Halsketten", "Parkett"},
		{"phone", "smartphone", "iphone"},
		{"lamp", "", "настольнаяlamp"},
		{"groesse", "Größe38", ""},
		{"リンゴ", "りんごジュース 青りんご", "りんこ"},
	} {
		for word := range strings.FieldsSeq(c.matches) {
			checkClass(t, c.query, Parts, word, Compound)
		}
		for word := range strings.FieldsSeq(c.rejects) {
			checkClass(t, c.query, Parts, word, None)
		}
	}
}

func TestVariantsInOtherModes(t *testing.T) {
	for _, prefix := range []string{"ku", "kue", "kueh", "kuhl", "kuhls"} {
		checkClass(t, prefix, Prefix, "Kühlschrank", Compound)
	}
	checkClass(t, "küh", Prefix, "Kuehlschrank", Compound)
	checkClass(t, "küh", Prefix, "Kühlschrank", Part)
	checkClass(t, "りん", Prefix, "リンゴ", Compound)
	checkClass(t, "bags", Prefix, "bag", None)
	checkClass(t, "fahrrad", Prefix, "Kinderfahrrad", None)
	checkClass(t, "kuhlschrenk", Similar, "Kühlschrank", Alike)
	checkClass(t, "bags", Similar, "bag", Plural)
	checkClass(t, "cafe", Parts, "café를", Respelled)
	checkClass(t, "cafe를", Parts, "cafe", Inflected)
}

func TestFindVariant(t *testing.T) {
	for _, c := range []struct{ query, word, want string }{
		{"fussball", "kinderfußballschuhe", "fußball"},
		{"schrank", "kühlschränke", "schränke"},
		{"kühl", "kuehlschrank", "kuehl"},
		{"リンゴ", "青りんごジュース", "りんご"},
		{"eko", "ẹ́kọ́1", "ẹ́kọ́"},
	} {
		word := fold(c.word)
		_, start, end := Compile(c.query, Parts).Find([]byte(word))
		if word[start:end] != fold(c.want) {
			t.Errorf("Compile(%q).Find(%q) = %q, want %q", c.query, word, word[start:end], c.want)
		}
	}
}

func TestPlainKey(t *testing.T) {
	want := PlainKey("schöneberg")
	for _, name := range []string{"schoeneberg", "schoneberg"} {
		if got := PlainKey(name); got != want {
			t.Errorf("PlainKey(%q) = %q, want %q", name, got, want)
		}
	}
	if got := PlainKey("역삼동"); got != "역삼동" {
		t.Errorf("PlainKey(역삼동) = %q, want it unchanged", got)
	}
}

// The keys never exclude a word that a pattern matches, in any spelling.
func TestKeysFindVariants(t *testing.T) {
	// Each piece is a list of spellings that may match each other.
	pieces := rapid.SampledFrom([][]string{
		{"a", "ä", "ae", "æ", "á"}, {"o", "ø", "oe", "œ"}, {"u", "ü", "ue", "üe"}, {"e", "é", "ee"},
		{"s", "ss", "ß"}, {"l", "ł"}, {"r"}, {"n"}, {"ch"}, {"y", "ie"}, {"f", "v", "ﬁ"},
		{"り", "リ"}, {"1"}, {"q\u0301", "q"},
	})
	affixes := rapid.SampledFrom([]string{"", "", "s", "es", "e", "er", "en", "bau", "helm", "를", "2"})
	matched := map[Class]int{}
	check(t, func(t *rapid.T) {
		for range 10 {
			query, word := "", affixes.Draw(t, "left")
			for _, spellings := range rapid.SliceOfN(pieces, 1, 6).Draw(t, "pieces") {
				query += rapid.SampledFrom(spellings).Draw(t, "query")
				word += rapid.SampledFrom(spellings).Draw(t, "word")
			}
			query += affixes.Draw(t, "query ending")
			word += affixes.Draw(t, "right")
			for mode := Whole; mode <= Similar; mode++ {
				p := Compile(query, mode)
				class, start, end := p.Find([]byte(word))
				matched[class]++
				if class == None {
					continue
				}
				if start >= end || !utf8.ValidString(word[start:end]) {
					t.Fatalf("Compile(%q, %d).Find(%q) = %d..%d, want a nonempty range of whole characters",
						query, mode, word, start, end)
				}
				if !keysLeadTo(p, AppendKeys(nil, []byte(word))) {
					t.Fatalf("Compile(%q, %d) matches %q, but its keys do not", query, mode, word)
				}
			}
		}
	})
	for _, class := range []Class{Alike, Compound, Plural, Respelled} {
		if matched[class] == 0 {
			t.Errorf("no word had class %d", class)
		}
	}
}
