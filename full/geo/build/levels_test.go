package build_test

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/geo/build"
	"dongne/full/geo/convert"
	"dongne/full/geo/dataset"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
	"dongne/full/internal/testutil/testcheck"
)

// Four neighborhoods form a row. The first two are in district 11, and the others in district 12.
var (
	neighborhoods = rectangle("1101", 0, 0, 1, 2) +
		rectangle("1102", 1, 0, 2, 2) +
		rectangle("1201", 2, 0, 3, 2) + rectangle("1202", 3, 0, 4, 2)
	districts = rectangle("11", 0, 0, 2, 2) + rectangle("12", 2, 0, 4, 2)
	province  = rectangle("1", 0, 0, 4, 2)
)

// buildFiles builds a dataset from alternating file names and contents.
func buildFiles(t *testing.T, layers string, namesAndTexts ...string) (*dataset.Dataset, error) {
	var all []convert.File
	for i := 0; i < len(namesAndTexts); i += 2 {
		all = append(all, convert.File{
			ReadCloser: io.NopCloser(strings.NewReader(namesAndTexts[i+1])), Name: namesAndTexts[i],
		})
	}
	d, err := build.Files(t.Context(), all, 0, source.Options{Layers: layers}, "2026-01-01",
		func(string, float64) {})
	if err == nil {
		checkLabels(t, d.Coverage)
	}
	return d, err
}

// describePlaces summarizes a dataset in the form "LAYERS: PLACES; KINDS":
//
//   - LAYERS lists the layer names.
//   - PLACES has one entry for each of six points from west to east. An entry such as 1101<11 means
//     that the point is in region 1101, whose parent is 11. The entry is empty if the point is in
//     no region.
//   - KINDS lists the kinds of findings in the report.
func describePlaces(d *dataset.Dataset) string {
	var names, row []string
	for _, l := range d.Coverage.Layers() {
		names = append(names, l.Name)
	}
	for x := range 6 {
		var ids []string
		finest := d.Coverage.Locate(plane.At(float64(x)/100+.005, .005))
		for i, l := range d.Coverage.Layers() {
			if r := d.Coverage.Ancestor(i, finest); r != region.None {
				ids = append(ids, l.Regions[r].ID)
			}
		}
		row = append(row, strings.Join(ids, "<"))
	}
	d.Report.Drop("guessed")
	return strings.TrimSpace(strings.Join(names, ",") + ": " +
		strings.TrimSpace(strings.Join(row, " ")) + "; " + strings.Join(d.Report.Kinds(), " "))
}

// wantPlaces builds a dataset from files, and compares the result of describePlaces with want.
func wantPlaces(t *testing.T, name, want, layers string, namesAndTexts ...string) {
	t.Helper()
	d, err := buildFiles(t, layers, namesAndTexts...)
	if err != nil {
		t.Errorf("%s: Files = %v, want no error", name, err)
	} else if diff := cmp.Diff(want, describePlaces(d)); diff != "" {
		t.Errorf("%s (-want +got):\n%s\n%v", name, diff, d.Report.Findings)
	}
}

