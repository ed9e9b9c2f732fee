// Package page holds the page that searches the logs. Start reading at main.js.
package page

import (
	"bytes"
	"embed"
	"strings"

	"dongne/full/internal/web"
	"dongne/full/logs/line"
)

//go:embed page.html page.css *.js
var files embed.FS

// HTML is the page as one document. Its source has the placeholder MESSAGE_FIELDS, which is
// replaced here with line.MessageFields. The page and the service thus agree on which fields hold a
// line's message.
var HTML = bytes.Replace(web.Page(files),
	[]byte("MESSAGE_FIELDS"), []byte(strings.Join(line.MessageFields, " ")), 1)
