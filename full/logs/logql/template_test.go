package logql

import (
	"testing"
)

// formatLine runs a template on a line of logfmt, and returns the resulting text. If the template
// fails, it returns the value of the label __error__ instead.
func formatLine(t *testing.T, template, text string) (string, error) {
	t.Helper()
	p := compile(t, "{} | logfmt | line_format `"+template+"`")
	_, err := p.Process(newEntry(text))
	if kind, failed := p.getLabel(errorLabel); failed && string(p.Text()) == text {
		return string(kind), err
	}
	return string(p.Text()), err
}

func TestTemplates(t *testing.T) {
	const text = `path=/Shop/cart ms=2500 took=1m30s size=2KiB list="[{\"n\":1},{\"n\":2}]"`
	for template, want := range map[string]string{
		``:                                  "",
		`{{.ms}} {{ .none }}{{- .job -}} !`: "2500 api!",
		`{{.none | default "-"}}{{.ms | default 0}}`:                                "-2500",
		`{{index . "ms"}} {{$.job}} {{len .path}}`:                                  "2500 api 10",
		`{{__line__ | trunc 4}} {{trunc -4 .path}}`:                                 "path cart",
		`{{substr 1 5 .path}} {{substr 6 99 .path}}`:                                "Shop cart",
		`{{lower .path}} {{ToUpper .job}} {{title "a b-c d_e"}}`:                    "/shop/cart API A B-C D_e",
		`{{trim " a "}} {{trimAll "/t" .path}} {{.path | trimPrefix "/Shop"}}`:      "a Shop/car /cart",
		`{{Replace .path "/" "_" 1}}`:                                               "_Shop/cart",
		`{{.path | replace "/" "_"}}`:                                               "_Shop_cart",
		`{{alignLeft 4 "é"}}|{{alignRight 4 "é"}}|{{alignRight 2 .path}}`:           "é   |   é|rt",
		`{{repeat 2 "ab"}}{{nindent 1 "a\nb"}}`:                                     "abab\n a\n b",
		`{{printf "%-5s|%5.1f|%[1]s" .job 2.25}}`:                                   "api  |  2.2|api",
		`{{regexReplaceAll "/(.)" .path "${1}${1}"}}`:                               "SShopccart",
		`{{regexReplaceAllLiteral "/(.)" .path "$1"}} {{count "[a-c]" .path}}`:      "$1hop$1art 2",
		`{{urlencode .path}} {{urldecode "a%20b"}} {{b64enc .job}} {{b64dec "YQ"}}`: "%2FShop%2Fcart a b YXBp a",
		`{{if contains "cart" .path}}a{{end}}{{if eq .job "x"}}b{{else}}c{{end}}`:   "ac",
		`{{if and (hasPrefix "/" .path) (gt (int .ms) 999)}}slow{{end}}`:            "slow",
		`{{range $e := fromJson .list}}{{$e.n}};{{end}}{{range 2}}x{{end}}`:         "1;2;xx",
		`{{(index (fromJson .list) 1).n}} {{with .job}}{{.}}{{end}}`:                "2 api",
		`{{fromJson "{" | default "none"}}`:                                         "none",
		`{{div .ms 1000}} {{add 1 .ms .job}} {{mod .ms 7}} {{max 1 "3" 2}}`:         "2 2501 1 3",
		`{{divf .ms 1000}} {{addf 0.1 0.2}} {{divf 2 3}} {{mulf 1.1 3}}`:            "2.5 0.3 0.6666666666666667 3.3",
		`{{round 2.346 2}} {{ceil "1.2"}} {{floor 1.8}} {{int "7.9"}}`:              "2.35 2 1 7",
		`{{duration .took}} {{bytes .size}}`:                                        "90 2048",
		`{{__timestamp__ | unixEpochMillis}} {{__timestamp__.Year}}`:                "1700000000123 2023",
		`{{date "2006-01-02" now}} {{unixToTime "1700000000" | date "15:04"}}`:      "2026-03-04 22:13",
		`{{toDateInZone "2006-01-02" "Asia/Seoul" "1970-01-02" | unixEpoch}}`:       "54000",

		// These templates fail when they run.
		`{{div 1 0}}`: templateError, `{{divf 1 0}}`: templateError, `{{substr 9 2 .job}}`: templateError,
		`{{duration .job}}`: templateError, `{{.job.x}}`: templateError, `{{count "(" .job}}`: templateError,
	} {
		if got, err := formatLine(t, template, text); got != want || err != nil {
			t.Errorf("line_format %s:\n got %q, %v\nwant %q", template, got, err, want)
		}
	}
}

func TestDecolorize(t *testing.T) {
	p := compile(t, `{} | decolorize |= "ERROR: a"`)
	keep, err := p.Process(newEntry("\x1b[1;31mERROR\x1b[0m: a\x1b[K\x1b(B [0m"))
	if want := "ERROR: a [0m"; !keep || string(p.Text()) != want {
		t.Errorf("decolorize gave %q, %v, %v; want %q", p.Text(), keep, err, want)
	}
}
