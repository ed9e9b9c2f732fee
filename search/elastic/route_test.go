package elastic

import (
	"context"
	"io"
	"testing"

	"dongne/internal/serve"
	"dongne/internal/serve/servetest"
	"dongne/internal/testcheck"
	"dongne/search/api"
)

// TestTable: a table gets into a cluster by the same route, and its places have regions there, too.
func TestTable(t *testing.T) {
	e := newCluster(t).open(t)
	places := func(_ context.Context, places [][2]float64) (regions []string, err error) {
		for range places {
			regions = append(regions, "r7")
		}
		return regions, nil
	}
	handler, err := serve.New(t.Context(), serve.Env(serve.Common("search", 8084), func(string) string { return "" }), io.Discard,
		serve.Service{Name: "search", Routes: api.Routes(e, places, ""), ErrorMappings: api.ErrorMappings})
	testcheck.NoError(t, err)
	const table = "번호;상품명;경도;위도\n1;의자;127,05;37,5\n2;;1;1\n"
	servetest.Serve(t, handler).Post("/documents:bulk", table, "Content-Type", "text/csv").WantText(`{"accepted":1,`)
	d, err := e.Document(t.Context(), "1")
	if err != nil || d.Title != "의자" || d.Region != "r7" || d.Lon != 127.05 {
		t.Errorf("stored %+v, %v", d, err)
	}
}
