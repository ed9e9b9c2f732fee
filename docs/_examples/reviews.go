// This file adds a review for each sale to the service profiles; see docs/add-a-service.md.

package main

import (
	"net/http"

	"dongne/internal/serve"
)

// putReview stores a listing's first review, and accepts a retry. It trusts the query parameter
// buyer, so its route must admit only the administrator, as whom the shop calls it.
func (s *service) putReview(w http.ResponseWriter, r *http.Request) error {
	var body struct{ Text string }
	if err := serve.ReadJSON(r, &body); err != nil {
		return err
	}
	review := record{User: r.URL.Query().Get("buyer"), Text: body.Text, Listing: r.PathValue("id")}
	s.mu.Lock()
	defer s.mu.Unlock()
	earlier, found := s.reviews[review.Listing]
	switch {
	case !found:
		return serve.NoContent(w, s.journal.Append(review))
	case earlier != review:
		return serve.Errorf(409, "review-exists", "this sale already has a review")
	}
	return serve.NoContent(w, nil)
}

func (s *service) getReview(w http.ResponseWriter, r *http.Request, _ string) error {
	s.mu.Lock()
	review, found := s.reviews[r.PathValue("id")]
	s.mu.Unlock()
	if !found {
		return serve.Errorf(404, "unknown", "this listing has no review")
	}
	return serve.WriteJSON(w, 200, map[string]string{"buyer": review.User, "text": review.Text})
}
