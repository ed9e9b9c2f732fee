package report

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"html/template"

	"dongne/full/internal/web"
)

// assets are the pages' templates, styles and scripts. Styles and scripts are copied into each page,
// so that a page is one self-contained file.
//
//go:embed *.html *.css *.js
var assets embed.FS

// asset returns the text of an embedded file. It panics if there is no such file.
func asset(name string) string {
	text, err := assets.ReadFile(name)
	if err != nil {
		panic("report: " + err.Error())
	}
	return string(text)
}

// style returns the contents of style sheets, one after the other.
func style(names ...string) (css template.CSS) {
	for _, name := range names {
		css += template.CSS(asset(name))
	}
	return css
}

func script(name string) template.JS { return template.JS(asset(name)) }

// scriptHash returns the hash of a script, in the format of the Content-Security-Policy directive
// script-src. Both the policy in each page and the policy that the server sends allow scripts only
// by their hashes.
func scriptHash(name string) string { return hashInline(asset(name)) }

// hashInline returns the hash that a browser computes for an inline script with the given text.
func hashInline(text string) string {
	sum := sha256.Sum256(web.NormalizeNewlines([]byte(text)))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}
