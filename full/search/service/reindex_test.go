package service

import (
	"net/url"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// Release 0.6.0 wrote these listings when it was built with Go 1.27, which counts U+2EBF0 (X) and
// the capital U+A7CB (Y) as letters:
//
//	name          王X明 bicycle
//	body          chair, with the body orderXbeta
//	small         alpha ɤamma, where ɤ is the small form of Y
//	capital0 to 3 orderXalpha Yamma; the last one is deleted
//	other0 to 29  table and a number
func TestIndexFromGo127(t *testing.T) {
	dir := servetest.Stored(t, "../testdata/e72738e2-go1.27.tar.gz")
	n, client := start(t, dir, nil)
	s := &subject{Client: client, t: t}
	s.check([]searchCase{
		{q: "王\U0002EBF0明", want: "name"},
		{q: `"beta"`, want: "body"},
		{q: `"alpha"`, want: "capital0 capital1 capital2 small"},
		{q: "\"\u0264amma\"", want: "small"},
	}...)
	for _, id := range []string{"capital0", "capital1", "capital2"} {
		client.Delete("/documents/" + id).Want(204)
	}
	testcheck.NoError(t, n.Count(t.Context()))
	for _, word := range []string{"alpha", "\u0264amma"} {
		client.Get("/suggest?q=" + url.QueryEscape(word)).WantText(`"` + word + `","count":1}`)
	}
}

// The fingerprint of a bulk request covers only its valid lines, so a retry depends on this too.
func TestTitleOfNewCharactersIsValidInEveryBuild(t *testing.T) {
	startBuiltIn(t).load(titled("emoji", "\U0001FAE9"), titled("ideograph", "\U0002EBF0"))
}
