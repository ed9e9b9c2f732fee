package source_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/geo/plane"
	"dongne/full/geo/source"
)

// features returns one triangular feature for each set of properties, from west to east.
func features(properties ...string) string {
	var all []string
	for i, p := range properties {
		triangle := fmt.Sprintf(`{"type":"Polygon","coordinates":[[[%d,0],[%d,0],[%[2]d,1],[%[1]d,0]]]}`, i, i+1)
		all = append(all, fmt.Sprintf(`{"type":"Feature","properties":{%s},"geometry":%s}`, p, triangle))
	}
	return strings.Join(all, "\n")
}

func TestLayersAreGuessedFromProperties(t *testing.T) {
	for _, test := range []struct {
		name, file string
		options    source.Options
		// want lists the layer names and then each region, separated by semicolons. A region is
		// written as its places from finest to coarsest, and each place as "ID name". For example,
		// "block,town; 1 A, 7 B" is the block A (ID 1) in the town B (ID 7).
		want  string
		kinds string // the expected findings, as kind:count
	}{
		{name: "demo data", file: features(`"id":"r1","name":"새빛동","district":"가구","province":"나도"`,
			`"id":"r2","name":"한빛동","district":"가구","province":"나도"`,
			`"id":"r3","name":"큰동","district":"다구","province":"나도"`),
			want: "neighbourhood,district,province; r1 새빛동, 가구 가구, 나도 나도; r2 한빛동, 가구 가구, 나도 나도; r3 큰동, 다구 다구, 나도 나도"},
		{name: "statistics office", file: features(
			`"OBJECTID":1,"adm_cd2":"1111053000","adm_nm":"서울특별시 종로구 사직동","sgg":"11110","sggnm":"종로구","sido":"11","sidonm":"서울특별시"`,
			`"OBJECTID":2,"adm_cd2":"1114052000","adm_nm":"서울특별시 중구 소공동","sgg":"11140","sggnm":"중구","sido":"11","sidonm":"서울특별시"`),
			want: "neighbourhood,district,province; 1111053000 사직동, 11110 종로구, 11 서울특별시; 1114052000 소공동, 11140 중구, 11 서울특별시"},
		{name: "address office", file: features(`"SIG_CD":11110.0,"SIG_KOR_NM":"종로구"`,
			`"SIG_CD":11140.0,"SIG_KOR_NM":"중구"`),
			want: "district; 11110 종로구; 11140 중구"},
		{name: "statistics office, in Korean",
			file: features(`"번호":0,"시도명":"서울특별시","시군구명":"강남구","행정동코드":"11680000","행정동명":"역삼1동"`,
				`"번호":1,"시도명":"서울특별시","시군구명":"강남구","행정동코드":"11680010","행정동명":"역삼2동"`),
			want: "neighbourhood,district,province; 11680000 역삼1동, 강남구 강남구, 서울특별시 서울특별시; 11680010 역삼2동, 강남구 강남구, 서울특별시 서울특별시"},
		{name: "GADM",
			file: features(`"ID_1":1,"NAME_1":"Busan","ID_2":7,"NAME_2":"Buk","NL_NAME_2":"??","TYPE_2":"Gu"`,
				`"ID_1":1,"NAME_1":"Busan","ID_2":8,"NAME_2":"Dong","NL_NAME_2":"??","TYPE_2":"Gu"`,
				`"ID_1":2,"NAME_1":"Daegu","ID_2":9,"NAME_2":"Dong","TYPE_2":"Gu"`),
			want: "district,province; 7 Buk, 1 Busan; 8 Dong, 1 Busan; 9 Dong, 2 Daegu"},
		{name: "France", file: features(`"code":"01001","nom":"Belley"`, `"code":"01002","nom":"Gex"`),
			want: "neighbourhood; 01001 Belley; 01002 Gex"},
		{name: "Great Britain",
			file: features(`"LAD13CD":"E06000001","LAD13CDO":"00EB","LAD13NM":"Hartlepool"`,
				`"LAD13CD":"E06000002","LAD13CDO":"00EC","LAD13NM":"Redcar"`),
			want: "neighbourhood; E06000001 Hartlepool; E06000002 Redcar"},
		{name: "Japan",
			file: features(`"ward_ja":"足立区","ward_en":"Adachi Ku","area_ja":"都区部","code":"131211"`,
				`"ward_ja":"文京区","ward_en":"Bunkyo Ku","area_ja":"都区部","code":"131059"`),
			want: "neighbourhood; 131211 足立区; 131059 文京区"},
		{name: "Germany",
			file: features(
				`"OBJID":"DEBKGVG1","BEZ":"Stadt","GEN":"Kiel","URL":"https://example.com/kiel"`,
				`"OBJID":"DEBKGVG2","BEZ":"Stadt","GEN":"Bonn","URL":"https://example.com/bonn"`),
			want: "neighbourhood; DEBKGVG1 Kiel; DEBKGVG2 Bonn"},
		{name: "drawn by hand", file: features(`"stroke":"#555555","fill":"#aabbcc","이름":"역삼동"`,
			`"stroke":"#555555","fill":"#ddbbcc","이름":"논현동"`),
			want: "neighbourhood; 역삼동 역삼동; 논현동 논현동"},
		{name: "styles and a name",
			file: features(`"fill":"red","styleUrl":"a.kml#one","color_code":"r","zone":"East"`,
				`"fill":"blue","styleUrl":"a.kml#two","color_code":"b","zone":"West"`),
			want: "neighbourhood; East East; West West"},
		{name: "only styles",
			file: features(`"marker-symbol":"bus","lineColor":"red","OGR_STYLE":"PEN","색상":"빨강"`,
				`"marker-symbol":"zoo","lineColor":"tan","OGR_STYLE":"BRUSH","색상":"파랑"`),
			want:  "neighbourhood; feature~s006g7h feature~s006g7h; feature~s014f5h feature~s014f5h",
			kinds: "no-id:2"},
		{name: "only colors", file: features(`"a":"#aabbcc","b":"#555","c":"rgb(0,0,0)"`,
			`"a":"#112233","b":"#F00","c":"rgb(9,9,9)"`),
			want:  "neighbourhood; feature~s006g7h feature~s006g7h; feature~s014f5h feature~s014f5h",
			kinds: "no-id:2"},
		{
			name: "house numbers are not colors", file: features(`"lot":"#101"`, `"lot":"#102"`),
			want: "neighbourhood; #101 #101; #102 #102",
		},
		{name: "landfill is not a fill style", file: features(`"landfill":"East"`, `"landfill":"West"`),
			want: "neighbourhood; East East; West West"},
		{name: "row numbers", file: features(`"fid":0,"OBJECTID":100,"EMD_NM":"역삼1동","Shape_Area":1.5`,
			`"fid":1,"OBJECTID":101,"EMD_NM":"역삼2동","Shape_Area":2.5`),
			want: "neighbourhood; 역삼1동 역삼1동; 역삼2동 역삼2동"},
		{name: "one name in two places", file: features(`"id":1,"name":"a","district":"중구","province":"서울"`,
			`"id":2,"name":"b","district":"중구","province":"부산"`,
			`"id":3,"name":"c","district":"동구","province":"부산"`),
			want: "neighbourhood,district,province; 1 a, 서울 중구 중구, 서울 서울; 2 b, 부산 중구 중구, 부산 부산; 3 c, 동구 동구, 부산 부산"},
		{
			name: "options", file: features(`"a":"x","b":"y","c":1`),
			options: source.Options{Layers: "block=a:b, town=c"}, want: "block,town; x y, 1 1",
		},
		{
			name: "id and name", file: features(`"a":"x","b":"y","c":1`),
			options: source.Options{ID: "a", Name: "b"}, want: "neighbourhood; x y",
		},
		{name: "parents differ", file: features(`"a":"x","b":1,"c":1`, `"a":"y","b":1,"c":2`),
			options: source.Options{Layers: "l=a,m=b:a,n=c"},
			want:    "l,m,n; x x, 1 x, 1 1; y y, 1 x, 1 1", kinds: "parents:1"},
		{name: "one region without ID and name", file: features(`"id":"a","name":"A"`,
			`"id":"","name":null`, `"id":"c","name":"C"`, `"id":"d","name":"C"`),
			want: "neighbourhood; a A; feature~s014f5h feature~s014f5h; c C; d C", kinds: "no-id:1"},
		{
			name: "no usable properties", file: features(``, `"height":5`),
			want:  "neighbourhood; feature~s006g7h feature~s006g7h; feature~s014f5h feature~s014f5h",
			kinds: "no-id:2",
		},
		{name: "duplicates", file: features(`"id":"a","name":"b"`, `"id":"a","name":"b"`, `"id":"a","name":"c"`,
			`"id":"d","name":"d"`, `"id":"e","name":"d"`, `"id":"f","name":"d"`),
			want: "neighbourhood; a~s006g7h b; a~s01fbgh c; d d; e d; f d", kinds: "duplicate-id:3"},
		{
			name: "equal names", file: features(`"name":"a"`, `"name":"b"`, `"name":"a"`),
			want: "neighbourhood; a~s006g7h a; b b; a~s01fbgh a", kinds: "duplicate-id:2",
		},
		{name: "decomposed", file: features(`"id":1,"name":"\u1109\u1162\u11a8"`, `"id":2,"name":"Ange\u0301"`),
			want: "neighbourhood; 1 색; 2 Angé", kinds: "decomposed:2"},
		{
			name: "lost characters",
			file: features("\"id\":1,\"name\":\"\ufffd\ufffd\"", `"id":2,"name":"Å-dong"`),
			want: "neighbourhood; 1 \ufffd\ufffd; 2 Å-dong", kinds: "encoding:1",
		},
		{name: "short names", file: features(`"id":1,"name":"Å","district":"Ærø"`,
			`"id":2,"name":"Öö","district":"Ærø"`),
			want: "neighbourhood,district; 1 Å, Ærø Ærø; 2 Öö, Ærø Ærø"},
		{
			name: "not JSON", file: features(`"id":1,"name":"a","x":NaN`), want: "neighbourhood; 1 a",
			kinds: "property:1",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			data, report := read(t, test.file, test.options)
			got := []string{strings.Join(data.Layers, ",")}
			for _, r := range data.Regions {
				var places []string
				for _, p := range r.Places {
					places = append(places, p.ID+" "+p.Name)
				}
				got = append(got, strings.Join(places, ", "))
			}
			if diff := cmp.Diff(strings.Split(test.want, "; "), got); diff != "" {
				t.Errorf("places (-want +got):\n%s", diff)
			}
			if got := strings.Join(findingCounts(report), " "); got != test.kinds {
				t.Errorf("finding counts = %s, want %s; findings: %v", got, test.kinds, report.Findings)
			}
		})
	}
}