func TestFilesAreCombinedAsLevels(t *testing.T) {
	const all = "1101<11<1 1102<11<1 1201<12<1 1202<12<1;"
	river := `{"type":"Feature","properties":{"waterway":"river"},"geometry":{"type":"LineString","coordinates":[[0,0.01],[0.04,0.01]]}}`
	houses := `{"type":"Feature","properties":{"weight":9999},"geometry":{"type":"MultiPoint","coordinates":[[0.005,0.005],[0.005,0.015]]}}`
	for _, test := range []struct {
		name   string
		layers string
		files  []string // alternating names and contents
		want   string
	}{
		{"in any order", "", []string{"a", province, "b", neighborhoods, "c", districts},
			"neighbourhood,district,province: " + all},
		{"names of files", "",
			[]string{"sigungu_2026.json", districts, "skorea-provinces.json", province},
			"district,province: 11<1 11<1 12<1 12<1;"},
		{"explicit layer names", "town, county,state",
			[]string{"sigungu.json", districts, "dong", neighborhoods, "c", province},
			"town,county,state: " + all},
		{"explicit names and properties", "town=id,county",
			[]string{"a", districts, "b", neighborhoods},
			"town,county: 1101<11 1102<11 1201<12 1202<12;"},
		{"a coarser layer by properties", "",
			[]string{"a", neighborhoods, "b", strings.ReplaceAll(districts, `"id"`, `"sido_cd":1,"id"`)},
			"neighbourhood,district,province: " + all},
		{"a coarser layer by the finest level's properties", "",
			[]string{"a", strings.ReplaceAll(neighborhoods, `"id"`, `"sido_cd":1,"sgg":7,"id"`), "b", districts},
			"neighbourhood,district,province: " + all},
		{"borders that do not match", "", []string{
			"a", neighborhoods, "b", polygonFeature("11", 0, 0, 2, 0, 2, 1, 3, 2, 0, 2) +
				polygonFeature("12", 2, 0, 4, 0, 4, 2, 3, 2, 2, 1),
		},
			"neighbourhood,district: 1101<11 1102<11 1201<12 1202<12; straddles"},
		{"location contradicts the ID prefix", "", []string{
			"a", strings.ReplaceAll(neighborhoods, "1201", "1103"), "b", districts,
		},
			"neighbourhood,district: 1101<11 1102<11 1103<12 1202<12; parent-code"},
		{"an island that only the finer level has", "", []string{
			"a", neighborhoods + rectangle("1203", 5, 0, 6, 2), "b", districts,
		},
			"neighbourhood,district: 1101<11 1102<11 1201<12 1202<12  1203<12; parent-code"},
		{"such an island without an ID prefix", "", []string{
			"a", neighborhoods + rectangle("x", 5, 0, 6, 2), "b", districts,
		},
			"neighbourhood,district: 1101<11 1102<11 1201<12 1202<12  x; no-parent"},
		{"a district without neighbourhoods", "", []string{
			"a", neighborhoods,
			"b", districts + rectangle("13", 4, 0, 5, 2),
			"c", rectangle("1", 0, 0, 6, 2),
		},
			"neighbourhood,district,province: 1101<11<1 1102<11<1 1201<12<1 1202<12<1 13<13<1 1<1<1; uncovered"},
		{"neighborhoods for only one district", "", []string{
			"a", districts + rectangle("13", 4, 0, 5, 2),
			"b", rectangle("1101", 0, 0, 1, 2) + rectangle("1102", 1, 0, 2, 2),
		},
			"neighbourhood,district: 1101<11 1102<11 12<12 12<12 13<13; uncovered"},
		{"districts for only one town", "", []string{
			"a", rectangle("11", 0, 0, 2, 2),
			"b", neighborhoods + rectangle("13", 4, 0, 5, 9),
			"c", rectangle("1", 0, 0, 5, 9),
		},
			"neighbourhood,district,province: 1101<11<1 1102<11<1 1201<1<1 1202<1<1 13<1<1; uncovered"},
		{"a small area without neighborhoods", "", []string{
			"a", neighborhoods, "b", rectangle("11", 0, 0, 2, 2) +
				polygonFeature("12", 2, 0, 4, 0, 4, 2, 3, 2, 3, 3, 2, 2),
		},
			"neighbourhood,district: 1101<11 1102<11 1201<12 1202<12; uncovered"},
		{"with a river and houses", "", []string{
			"a", neighborhoods, "river", river, "houses", houses, "b", districts,
		},
			"block,neighbourhood,district: 1101-1<1101<11 1102-1<1102<11 1201-1<1201<12 1202-1<1202<12;"},
	} {
		wantPlaces(t, test.name, test.want, test.layers, test.files...)
	}
}

func TestIncompatibleFilesAreRejected(t *testing.T) {
	// east is a copy of the neighborhoods, moved one degree east. threeInEast omits its last line.
	east := strings.NewReplacer("[0.", "[1.", "[0,", "[1,").Replace(neighborhoods)
	threeInEast := east[:strings.LastIndex(east[:len(east)-1], "\n")]
	for _, test := range []struct {
		layers string
		files  []string // alternating names and contents
		want   string
	}{
		{files: []string{"a", neighborhoods, "b", threeInEast},
			want: "a and b are not levels of the same territory: they do not cover each other"},
		{files: []string{"a", neighborhoods, "b", neighborhoods},
			want: "they have a similar number of regions in the same area (4 and 4)"},
		{layers: "a,b,c", files: []string{"a", neighborhoods, "b", districts},
			want: "layers: got names for 3 levels, but the input has 2"},
		{layers: "a,b", files: []string{"a", neighborhoods},
			want: "layers: got names for 2 levels, but the input has 1"},
		{layers: "a,a", files: []string{"a", "not even JSON"}, want: `layers: "a,a"`},
		{files: []string{"a", neighborhoods, "b", "["}, want: "b: source: line 1"},
		{files: strings.Fields(strings.Repeat("a b ", 9)), want: "got 9 files; the limit is 8"},
		{files: []string{"a", neighborhoods, "b", string(dataset.Encode(mustBuild(t, districts)))},
			want: "a built dataset cannot be combined"},
	} {
		_, err := buildFiles(t, test.layers, test.files...)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("Files = %v, want an error that contains %s", err, test.want)
		}
	}
}

