package clients

import (
	"encoding/json"
	"testing"

	"dongne/test/checks/internal/product"
)

// TestNodeEventSource disconnects three versions of npm's eventsource before chat's stream has
// delivered any update. Each must then receive a reset, because it has missed one.
func TestNodeEventSource(t *testing.T) {
	t.Parallel()
	chat := product.StartService(t, "chat")
	admin, front := chat.ClientAs(t, "admin"), product.NewRelay(t, chat.Addr)
	headers, err := json.Marshal(admin.Headers())
	product.Must(t, err)
	var followers []*product.Process
	for _, version := range []string{"3", "4", "5"} {
		p := &product.Process{Binary: "node", Dir: product.NodeDir(t)}
		p.Args = []string{"follow.mjs", version, front.URL() + "/stream", string(headers)}
		p.Launch(t)
		p.AwaitLine(t, "^ready ")
		followers = append(followers, p)
	}

	front.ForwardTo("")
	admin.Post("/rooms", `{"kind":"group"}`).Want(201)
	front.ForwardTo(chat.Addr)
	for _, p := range followers {
		p.AwaitLine(t, "^reset ")
	}
}
