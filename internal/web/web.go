// Package web builds the services' pages from their HTML, CSS and JavaScript files.
//
// A page is sent as one document, so it needs no routes for its parts, and serve.Page can allow
// exactly its scripts and styles by their hashes.
package web

import (
	"fmt"
	"io/fs"
	"regexp"
)

var (
	styleTag  = regexp.MustCompile(`<link rel="stylesheet" href="([^"]+)" ?/?>`)
	scriptTag = regexp.MustCompile(`<script src="([^"]+)"></script>`)
)

// Page returns page.html from files, with each style sheet and script that it links to in
// place of the link. It panics if a file is missing, because the files are embedded.
func Page(files fs.FS) []byte {
	html := read(files, "page.html")
	html = inline(html, files, styleTag, "style")
	return inline(html, files, scriptTag, "script")
}

// inline replaces each match of link with an element that contains the linked file.
func inline(html []byte, files fs.FS, link *regexp.Regexp, element string) []byte {
	return link.ReplaceAllFunc(html, func(tag []byte) []byte {
		name := string(link.FindSubmatch(tag)[1])
		return fmt.Appendf(nil, "<%s>\n%s</%[1]s>", element, read(files, name))
	})
}

func read(files fs.FS, name string) []byte {
	text, err := fs.ReadFile(files, name)
	if err != nil {
		panic("web: " + err.Error())
	}
	return text
}
