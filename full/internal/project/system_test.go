//go:build system

package project

import (
	"testing"

	"dongne/full/internal/serve/servetest"
)

func TestTemplatePassesItsOwnTests(t *testing.T) {
	servetest.DependOn(t, "./testdata/example")
	(&servetest.Process{Binary: "go"}).MustRun(t, "test", "./testdata/example") // go test also runs go vet
}
