// Package page holds auth's account page. Start reading at page.js.
package page

import (
	"embed"

	"dongne/full/internal/web"
)

//go:embed page.html page.css *.js
var files embed.FS

// HTML is the page as one document, with its styles and scripts.
var HTML = web.Page(files)
