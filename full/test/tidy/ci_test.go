package tidy

import (
	"regexp"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A long step that the workflow lacks would never run by itself.
func TestWorkflowHasEveryLongStep(t *testing.T) {
	listSteps := func(name, pattern string) []string {
		match := regexp.MustCompile(pattern).FindStringSubmatch(readText(t, name))
		if match == nil {
			t.Fatalf("%s has no list of steps that matches %s", name, pattern)
		}
		return regexp.MustCompile(`[\w-]+`).FindAllString(match[1], -1)
	}
	want := listSteps(".ci/run", `long_steps=\(([^)]+)`)
	got := listSteps("../.github/workflows/full.yml", `step: \[([^]]+)`)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the long steps differ (-.ci/run +workflow):\n%s", diff)
	}
}
