package api

import (
	"bufio"
	"encoding/json"
	"net/http"

	"dongne/chat/node"
	"dongne/chat/room"
	"dongne/internal/serve"
)

const exportBufferBytes = 64 << 10

// exportUser streams all of a user's chat data as newline-delimited JSON.
func (h handlers) exportUser(w http.ResponseWriter, r *http.Request) error {
	query, err := serve.Parameters(r, []string{"user"})
	if err != nil {
		return err
	}
	user, err := targetUser(r, query.Get("user"))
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

// targetUser returns the user whose data a request applies to. That is requestedUser, or the caller
// if requestedUser is empty. It returns an error if requestedUser is not the caller and the caller
// lacks the admin scope.
func targetUser(r *http.Request, requestedUser string) (string, error) {
	serve.AllowScopes(r, serve.AdminScope)
	user, err := serve.User(r)
	if err != nil || requestedUser == "" || requestedUser == user {
		return user, err
	}
	if _, err := serve.Scope(r, serve.AdminScope); err != nil {
		return "", err
	}
	return requestedUser, room.CheckUser("user", requestedUser)
}
