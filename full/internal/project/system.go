package project

import (
	_ "embed"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// systemSections continues the starter gateway's README in a copy of the entire system.
//
//go:embed system.md.tmpl
var systemSections string

// harnessDir is the directory of the small harness in a copy of the entire system.
const harnessDir = "maelstrom"

// addSystem replaces the standalone example in files with the starter gateway, which it renames to
// name, and puts the harness and each service's starter in a directory under it.
func addSystem(files fileSet, embedded fs.FS, services []string, name string) error {
	services = append(slices.Clone(services), harnessDir)
	if slices.Contains(services, name) {
		return fmt.Errorf("-module: the gateway would be named %q, like a service; use another name", name)
	}
	if err := files.addRenamed(embedded, starterPrefix+"gateway", ".", name); err != nil {
		return err
	}
	for _, service := range services {
		if err := files.addRenamed(embedded, starterPrefix+service, service, service); err != nil {
			return err
		}
		files.replace(service+"/README.md", "](../minigateway/", "](../")
		files.replace(service+"/README.md", "](../mini", "](../")
		for _, file := range []string{service + "/README.md", service + "/main.go"} {
			files.replace(file, starterPrefix, "")
			files.replace(file, "starters/"+harnessDir, harnessDir) // addRenamed has removed "mini"
		}
	}
	files.addWorkflowStep("go run ./" + harnessDir + " check")
	const lastSection = "## The full gateway"
	files.replace("README.md", lastSection, systemSections+"\n"+lastSection)
	files.replace("README.md", "](../mini", "](")
	files.replace("DEPLOY.md", "](../mini", "](")
	files.replace("main.go", starterPrefix, "")
	return nil
}

func (files fileSet) replace(name, old, text string) {
	files.put(name, strings.ReplaceAll(string(files[name].data), old, text))
}
