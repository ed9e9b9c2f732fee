package elle

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// loadModels reads testdata/models.txt, and returns the anomalies that each model forbids. An
// unindented line of that file names one or more models that forbid the same anomalies. The
// indented lines after it list those anomalies. An indented line that starts with "as" instead
// names other models, whose anomalies are forbidden too.
func loadModels(t *testing.T) map[string]map[string]bool {
	t.Helper()
	text, err := os.ReadFile("testdata/models.txt")
	if err != nil {
		t.Fatal(err)
	}
	models, forbidden := map[string]map[string]bool{}, map[string]bool{}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		switch {
		case line[0] == '#':
		case line[0] != ' ':
			forbidden = map[string]bool{}
			for _, name := range words {
				models[name] = forbidden
			}
		case words[0] == "as":
			for _, name := range words[1:] {
				maps.Copy(forbidden, models[name])
			}
		default:
			forbidden["garbage-read"] = true // Elle does not have this anomaly
			for _, anomaly := range words {
				forbidden[anomaly] = true
			}
		}
	}
	return models
}

func TestForbidden(t *testing.T) {
	models := loadModels(t)
	if diff := cmp.Diff(slices.Sorted(maps.Keys(models)), Models()); diff != "" || len(models) != 54 {
		t.Errorf("loaded %d models, want 54; Models mismatch (-want +got):\n%s", len(models), diff)
	}
	for model, want := range models {
		got, err := Forbidden(model)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("Forbidden(%s): %v, mismatch (-want +got):\n%s", model, err, diff)
		}
	}
	if _, err := Forbidden("eventual"); err == nil {
		t.Error(`Forbidden("eventual") succeeded, want an error for the unknown model`)
	}
}

// RuledOut must return all models that forbid an anomaly. Its first result must hold the weakest of
// those models.
func TestRuledOut(t *testing.T) {
	models := loadModels(t)
	for anomaly := range models[DefaultModel] {
		weakest, others := RuledOut(anomaly)
		for model, forbidden := range models {
			all := append(weakest, others...)
			if aliases[model] == "" && forbidden[anomaly] != slices.Contains(all, model) {
				t.Errorf("RuledOut(%s) = %v, %v, want %s included = %v",
					anomaly, weakest, others, model, forbidden[anomaly])
			}
		}
	}
	for anomaly, want := range map[string]string{
		"G0": "read-uncommitted", "G1a": "read-committed", "lost-update": "cursor-stability update-atomic",
		"G2-item": "repeatable-read", "G-single-item": "consistent-view repeatable-read",
		"G2-item-realtime": "strict-serializable",
	} {
		if weakest, _ := RuledOut(anomaly); strings.Join(weakest, " ") != want {
			t.Errorf("RuledOut(%s) = %v, want %v", anomaly, weakest, want)
		}
	}
	if weakest, others := RuledOut(); weakest != nil || others != nil {
		t.Errorf("RuledOut() = %v, %v, want nil, nil", weakest, others)
	}
}
