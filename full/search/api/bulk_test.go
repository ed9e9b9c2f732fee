package api

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/search/segment"
)

const (
	keepHint   = "use the option invalid=keep to store it in fields instead"
	ignoreHint = "; to skip a column, use the option columns=ignore=NAME"
)

func TestCSVAndJSONShareRules(t *testing.T) {
	want := segment.Document{
		ID: "7", Title: "Red mug", Region: "shop", Price: -1, Created: 1772323200000,
		Placed: true, Lon: 13.4, Lat: 52.5,
		Fields: []segment.Field{
			{Name: "price", Value: "on request"}, {Name: "stock", Value: "3"}, {Name: "tags", Value: `["a"]`},
		},
	}
	for _, body := range []string{
		"id;title;price;lon;lat;date;stock;tags;note\n" +
			"7;\"Red\nmug\";on request;13,4;52.5;1.3.2026 09:00+09;3;\"[\"\"a\"\"]\";\n",
		`{"id":7,"title":"Red\nmug","price":"on request","lon":"13,4","lat":52.5,` +
			`"created_at":"1.3.2026 09:00+09","fields":{"stock":3,"tags":[ "a" ],"note":null}}`,
	} {
		engine := newFakeEngine()
		c := startServer(t, engine)
		c.Post("/documents:bulk?region=shop&dates=dmy&invalid=keep", body).WantText(`"accepted":1`)
		if diff := cmp.Diff(want, engine.documents["7"]); diff != "" {
			t.Errorf("%s: listing (-want +got):\n%s", body, diff)
		}
		c.Post("/documents:bulk?dates=ydm", body).Want(400).WantText("must be one of dmy, mdy, ymd")
		c.Post("/documents:bulk?region=shop&price=major", body).Want(400).WantText("no such parameter")
	}
}

func TestFieldLimits(t *testing.T) {
	c := startServer(t, newFakeEngine()).With("Content-Type", "text/csv")
	long := strings.Repeat("x", maxFieldsBytes/2)
	// Each case has extra columns for the header, their cells in the only row, and text that the
	// response must contain.
	for _, test := range []struct{ header, row, want string }{
		{strings.Repeat(",a", maxFields), strings.Repeat(",1", maxFields), `"accepted":1`},
		{strings.Repeat(",a", 257), strings.Repeat(",1", 257), "257 fields exceed the limit of 256" + ignoreHint},
		{",a,b", "," + long + "," + long + "x", "fields.b is longest" + ignoreHint},
		{",seller", "," + long, "fields.seller: must be 1 to 100 bytes long"},
	} {
		c.Post("/documents:bulk", "title,region"+test.header+"\nt,r"+test.row).WantText(test.want)
	}
}

// TestLargestListingLoadsAgain checks that the largest valid listing can be read from the API and
// sent back as a bulk line, even if JSON has to escape every character.
func TestLargestListingLoadsAgain(t *testing.T) {
	c := startServer(t, newFakeEngine())
	d := Document{
		Title: strings.Repeat(`"`, maxTitleBytes), Body: strings.Repeat(`"`, maxBodyBytes),
		Region: "r", Fields: map[string]string{},
	}
	for i := range maxFields {
		d.Fields[fmt.Sprintf("%03d", i)] = strings.Repeat(`"`, maxFieldsBytes/maxFields-3)
	}
	c.Put("/documents/a", d).Want(200)
	stored := c.Get("/documents/a").Body
	c.Post("/documents:bulk", stored).WantText(`"accepted":1`)
	c.Get("/documents/a").WantText(stored)
}

func TestLongTitle(t *testing.T) {
	c := startServer(t, newFakeEngine())
	title := strings.Repeat("가", 200)
	line := `{"id":"a","region":"r","title":"` + title + `"}`
	c.Post("/documents:bulk", line).WantText("invalid=keep to shorten the title")
	c.Post("/documents:bulk?invalid=keep", line).WantText(`"accepted":1`)
	// The title is cut to 166 characters of 3 bytes each, and the complete title is stored in
	// fields.
	c.Get("/documents/a").WantText(`"title":"`+title[:498]+`","region"`, `{"title":"`+title+`"}`)
}

func TestShopJSONLoadsLikeCSV(t *testing.T) {
	const options = "?region=shop&columns=id=sku,price=cost,ignore=urgent"
	want := segment.Document{
		ID: "7", Title: "Lamp", Body: "Works", Region: "shop", Price: 1200, Created: 1772323200000,
		Fields: []segment.Field{{Name: "tags", Value: `["a"]`}},
	}
	for _, body := range []string{
		"cost,date,description,name,sku,tags,urgent\n" +
			`"1,200",2026-03-01T00:00:00Z,Works,Lamp,7,"[""a""]",false`,
		`[{"sku":7,"name":"Lamp","description":"Works","cost":"1,200","tags":["a"],` +
			`"date":"2026-03-01T00:00:00Z","urgent":false}]`,
	} {
		engine := newFakeEngine()
		startServer(t, engine).Post("/documents:bulk"+options, body).WantText(`"accepted":1`,
			`"columns":["price=cost","created_at=date","body=description","title=name","id=sku"]`,
			`"fields":["tags"]`)
		if diff := cmp.Diff(want, engine.documents["7"]); diff != "" {
			t.Errorf("%s: listing (-want +got):\n%s", body, diff)
		}
	}
}

func TestPriceWarnings(t *testing.T) {
	c := startServer(t, newFakeEngine())
	const noPrice = "no listing has a price; select its column with ?columns=price=NAME"
	// want is a part of the warning, or empty if there must be no warning.
	for _, test := range []struct{ options, body, want string }{
		{"", "Name,Regular price\nHat,18\n", noPrice},
		{"", "Name,Price\nHat,\n", noPrice},
		{"", "Name,Price\nHat,\nCap,18\n", ""},
		{"&columns=price=cots", `{"name":"Hat","cost":"18"}`, noPrice},
		{"", `{"name":"Hat","price":18}`, "prices=major"},
		{"&prices=minor", `{"name":"Hat","price":18}`, ""},
		{"", `[{"name":"Hat"},{"id":"a","title":"Cap","price":18}]`, ""},
		{"", `{"id":"a","title":"Hat"}`, ""},
	} {
		response := c.Post("/documents:bulk?region=r"+test.options, test.body).Want(200)
		got := servetest.Decode[bulkResponse](response).Warning
		if !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%q%s: got the warning %q, want %q", test.body, test.options, got, test.want)
		}
	}
}
