//go:build system

package project

import (
	"testing"

	"dongne/internal/serve/servetest"
)

// TestTemplatePassesItsOwnTests: what new writes does what its own test says.
func TestTemplatePassesItsOwnTests(t *testing.T) {
	servetest.DependOn(t, "./testdata/example")
	(&servetest.Process{Binary: "go"}).MustRun(t, "test", "./testdata/example") // which also vets it
}
