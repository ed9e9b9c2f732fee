package api

import (
	"bufio"
	"encoding/json"
	"net/http"

	"dongne/full/chat/node"
	"dongne/full/internal/serve"
)

const exportBufferBytes = 64 << 10

// exportUser streams all of a user's chat data as newline-delimited JSON.
func (h handlers) exportUser(w http.ResponseWriter, r *http.Request) error {
	query, err := serve.Parameters(r, []string{"user", "exact"})
	if err != nil {
		return err
	}
	user, err := h.targetUser(r, query.Get("user"))
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("Cache-Control", "no-store")
	buffer := bufio.NewWriterSize(w, exportBufferBytes)
	encoder := json.NewEncoder(buffer)
	encoder.SetEscapeHTML(false)
	writeLine := func(line node.ExportLine) error { return encoder.Encode(line) }
	if err := h.node.Export(r.Context(), user, writeLine); err != nil {
		return err
	}
	return buffer.Flush()
}
