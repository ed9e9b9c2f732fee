package servetest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/serve"
	"dongne/full/internal/sse"
	"dongne/full/internal/token"
)

// A statusChange is an event of auth's GET /people/events.
type statusChange struct {
	User   string `json:"user"`
	Status string `json:"status"`
}

// SetStatus sets a user's status to active, disabled or deleted, and publishes the change in the
// feed GET /people/events. GET /people returns only the users whose status was set.
func (a *Auth) SetStatus(user, status string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.statuses = append(a.statuses, statusChange{user, status})
	close(a.changed)
	a.changed = make(chan struct{})
}

// issueToken accepts any client credentials.
func (a *Auth) issueToken(w http.ResponseWriter, r *http.Request) {
	client := r.PostFormValue("client_id")
	scopes := strings.Fields(r.PostFormValue("scope"))
	signed := a.Sign(token.Claims{Subject: client, Client: client, Scope: scopes})
	fmt.Fprintf(w, `{"access_token":%q,"expires_in":300}`, signed)
}

func (a *Auth) listPeople(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	items := []map[string]any{}
	for id := range strings.SplitSeq(r.FormValue("ids"), ",") {
		for _, change := range slices.Backward(a.statuses) {
			if change.User == id {
				gone := change.Status != "active"
				items = append(items, map[string]any{"id": id, "gone": gone, "status": change.Status})
				break
			}
		}
	}
	serve.JSON(w, http.StatusOK, map[string]any{"items": items})
}

func (a *Auth) streamPeople(w http.ResponseWriter, r *http.Request) {
	serve.SetEventStream(w.Header())
	sent, err := strconv.Atoi(r.Header.Get("Last-Event-ID"))
	startAtEnd := err != nil
	for {
		a.mu.Lock()
		changes, changed := a.statuses, a.changed
		a.mu.Unlock()
		// Without Last-Event-ID, the stream starts at the current end of the feed.
		if startAtEnd {
			sent, startAtEnd = len(changes), false
			w.Write(sse.AppendID(nil, strconv.Itoa(sent)))
		}
		for ; sent < len(changes); sent++ {
			data, _ := json.Marshal(changes[sent]) // strings always encode
			w.Write(sse.Append(nil, strconv.Itoa(sent+1), "", data))
		}
		http.NewResponseController(w).Flush()
		select {
		case <-changed:
		case <-a.stopped:
			return
		case <-r.Context().Done():
			return
		}
	}
}
