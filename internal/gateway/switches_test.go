package gateway

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	switchChat = "PUT /admin/routes/chat/switch"
	turnOn     = `{"mode":"on"}`
	turnOff    = `{"mode":"off"}`
)

func TestSwitch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isHung bool
		chat := func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/stream" {
				startStream(w)
				<-r.Context().Done()
			} else if isHung && r.URL.Path == "/health" {
				w.WriteHeader(503)
			}
		}
		c := startInMemory(t, time.Hour, chat, t.Output())
		must(t, c.g.switches.open(c.g.Journals))
		defer c.g.Journals.Close()
		admin, anna := c.with("Authorization", "admin"), c.with("Authorization", "anna")
		stream := anna.send("GET /chat/stream", "")

		anna.want(switchChat, turnOff, 403, "scope-missing")
		admin.want(switchChat, `{"mode":"OFF"}`, 400, "request-invalid")
		admin.want(switchChat, `{}`, 400, "request-invalid")
		admin.want(switchChat, turnOff+strings.Repeat(" ", defaultMaxBodyBytes), 413, "body-too-large")
		admin.want("PUT /admin/routes/shop/switch", turnOff, 404, "[auth chat logs]")
		admin.want("PUT /admin/routes/auth/switch", turnOff, 409, "lockout")
		admin.want("PUT /admin/routes/auth/switch", turnOn, 200, turnOn)
		anna.want("GET /chat/rooms", "", 200, "")

		isHung = true
		c.want("GET /health", "", 503, "these services hang: chat")
		admin.want(switchChat, turnOff, 200, turnOff)
		c.want("GET /health", "", 200, `"status":"degraded","switched_off":["chat"]`)
		anna.want("POST /chat/rooms", "", 503, "switched-off")
		admin.want("GET /chat/rooms", "", 503, "the service chat off")
		c.with("Authorization", "Bearer admin").want("GET /chat/debug/vars", "", 200, "")
		c.with("Authorization", "Bearer admin").want("GET /chat/metrics", "", 200, "")
		anna.want("GET /logs/search", "", 200, "")
		wantDuration(t, "the stream", recheckInterval, func() { anna.wantNormalEnd(stream, "the switch") })
		_, err := c.g.Call(t.Context(), "chat", "GET /rooms", nil, "", nil)
		must(t, err)

		isHung = false
		admin.want(switchChat, turnOn, 200, turnOn)
		anna.want("GET /chat/rooms", "", 200, "")
		c.want("GET /health", "", 200, `"status":"ok"`)
	})
}
