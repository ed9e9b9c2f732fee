package outbox

import (
	"net/http"

	"dongne/full/internal/serve"
)

// A Route handles a webhook management request. The user argument is the caller, whom the service
// has already authorized. The key argument is the Idempotency-Key header of a POST. The error is a
// serve.Problem, or an error from Hooks that the service must map to a response.
type Route func(w http.ResponseWriter, r *http.Request, user, key string) error

// Routes returns the handlers of the webhook management API, by route pattern. The handlers call
// the given function on each request to get the current Hooks.
func Routes(hooks func() *Hooks) map[string]Route {
	h := routes{hooks}
	return map[string]Route{
		"GET /webhooks":                    h.list,
		"POST /webhooks":                   h.create,
		"DELETE /webhooks/{webhook}":       h.delete,
		"POST /webhooks/{webhook}/rotate":  h.rotate,
		"POST /webhooks/{webhook}/enable":  h.enable,
		"GET /webhooks/{webhook}/attempts": h.attempts,
		"POST /webhooks/{webhook}/skip":    h.skip,
		"POST /webhooks/{webhook}/resend":  h.resend,
		"POST /webhooks/{webhook}/test":    h.test,
	}
}

type routes struct{ hooks func() *Hooks }

func (h routes) list(w http.ResponseWriter, _ *http.Request, _, _ string) error {
	return serve.List(w, h.hooks().List(), "")
}

func (h routes) create(w http.ResponseWriter, r *http.Request, user, key string) error {
	var body struct {
		URL   string   `json:"url"`
		Types []string `json:"types"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	endpoint, replayed, err := h.hooks().Create(r.Context(), user, key, body.URL, body.Types)
	if err != nil {
		return err
	}
	if replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	return serve.JSON(w, http.StatusCreated, endpoint)
}

func (h routes) delete(w http.ResponseWriter, r *http.Request, user, _ string) error {
	return noContent(w, h.hooks().Delete(r.Context(), user, r.PathValue("webhook")))
}

func (h routes) rotate(w http.ResponseWriter, r *http.Request, user, key string) error {
	endpoint, err := h.hooks().Rotate(r.Context(), user, key, r.PathValue("webhook"))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, endpoint)
}

func (h routes) enable(w http.ResponseWriter, r *http.Request, user, _ string) error {
	return noContent(w, h.hooks().Enable(r.Context(), user, r.PathValue("webhook")))
}

func (h routes) attempts(w http.ResponseWriter, r *http.Request, _, _ string) error {
	attempts, err := h.hooks().Attempts(r.PathValue("webhook"))
	if err != nil {
		return err
	}
	return serve.List(w, attempts, "")
}

// eventRequest is the body of a request about one event.
type eventRequest struct {
	EventID string `json:"event_id"`
}

func (h routes) skip(w http.ResponseWriter, r *http.Request, user, key string) error {
	var body eventRequest
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	return noContent(w, h.hooks().Skip(r.Context(), user, key, r.PathValue("webhook"), body.EventID))
}

func (h routes) resend(w http.ResponseWriter, r *http.Request, _, _ string) error {
	var body eventRequest
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	attempt, err := h.hooks().Resend(r.Context(), r.PathValue("webhook"), body.EventID)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, attempt)
}

func (h routes) test(w http.ResponseWriter, r *http.Request, _, _ string) error {
	attempt, err := h.hooks().Test(r.Context(), r.PathValue("webhook"))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, attempt)
}

func noContent(w http.ResponseWriter, err error) error {
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