func TestFeaturesWithSameIDAreMerged(t *testing.T) {
	data, _ := read(t, features(`"id":"a","name":"b"`, `"id":"a","name":"b"`, `"id":"c","name":"b"`),
		source.Options{})
	got := formatRings(data.Regions[0].Polygons)
	if got != "0 0, 1 0, 1 1, 0 0 | 1 0, 2 0, 2 1, 1 0" || len(data.Regions) != 2 {
		t.Errorf("got %d regions, the first with rings %s; want 2 regions, the first with two triangles",
			len(data.Regions), got)
	}
}

func TestSwappedOutlierIsReported(t *testing.T) {
	triangleAt := func(lon, lat float64) string {
		return fmt.Sprintf(
			`{"type":"Polygon","coordinates":[[[%v,%v],[%v,%v],[%v,%v],[%[1]v,%[2]v]]]}`,
			lon, lat, lon+1, lat, lon+1, lat+1)
	}
	triangles := []string{
		triangleAt(2, 48), triangleAt(3, 48), triangleAt(3, 47),
		triangleAt(48, 2), // longitude and latitude are swapped
		triangleAt(2, 50),
	}
	_, report := read(t, strings.Join(triangles, "\n"), source.Options{})
	if report.Counts["swapped-suspected"] != 1 {
		t.Errorf("findings = %v, want one swapped-suspected", report.Findings)
	}
}

