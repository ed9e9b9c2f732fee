// Package page holds chat's web page, and the scripts that other pages import.
// Start reading at main.js.
package page

import (
	"embed"

	"dongne/full/internal/serve"
	"dongne/full/internal/web"
)

//go:embed page.html *.css *.js
var files embed.FS

// Handler serves the page. Its Content Security Policy allows images from any HTTPS origin,
// because a room can be about an item whose picture is on a CDN.
var Handler = serve.PageWith(web.Page(files), "form-action 'none'; img-src 'self' data: https:")

// Client is the JavaScript client of chat's API.
//
//go:embed client.js
var Client []byte

// Worker is the service worker, which shows push notifications.
//
//go:embed worker.js
var Worker []byte
