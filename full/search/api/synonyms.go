package api

import (
	"net/http"

	"dongne/full/internal/serve"
)

// synonymsBody has the custom synonym groups, which apply in addition to the built-in ones.
type synonymsBody struct {
	Groups [][]string `json:"groups"`
}

func (h *handlers) synonyms(w http.ResponseWriter, _ *http.Request) error {
	return serve.JSON(w, http.StatusOK, synonymsBody{append([][]string{}, h.engine.Synonyms()...)})
}

func (h *handlers) setSynonyms(w http.ResponseWriter, r *http.Request) error {
	var body synonymsBody
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if err := h.engine.SetSynonyms(r.Context(), body.Groups); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
