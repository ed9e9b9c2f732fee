package convert_test

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/csvtable"
	"dongne/full/internal/serve"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/convert"
)

// syntaxError matches the detail for invalid JSON, whose wording depends on the Go version.
var syntaxError = regexp.MustCompile(`^.+(, at byte \d+)$`)

// newOptions returns options in Seoul's time zone. Each setting is NAME=VALUE.
func newOptions(t *testing.T, settings ...string) *convert.Options {
	t.Helper()
	o := &convert.Options{Zone: time.FixedZone("KST", 9*3600), Prefix: "-columns "}
	for _, setting := range settings {
		if name, value, ok := strings.Cut(setting, "="); ok {
			testcheck.NoError(t, o.Set(name, value))
		}
	}
	return o
}

// readAll returns a description of each line, and the error that stopped the reading, if any. A
// description has one of these forms, where NUMBER is the line number:
//
//	NUMBER JSON           a valid line
//	NUMBER JSON ! ERROR   an invalid line, whose JSON can be empty
//	NUMBER skipped        a row that only adds an image
func readAll(text string, o *convert.Options) ([]string, error) {
	r, err := convert.Open(strings.NewReader(text), o)
	if err != nil {
		return nil, err
	}
	var all []string
	for {
		line, err := r.Next()
		if err == io.EOF {
			return all, nil
		} else if err != nil {
			return all, err
		}
		description := fmt.Sprintf("%d %.300s", line.Number, line.JSON)
		if line.Err != nil {
			description += " ! " + syntaxError.ReplaceAllString(serve.Detail(line.Err), "syntax$1")
		}
		if line.Skipped {
			description += "skipped"
		}
		all = append(all, description)
	}
}

const shopifyExport = `Handle,Title,Body (HTML),Vendor,Type,Option1 Value,Variant Price
mug,Mug,"<style>p
{color:red}</style><p>Tea &amp;
 <b>co</b>ffee</p><ul><li>1 < 2</li></ul>",Acme,Kitchen,Red,9.99
mug,,,,,Blue,10.99
mug,,,,,,
cup,Cup,,,,Default Title,5
jug,,,,,Large,7
`

