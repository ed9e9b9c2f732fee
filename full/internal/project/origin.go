package project

import (
	_ "embed"
	"strings"
	"text/template"

	"dongne/full/internal/version"
)

// license is a copy of LICENSE. The original could be the user's own in a project from "take".
//
//go:embed takefiles/LICENSE.dongne
var license string

// An updateRecipe holds the values for updates.md.tmpl, which explains how a copy merges a later
// release. The commands "take" and "new -standalone" share that text.
type updateRecipe struct {
	Name, Command string // of the copy
	Release       string // empty if the generator is itself a copy
}

// Guide returns the page of dongne that has the upgrade steps.
func (r updateRecipe) Guide() string {
	if r.Command == "take" {
		return "docs/upgrade.md"
	}
	return "docs/upgrade-starters.md"
}

// latestRelease returns dongne's release, or "" in a copy from "take", which has its own versions.
func latestRelease() string {
	if version.Number == copyVersion {
		return ""
	}
	return version.Number
}

// renderTakeFile returns the output of a template in takefiles.
func renderTakeFile(name string, data any) (string, error) {
	templates, err := template.New("").
		Funcs(template.FuncMap{"join": strings.Join, "replace": strings.ReplaceAll}).
		ParseFS(takeTemplates, "takefiles/*.tmpl")
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = templates.ExecuteTemplate(&text, name, data)
	return text.String(), err
}

// addOrigin adds the license notice to a standalone module, and ends its README with its release
// and the command for updates.
func (files fileSet) addOrigin(name string) error {
	sections, err := renderTakeFile("origin.md.tmpl", updateRecipe{imageName(name), "new", latestRelease()})
	if err != nil {
		return err
	}
	files.put("README.md", string(files["README.md"].data)+sections)
	files.put("LICENSE.dongne", license)
	return nil
}
