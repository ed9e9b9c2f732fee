package api

import (
	"encoding/json"
	"net/http"

	"dongne/full/internal/samplecountry"
	"dongne/full/internal/serve"
	"dongne/full/search/demo"
	"dongne/full/search/node"
)

// The size of the sample data.
const (
	demoListings = 20_000
	demoBatch    = 500 // must divide demoListings evenly
)

type demoProgress struct {
	Loaded int `json:"loaded"`
	Of     int `json:"of"`
}

// demo loads sample listings into an empty index. It also loads sample regions if there are none.
// It streams its progress as JSON lines.
func (h *handlers) demo(w http.ResponseWriter, r *http.Request) error {
	if !h.demoMu.TryLock() {
		return serve.Problem(http.StatusConflict, "demo-loading",
			"the sample listings are already being loaded")
	}
	defer h.demoMu.Unlock()
	existing, err := h.engine.Search(r.Context(), node.Search{Limit: 1, RequireComplete: true})
	if err != nil {
		return err
	}
	if len(existing.Items) > 0 {
		return serve.Problem(http.StatusConflict, "not-empty",
			"the index already has listings; sample listings can be loaded only into an empty index")
	}
	if err := serve.Stream(r); err != nil {
		return err
	}
	regions := h.engine.Regions()
	if len(regions) == 0 {
		regions = demo.Regions(samplecountry.DemoSeed, samplecountry.DemoRegions)
		if err := h.engine.SetRegions(r.Context(), regions); err != nil {
			return err
		}
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("Cache-Control", "no-store")
	encoder, nextListing := json.NewEncoder(w), demo.Listings(samplecountry.DemoSeed, regions)
	for loaded := 0; loaded < demoListings; {
		batch := make([]node.Write, demoBatch)
		for i := range batch {
			d := nextListing()
			batch[i] = node.Write{ID: d.ID, Document: &d}
		}
		if _, err := h.engine.Write(r.Context(), "", batch); err != nil {
			return err
		}
		loaded += len(batch)
		if err := encoder.Encode(demoProgress{loaded, demoListings}); err != nil {
			return err
		}
		if err := http.NewResponseController(w).Flush(); err != nil {
			return err
		}
	}
	return nil
}