func TestOpen(t *testing.T) {
	const tooLong = " ! the line exceeds the limit of 131072 bytes"
	long := strings.Repeat("x", convert.MaxLineBytes)
	// Each case has the input, an option as NAME=VALUE, and the expected lines. An expected line is
	// the line number and the JSON, followed by " ! " and the error if the line is invalid.
	for name, test := range map[string]struct {
		text, option string
		want         []string
	}{
		"lines": {"\ufeff{\"id\":\"7\"}\r\n\n {} ", "", []string{`1 {"id":"7"}`, "3 {}"}},
		"lines that end with CR": {"{\"id\":7}\r\r{}\r{}\n", "",
			[]string{`1 {"id":7}`, "3 {}", "4 {}"}},
		"CR inside a line": {"{\"id\":\r7}\n{}", "", []string{"1 {\"id\":\r7}", "2 {}"}},
		"a long line": {"{}\n" + long + "x\n" + long + "\n{}\n", "",
			[]string{"1 {}", "2 " + tooLong, "3 " + long[:300], "4 {}"}},
		"a damaged first line": {"\"id\":\"7\",\"title\":\"a\"}\n{\"id\":\"8\",\"title\":\"b\"}\n", "",
			[]string{`1 "id":"7","title":"a"}`, `2 {"id":"8","title":"b"}`}},
		"a comment above an array": {"// a, b\n[{\n\"id\":\"7\",\"title\":\"a\"}]", "",
			[]string{"1 // a, b", "2 [{", `3 "id":"7","title":"a"}]`}},
		"prose": {"의자 팝니다\n책상 팝니다\n", "", []string{"1 의자 팝니다", "2 책상 팝니다"}},
		"an array": {"\ufeff\n[\n {\"id\": \"7\",\n  \"title\": \"],[ \\\"\"}, {\"id\":\"8\"}\n]\n", "",
			[]string{`3 {"id": "7", "title": "],[ \""}`, `4 {"id":"8"}`}},
		"an empty array": {"[ ]", "", nil},
		"invalid elements": {"[{\"a\":1 2},,{\"a\":\"\n\"},\n{}},{\"b\":\"" + long + "\"},3,]", "", []string{
			`1 {"a":1 2} ! syntax, at byte 7`,
			"1  ! the array has an extra comma",
			"1 {\"a\":\"\t\"} ! syntax, at byte 6", "3 {}}",
			"3 " + tooLong, "3 3", "3  ! the array has an extra comma"}},
		"duplicate columns": {"[재고]\nid,title,region,메모,메모,메모 2,메모\n7,a,r,b,c,d,e\n", "", []string{
			`3 {"fields":{"메모":"b","메모 2":"c","메모 2 2":"d","메모 3":"e"},"id":"7","region":"r","title":"a"}`}},
		"Korean columns": {"번호,상품명,가격,지역,경도,위도\n7,\"의자, 한 개\",12만원,역삼동,127,37\n", "", []string{
			`2 {"id":"7","lat":"37","lon":"127","price":"12만원","region":"역삼동","title":"의자, 한 개"}`}},
		"a title row": {"내 물건\r\n\r\nID;Title;Region\r\n7;a, b;r\r\n", "",
			[]string{`4 {"id":"7","region":"r","title":"a, b"}`}},
		"a stray quote": {"id,title,region\n7,27\" wheel,r\n8,\"27\"\" wheel\",r\n", "", []string{
			"2  ! " + csvtable.ErrStrayQuote.Error(), `3 {"id":"8","region":"r","title":"27\" wheel"}`}},
		"extra cells": {"id,title,region,price\n7,a,r,1,200\n8,b,r,5,,\n9,c,r,6\n", "", []string{
			`2 {"id":"7","price":"1","region":"r","title":"a"} ! ` + csvtable.ErrExtraCells.Error(),
			`3 {"id":"8","price":"5","region":"r","title":"b"}`,
			`4 {"id":"9","price":"6","region":"r","title":"c"}`}},
		"objects with different keys": {`[{"ID":7,"Name":" a ","price":5,"size":{"w": 1},"lon":null},` +
			`{"ID":"8","Name":"b"},{"ID":9,"text":"c"}]`, "region=r", []string{
			`1 {"fields":{"size":"{\"w\":1}"},"id":7,"price":5,"title":"a"}`,
			`1 {"id":"8","title":"b"}`,
			`1 {"ID":9,"text":"c"} ! cannot find the title column; select it with -columns title=NAME; ` +
				"the columns are ID, text"}},
		"an object without an ID": {`{"title":"1"}`, "region=r",
			[]string{`1 {"id":"6b86b273ff34fce19d6b804e","title":"1"}`}},
		"objects in the API's form": {`{"id":"7", "title":" a "}` + "\n" + `{"delete":"7","b":1}`,
			"columns=title=b", []string{`1 {"id":"7", "title":" a "}`, `2 {"delete":"7","b":1}`}},
		"colons in values": {`{"id":"a\":","title":["b",{"c":1}]}`, "",
			[]string{`1 {"id":"a\":","title":["b",{"c":1}]}`}},
		"no key": {`{:}`, "", []string{"1 {:} ! syntax, at byte 1"}},
		"a mapped API key": {`{"id":"7","title":"a","region":"r","body":"b"}`, "columns=ignore=body",
			[]string{`1 {"id":"7","region":"r","title":"a"}`}},
		"no ID": {"title,region\n1,2\n", "",
			[]string{`2 {"id":"095017f4ff17aff8b757bee2","region":"2","title":"1"}`}},
		"spreadsheet cells": {"id,title,region,색\n101.0, a ,r,\n8.8E+12,a,r,\n7,a,r,#N/A\n", "", []string{
			`2 {"id":"101","region":"r","title":"a"}`,
			`3 {"region":"r","title":"a"} ! id: "8.8E+12" was rounded by a spreadsheet; ` +
				"format the column as text and export it again",
			`4 {"id":"7","region":"r","title":"a"} ! fields.색: "#N/A" is a spreadsheet formula error; ` +
				"correct it, or skip the column with -columns ignore=색"}},
		"a long row": {"id,title,region,a\n7,b,r," + long + "\n8,b,r,\n", "", []string{
			"2 " + tooLong + "; skip its longest column with -columns ignore=a",
			`3 {"id":"8","region":"r","title":"b"}`}},
		"mapped columns": {"품목,b,id,colour,가격,c\n의자,r,2,빨강,?,<i>x</i>\n",
			"columns=title=품목, region=b,fields.색=colour,ignore=가격,body_html=c,",
			[]string{`2 {"body":"x","fields":{"색":"빨강"},"id":"2","region":"r","title":"의자"}`}},
		"a shop's names": {"product_id,product_name,final_price\n7,a,1.36\n", "region=r",
			[]string{`2 {"id":"7","price":"1.36","title":"a"}`}},
		// This table has a title and a region under their common names, so final_price is not
		// recognized as the price.
		"a table that loaded before": {"id,title,region,final_price\n7,a,r,1.36\n", "",
			[]string{`2 {"fields":{"final_price":"1.36"},"id":"7","region":"r","title":"a"}`}},
		"Shopify's handle as the ID": {"Handle,Title,region,Option1 Value\nmug,Mug,r,Red\nmug,,,Blue\n",
			"columns=id=Handle", []string{
				`2 {"fields":{"Option1 Value":"Red"},"id":"mug","region":"r","title":"Mug"}`,
				`3 {"fields":{"Option1 Value":"Blue"},"id":"mug:Blue","region":"r","title":"Mug"}`}},
		"Shopify": {shopifyExport, "region=r", []string{
			`2 {"body":"Tea & coffee\n1 < 2","category":"Kitchen","fields":{"Option1 Value":"Red",` +
				`"Vendor":"Acme"},"id":"mug:Red","price":"9.99","title":"Mug (Red)"}`,
			`5 {"body":"Tea & coffee\n1 < 2","category":"Kitchen","fields":{"Option1 Value":"Blue",` +
				`"Vendor":"Acme"},"id":"mug:Blue","price":"10.99","title":"Mug (Blue)"}`,
			"6 skipped",
			`7 {"fields":{"Option1 Value":"Default Title"},"id":"cup","price":"5","title":"Cup"}`,
			`8 {"fields":{"Option1 Value":"Large"},"id":"4b7a961a6ef31a734716833e","price":"7"}`}},
	} {
		o := newOptions(t, test.option)
		if name == "Shopify" {
			testcheck.NoError(t, o.Set("columns", "ignore=Handle"))
		}
		got, err := readAll(test.text, o)
		if diff := cmp.Diff(test.want, got); diff != "" || err != nil {
			t.Errorf("%s: error %v; lines (-want +got):\n%s", name, err, diff)
		}
	}
}

