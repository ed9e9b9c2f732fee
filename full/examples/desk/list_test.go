package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// TestListsAgainstModel opens more cases than one response holds.
func TestListsAgainstModel(t *testing.T) {
	s := start(t, map[string]string{"DATA_DIR": t.TempDir(), "GATEWAY_URL": newFakeServices(t).URL})
	random := rand.New(rand.NewPCG(1, 2))
	model := map[string][]int{} // IDs by query
	for id := 1; id <= 2*maxListItems; id++ {
		text := []string{"rare", "common", "common"}[random.IntN(3)]
		report := fmt.Sprintf(`{"kind":"question","values":{"text":%q}}`, text)
		s.As(fmt.Sprint("user", id)).Post("/cases", report).Want(200)
		model[""] = append(model[""], id)
		model["?about="+text] = slices.Insert(model["?about="+text], 0, id)
	}
	for query, ids := range model {
		response := s.As("admin").Get("/cases" + query)
		var got []int
		for _, item := range servetest.Decode[struct{ Items []Report }](response).Items {
			got = append(got, item.ID)
		}
		if want := ids[:min(len(ids), maxListItems)]; !slices.Equal(got, want) {
			t.Errorf("GET /cases%s = %v, want %v", query, got, want)
		}
	}
}
