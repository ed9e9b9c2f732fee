package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"dongne/full/internal/serve/servetest"
)

func TestListingAfterBordersChange(t *testing.T) {
	var layers atomic.Value // geo names each region after its layer
	mux := http.NewServeMux()
	mux.Handle("/", newStubs(t).Config.Handler)
	mux.HandleFunc("GET /geo/lookup", func(w http.ResponseWriter, r *http.Request) {
		current := layers.Load().(string)
		if current == "down" || !strings.Contains(current, r.FormValue("layers")) {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		var regions []map[string]string
		for layer := range strings.FieldsSeq(current) {
			regions = append(regions, map[string]string{"layer": layer, "id": layer, "name": layer})
		}
		json.NewEncoder(w).Encode(map[string]any{"regions": regions})
	})
	gateway := httptest.NewServer(mux)
	t.Cleanup(gateway.Close)
	minji := start(t, t.TempDir(), gateway.URL, nil).As("minji")
	layers.Store("district")
	_, path := create(minji, bicycle)

	moved := bicycleWith("127.05312", "10")
	for _, c := range []struct{ layers, offer, want string }{
		{"block tract neighbourhood district", bicycle, "neighbourhood"},
		{"block", bicycle, "block"},
		{"block dong gu", bicycle, "dong"},
		{"down", bicycleAt(100, onSale), "dong"},
		{"", bicycleAt(100, sold), "dong"},
		{"down", moved, ""},
	} {
		layers.Store(c.layers)
		if got := servetest.Decode[Listing](minji.Put(path, c.offer).Want(200)).Region; got != c.want {
			t.Errorf("with the layers %q, the region is %q, want %q", c.layers, got, c.want)
		}
	}
	layers.Store("")
	minji.Put(path, bicycle).Want(400).WantText("place-unknown")

	// Missing coordinates count as 0, and are accepted only if geo cannot check them.
	const nowhere = `{"title":"Bicycle","category":"sports"}`
	minji.Post("/listings", nowhere).WantProblem(400, "place-unknown").WantText("lon 0, lat 0")
	minji.Put(path, nowhere).WantProblem(400, "place-unknown")
	layers.Store("down")
	minji.Post("/listings", nowhere).Want(200).WantText(`"lon":0,"lat":0`)
}