func TestUnreadableFiles(t *testing.T) {
	for text, want := range map[string]string{
		"[{}\n,{\"a\":[1]\n":                "line 2: the JSON that starts here is not closed",
		"[{}]\n[{}]":                        "line 2: unexpected data after the end of the array",
		"title,region\n\"a,r\nb,r\n":        "lines 2 to 3: a quote is not closed",
		"PK\x03\x04 and so on":              "this is an Excel workbook",
		"<html><table>":                     "this is HTML or XML",
		"품목,b,id\n의자,r1,2\n":                "select it with -columns title=NAME; the columns are 품목, b, id",
		"title,b,id\n의자,r1,2\n":             "use the option region=ID",
		strings.Repeat("열", 6000) + ",b\n1": "the header row is 18008 bytes long",

		"title,region," + strings.Repeat("열", 34) + "\na,b,c\n": "the name of column 3 is 102 bytes long",
	} {
		if _, err := readAll(text, newOptions(t)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.50q: got %v, want %s", text, err, want)
		}
	}

	first := strings.NewReader("{}\r\n" + strings.Repeat("\n", 1000))
	r, err := convert.Open(io.MultiReader(first, iotest.ErrReader(iotest.ErrTimeout)), newOptions(t))
	testcheck.NoError(t, err)
	if line, err := r.Next(); string(line.JSON) != "{}" || err != nil {
		t.Errorf("Next() before the read error = %s, %v, want {}", line.JSON, err)
	}
	if _, err := r.Next(); err != iotest.ErrTimeout {
		t.Errorf("got %v, want the read error", err)
	}
}

func TestInvalidColumns(t *testing.T) {
	for columns, want := range map[string]string{
		"title":              `"title" is not in the form attribute=column`,
		"titel=a":            `unknown attribute "titel"; use id, title, body,`,
		"id=a,id = b":        "the attribute id appears more than once",
		"id=a,title=a":       `the column "a" appears more than once`,
		"body=a,body_html=b": "set either body or body_html",
		"title=c":            `unknown column "c"; the columns are a, b`,
	} {
		o := newOptions(t)
		err := o.Set("columns", columns)
		if err == nil {
			_, err = readAll("a,b\n1,2\n", o)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", columns, err, want)
		}
	}
}