// TestCSVErrorNamesOriginalLine checks that an error refers to the CSV file, and not to the GeoJSON
// that it is converted to.
func TestCSVErrorNamesOriginalLine(t *testing.T) {
	_, err := buildFiles(t, "", "a.csv", "id,geom\n1,\"POLYGON ((0 0, 1 0, 1 1))\"\n2,here\n")
	if err == nil || !strings.HasPrefix(err.Error(), `source: read: line 3: invalid geometry "here"`) {
		t.Errorf("Files = %v, want an invalid geometry in line 3", err)
	}
}

// topology returns a TopoJSON file. Its arguments alternate between the name of an object and that
// object's features as GeoJSON. No arcs are shared.
func topology(namesAndTexts ...string) string {
	var objects, arcs []string
	for i := 0; i < len(namesAndTexts); i += 2 {
		var geometries []string
		for line := range strings.Lines(namesAndTexts[i+1]) {
			head, ring, _ := strings.Cut(strings.TrimSuffix(strings.TrimSpace(line), "]}}"),
				`,"geometry":{"type":"Polygon","coordinates":[`)
			_, properties, _ := strings.Cut(head, `"properties":`)
			geometries = append(geometries,
				fmt.Sprintf(`{"type":"Polygon","properties":%s,"arcs":[[%d]]}`, properties, len(arcs)))
			arcs = append(arcs, ring)
		}
		objects = append(objects, fmt.Sprintf(`%q:{"type":"GeometryCollection","geometries":[%s]}`,
			namesAndTexts[i], strings.Join(geometries, ",")))
	}
	return fmt.Sprintf(`{"type":"Topology","objects":{%s},"arcs":[%s]}`,
		strings.Join(objects, ","), strings.Join(arcs, ","))
}

// TestTopoJSONObjectsAreLevels also checks that other objects, such as lakes or a nameless outline,
// are skipped.
func TestTopoJSONObjectsAreLevels(t *testing.T) {
	outline := strings.Replace(province, `"id":"1"`, "", 1)
	lakes := polygonFeature("l1", 0, 0, 1, 0, 0, 1) + polygonFeature("l2", 3, 0, 4, 0, 4, 1)
	for _, test := range []struct{ name, layers, file, want string }{
		{"levels", "", topology("provinces", province, "municipalities", districts),
			"district,province: 11<1 11<1 12<1 12<1;"},
		{"objects that are not levels", "",
			topology("land", outline, "a", neighborhoods, "b", districts, "lakes", lakes),
			"neighbourhood,district: 1101<11 1102<11 1201<12 1202<12; layer"},
		{"only one", "", topology("a", neighborhoods, "land", outline),
			"neighbourhood: 1101 1102 1201 1202; layer"},
		{"names", "x,y", topology("a", neighborhoods, "b", districts), "x,y: 1101<11 1102<11 1201<12 1202<12;"},
		{"properties of the largest", "x=id", topology("a", neighborhoods, "b", districts),
			"x: 1101 1102 1201 1202; layer"},
	} {
		wantPlaces(t, test.name, test.want, test.layers, "", test.file)
	}
}

// TestZIPArchiveWithSeveralLevels also checks that an error names the invalid file.
func TestZIPArchiveWithSeveralLevels(t *testing.T) {
	const dong = "id,geom\n1101,\"POLYGON ((0 0, 1 0, 1 2, 0 2))\"\n1102,\"POLYGON ((1 0, 2 0, 2 2, 1 2))\"\n"
	d := mustBuild(t, zipped(t, "x/dong.csv", dong, "x/sigungu.csv",
		"id;geom\n11;POLYGON ((0 0, 2 0, 2 2, 0 2))\n"))
	if got := describePlaces(d); !strings.HasPrefix(got, "neighbourhood,district: 1101<11 ") {
		t.Errorf("places = %s, want neighborhood 1101 in district 11", got)
	}
	_, err := buildFiles(t, "", "", zipped(t, "x/dong.csv", dong, "x/sigungu.csv", "id\n11\n"))
	if err == nil || !strings.HasPrefix(err.Error(), "sigungu.csv: ") {
		t.Errorf("Files = %v, want an error that starts with sigungu.csv", err)
	}
}

// zipped returns a ZIP archive of alternating file names and contents.
func zipped(t *testing.T, namesAndTexts ...string) string {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for i := 0; i < len(namesAndTexts); i += 2 {
		w, err := z.Create(namesAndTexts[i])
		testcheck.NoError(t, err)
		io.WriteString(w, namesAndTexts[i+1])
	}
	z.Close()
	return b.String()
}