func TestReadTopoJSON(t *testing.T) {
	// The object "parts" is the largest, so the object "whole" is skipped. Feature c refers to arc
	// 7, which does not exist.
	objects := `"objects":{"whole":{"type":"Polygon","arcs":[[1,2]]},"parts":{"type":"GeometryCollection","geometries":[
		{"type":"Polygon","id":"a","properties":{"name":"A"},"arcs":[[0,1]]},
		{"type":"MultiPolygon","id":"b","properties":{"name":"B"},"arcs":[[[-1,2]]]},
		{"type":"Point","coordinates":[1,1]},{"type":"Polygon","id":"c","arcs":[[7]]}]}}`
	quantized := `"transform":{"scale":[0.5,0.25],"translate":[10,20]},"arcs":[[[0,0],[4,4]],[[4,4],[-4,0],[0,-4]],[[0,0],[4,0],[0,4]]]`
	for name, text := range map[string]string{
		"arcs last":  `{"type":"Topology",` + objects + "," + quantized + `}`,
		"arcs first": `{"type":"Topology",` + quantized + "," + objects + `}`,
		"plain": `{"arcs":[[[10,20],[12,21]],[[12,21],[10,21],[10,20]],[[10,20],[12,20],[12,21]]],` +
			strings.Replace(objects, "[1,1]", "[10.5,20.25]", 1) + `}`,
	} {
		data, report := read(t, text, source.Options{})
		if len(data.Regions) != 2 || len(data.Buildings) != 1 || data.Buildings[0].Point != plane.At(10.5, 20.25) {
			t.Fatalf("%s: Read = %+v, %v; want 2 regions and a building at 10.5, 20.25",
				name, data, report.Findings)
		}
		if got := formatRings(data.Regions[0].Polygons); got != "10 20, 12 21, 10 21, 10 20" {
			t.Errorf("%s: region a = %s, want arcs 0 and 1", name, got)
		}
		if got := formatRings(data.Regions[1].Polygons); got != "12 21, 10 20, 12 20, 12 21" {
			t.Errorf("%s: region b = %s, want the reversed arc 0 and arc 2", name, got)
		}
		if got := findingCounts(report); !slices.Equal(got, []string{"coordinate:1", "empty:1", "layer:1"}) {
			t.Errorf("%s: finding counts = %s, want one each of coordinate, empty and layer", name, got)
		}
	}
}

// TestOnlyLargestObjectsAreRead checks that only eight objects of a TopoJSON file are read. The
// others are only counted in the report.
func TestOnlyLargestObjectsAreRead(t *testing.T) {
	var objects strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&objects, `"o%d":{"type":"Polygon","arcs":[[0]]},`, i)
	}
	text := `{"type":"Topology","arcs":[[[0,0],[1,0],[1,1],[0,0]]],"objects":{` + objects.String() +
		`"all":{"type":"GeometryCollection","geometries":[{"type":"Polygon","id":"a","arcs":[[0]]},{"type":"Polygon","id":"b","arcs":[[0]]}]}}}`
	sets, err := source.Scan(strings.NewReader(text), source.Options{}, nil)
	if err != nil || len(sets) != 8 || sets[0].Name != "all" {
		t.Fatalf("Scan = %d sets, %v; want 8 sets, starting with the object named all", len(sets), err)
	}
	data, report := read(t, text, source.Options{})
	if len(data.Regions) != 2 || report.Counts["layer"] != 20_000 {
		t.Errorf("Read = %d regions, finding counts %v; want 2 regions and 20000 skipped objects",
			len(data.Regions), report.Counts)
	}
}
