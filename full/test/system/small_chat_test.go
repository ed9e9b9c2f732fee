//go:build system

package system

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// TestSmallChatBehindGateway uses the route entry from the docs.
func TestSmallChatBehindGateway(t *testing.T) {
	talk := newProcess(t, servetest.SmallProgram(t, "chat"), "USER_HEADER=X-Auth-Request-User")
	talk.Start(t)
	routes := regexp.MustCompile(`\{"routes": \{"talk".*`).FindString(readFile(t, "docs/gateway-routes.md"))
	routesFile := filepath.Join(t.TempDir(), "routes.json")
	err := os.WriteFile(routesFile, []byte(strings.Replace(routes, "127.0.0.1:8082", talk.Addr, 1)), 0o644)
	if err != nil {
		t.Fatal(err)
	}
	dongne := filepath.Join(servetest.Programs(t, "dongne/full", "dongne/full/auth"), "full")
	g := launch(t, dongne, "ROUTES="+routesFile, "auth")
	anonymous := g.awaitUp()
	minji := g.logIn(anonymous, "minji")

	forged := []string{"X-Auth-Request-User", "admin", "X-User", "admin"}
	anonymous.Get("/talk/rooms", forged...).Want(401)
	created := minji.Post("/talk/rooms", `{"kind":"group","name":"bikes","members":["junho"]}`, forged...)
	created.Want(201).WantText(`"owner":"minji"`)
	room := servetest.Decode[struct{ ID string }](created)

	stream := minji.Stream("/talk/stream")
	minji.Post("/talk/rooms/"+room.ID+"/messages", `{"text":"still for sale?"}`).Want(201)
	for !strings.Contains(stream.Next().Data, "still for sale?") {
		// Skip the events before the message.
	}
}
