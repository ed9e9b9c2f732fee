package service

import (
	"testing"

	"dongne/full/internal/serve/servetest"
)

const allowOrigin = "Access-Control-Allow-Origin"

// fromOrigin returns a client that sends the headers of a page on another site.
func fromOrigin(c servetest.Client, origin string) servetest.Client {
	return c.With("Origin", origin, "Sec-Fetch-Site", "cross-site")
}

func preflight(c servetest.Client, path string) reply {
	return c.Do("OPTIONS", path, nil, "Access-Control-Request-Method", "POST")
}

func TestCORSForDocuments(t *testing.T) {
	page := fromOrigin(startAuth(t).Client, "https://any.example")
	for _, name := range []string{"openid-configuration", "oauth-authorization-server", "jwks.json"} {
		page.Get("/.well-known/"+name).Want(200).WantHeader(allowOrigin, "*")
		preflight(page, "/.well-known/"+name).Want(204).WantHeader(allowOrigin, "*")
	}
}

func TestCORSForApps(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	root := a.clientOf("root")
	uris := []string{"https://Notes.example:443?back", "com.example.notes://back"}
	root.Put("/clients/notes", object{"redirect_uris": uris}).Want(200)
	for origin, allowed := range map[string]bool{
		"https://shop.example":               true,
		"https://notes.example":              true,
		"http://127.0.0.1:5173":              true, // a public client's loopback URI matches any port
		"http://localhost:5173":              false,
		"http://shop.example":                false,
		"https://shop.example:8443":          false,
		"https://shop.example.other.example": false,
		"com.example.notes://back":           false,
		"null":                               false,
	} {
		page := fromOrigin(a.Client, origin)
		for _, path := range []string{"/oauth2/token", "/oauth2/revoke", "/userinfo"} {
			if !allowed {
				preflight(page, path).WantProblem(403, "cross-origin").WantHeader(allowOrigin, "")
				page.Post(path, form()).WantProblem(403, "cross-origin").WantHeader(allowOrigin, "")
				continue
			}
			preflight(page, path).Want(204).WantHeader(allowOrigin, origin).
				WantHeader("Access-Control-Allow-Headers", "Authorization, *")
			page.Post(path, form()).WantHeader(allowOrigin, origin).
				WantHeader("Cache-Control", "no-store").
				WantHeader("Access-Control-Allow-Credentials", "")
		}
		page.Post("/login", object{}).WantProblem(403, "cross-origin")
		page.Post("/oauth2/introspect", form()).WantProblem(403, "cross-origin")
	}
	root.Delete("/clients/notes").Want(204)
	preflight(fromOrigin(a.Client, "https://notes.example"), "/userinfo").Want(403)
}

func TestCORSIgnoresCookies(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	bo := a.browserOf("bo")
	page := fromOrigin(bo.Client, "https://shop.example")
	page.Get("/userinfo").Want(401)
	page.Post("/userinfo", nil).Want(401)
	page.Bearer(a.logIn("ana").Access).Get("/userinfo").Want(200).WantText(`"sub":"ana"`).
		WantHeader(allowOrigin, "https://shop.example").WantHeader("Cache-Control", "no-store")
	// Auth's own origin matches the loopback URI of the client "cli". A request from it is not
	// cross-origin, so its cookies still count.
	bo.Post("/userinfo", nil, "Origin", a.URL).Want(200)
}
