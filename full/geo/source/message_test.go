package source

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

func TestFindingText(t *testing.T) {
	const oldSentence = "a ring is there twice: left out once"
	for detail, want := range map[string]string{
		Message("removed-duplicate-ring"):        "removed a duplicate ring",
		Message("removed-spikes", 1):             "removed 1 spike",
		Message("removed-spikes", 11):            "removed 11 spikes",
		Message("merged-features", 2, "a\t%(s)"): `merged 2 features with the ID "a\t%(s)" into one region`,
		Message("dropped-unknown-type", ""):      `dropped a geometry of the unknown type ""`,
		oldSentence:                              oldSentence,
		"removed-spikes 1":                       "removed-spikes 1",
		"@from-a-later-release 1\t2":             "@from-a-later-release 1\t2",
	} {
		if got := (Finding{Detail: detail}).Text(); got != want {
			t.Errorf("Text of %q = %q, want %q", detail, got, want)
		}
	}
}

// TestStoredReportIgnoresWording checks that the JSON of a report, which is part of a dataset's
// version, stays the same when every sentence changes.
func TestStoredReportIgnoresWording(t *testing.T) {
	const spiked = `{"type":"Polygon","coordinates":[[[0,0],[9,0],[15,0],[9,0],[9,9],[9,9]]]}`
	storedReport := func() []byte {
		_, report, err := Read(strings.NewReader(spiked), Options{})
		testcheck.NoError(t, err)
		stored, err := json.Marshal(report)
		testcheck.NoError(t, err)
		return stored
	}
	want := storedReport()
	original := messageTexts
	t.Cleanup(func() { messageTexts = original })
	messageTexts = map[string]string{}
	for code, text := range original {
		messageTexts[code] = "reworded: " + text
	}
	got := storedReport()
	if !bytes.Equal(got, want) || !bytes.Contains(got, []byte(`"@removed-spikes `)) {
		t.Errorf("report after rewording = %s, want %s with a code for the spike", got, want)
	}
}

// TestMessageCallsMatchTexts checks that each call of Message with a literal code passes as many
// values as the code's sentence needs.
func TestMessageCallsMatchTexts(t *testing.T) {
	paths, err := filepath.Glob("../*/*.go")
	testcheck.NoError(t, err)
	calls := 0
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		testcheck.NoError(t, err)
		for node := range ast.Preorder(file) {
			call, ok := node.(*ast.CallExpr)
			if !ok || strings.TrimPrefix(types.ExprString(call.Fun), "source.") != "Message" {
				continue
			}
			literal, ok := call.Args[0].(*ast.BasicLit)
			if !ok {
				continue
			}
			calls++
			text, isKnown := messageTexts[strings.Trim(literal.Value, `"`)]
			if values := len(call.Args) - 1; !isKnown || strings.Count(text, "%") != values {
				t.Errorf("%s: Message(%s) has %d values, but its text is %q",
					path, literal.Value, values, text)
			}
		}
	}
	if calls < 40 {
		t.Errorf("found %d calls of Message, want at least 40", calls)
	}
}
