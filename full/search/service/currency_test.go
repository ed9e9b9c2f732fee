package service

import (
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"dongne/full/internal/currency"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/cli"
	"dongne/full/search/node"
)

func TestCurrencyCannotChangeSilently(t *testing.T) {
	dir := t.TempDir()
	// The steps share the directory, so each one starts with the currency of the earlier ones.
	for _, step := range []struct {
		code currency.Code
		ok   bool
	}{
		{code: "", ok: true},
		{code: "EUR", ok: true},
		{code: "EUR", ok: true},
		{code: "JPY", ok: false},
		{code: "", ok: false},
	} {
		err := node.RecordCurrency(dir, step.code, slog.New(slog.DiscardHandler))
		if (err == nil) != step.ok {
			t.Errorf("RecordCurrency(%q) = %v, want success: %v", step.code, err, step.ok)
		}
	}
}

func TestShopInEuros(t *testing.T) {
	n, _ := start(t, t.TempDir(), nil)
	getenv := servetest.Env(Vars, func(string) string { return "" })
	handler, err := serve.New(t.Context(), getenv, io.Discard, Describe(nil, n, nil, "EUR"))
	testcheck.NoError(t, err)
	server := httptest.NewServer(servetest.Record(t, "search", handler))
	defer server.Close()
	c := servetest.NewClient(t, server.URL)
	runCommand := func(stdin string, args ...string) string {
		var out strings.Builder
		env := map[string]string{"SEARCH_URL": server.URL}
		lookup := func(name string) string { return env[name] }
		cli.Commands.Run(t.Context(), args, lookup, strings.NewReader(stdin), &out, &out)
		return out.String()
	}

	image := "https://shop.example/" + strings.Repeat("p", 100)
	report := runCommand("id,title,price,currency,image\n"+
		"a,Red kettle,\"9,99 €\",EUR,"+image+"\n"+
		"b,Red kettle,1099,,\n"+
		"c,Red kettle,12,USD,\n", "load", "-region", "shop", "-")
	for _, want := range []string{"2 listings stored", `:4: price: the listing's currency is "USD"`} {
		if !strings.Contains(report, want) {
			t.Errorf("load printed %s, want %s", report, want)
		}
	}
	majorUnits := `{"id":"e","title":"Pan","price":13}` + "\n" + `{"id":"f","title":"Pot","price":12.99}`
	report = runCommand(majorUnits, "load", "-region", "shop", "-invalid", "keep", "-")
	if !strings.Contains(report, "prices=major") || !strings.Contains(report, "0 listings stored") {
		t.Errorf("load printed %s, want it to reject all listings and name prices=major", report)
	}
	line := `{"id":"d","title":"Red kettle","region":"shop","price":1099}`
	position := servetest.Decode[struct{ Position string }](c.Post("/documents:bulk", line)).Position
	c.Get("/documents/a").WantText(`"price":999,`, `"region":"shop"`, image)
	c.Get("/documents/b").WantText(`"price":109900,`)
	c.Get("/documents/e").Want(404)
	c.Get("/documents/d").WantText(`"price":1099,`)

	reply := c.Get("/search?q=kettle&facet=fields.image&min_position="+position).WantText(
		`"currency":{"code":"EUR","decimals":2}`, `[{"value":"(longer than 100 bytes)","count":1}]`)
	items := servetest.Decode[struct{ Items []struct{ Score float64 } }](reply).Items
	if len(items) != 3 || items[0].Score != items[2].Score {
		t.Errorf("got %v, want three equal scores", items)
	}
	c.Get(fmt.Sprint("/search?filter=fields.image:", image)).Want(400).WantText("are indexed")

	results := runCommand("", "find", "-json=false", "kettle")
	if !strings.Contains(results, " 9.99 EUR") || !strings.Contains(results, " 1,099.00 EUR") {
		t.Errorf("find printed %s, want prices in euros", results)
	}
}
