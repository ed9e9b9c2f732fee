package e2e

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"dongne/full/internal/yaml"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/google/go-cmp/cmp"
	reference "go.yaml.in/yaml/v3"
)

// readReference parses a document with the reference library, go.yaml.in/yaml. It returns the value
// in the Go types that encoding/json uses.
func readReference(t *testing.T, text []byte) (value any) {
	t.Helper()
	var root reference.Node
	if err := reference.Unmarshal(text, &root); err != nil {
		t.Fatalf("%v in\n%.2000s", err, text)
	}
	keepStrings(&root)
	if err := root.Decode(&value); err != nil {
		t.Fatal(err)
	}
	encoded, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return readJSON(t, encoded)
}

// keepStrings marks all keys and timestamps under n as strings, as OpenAPI requires.
func keepStrings(n *reference.Node) {
	for i, child := range n.Content {
		isKey := n.Kind == reference.MappingNode && i%2 == 0
		if isKey && child.Tag != "!!merge" || child.Tag == "!!timestamp" {
			child.Tag = "!!str"
		}
		keepStrings(child)
	}
}

func readJSON(t *testing.T, text []byte) (value any) {
	t.Helper()
	if err := json.Unmarshal(text, &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// checkYAML parses a document with our parser, and writes it as JSON and as YAML. Both outputs must
// have the value that the reference library reads from the original.
func checkYAML(t *testing.T, name string, text []byte) {
	t.Helper()
	root, err := yaml.Parse(text)
	if err != nil {
		t.Errorf("Parse(%s): %v", name, err)
		return
	}
	want := readReference(t, text)
	if diff := cmp.Diff(want, readJSON(t, root.JSON())); diff != "" {
		t.Errorf("%s as JSON (-library +ours):\n%s", name, diff)
	}
	if diff := cmp.Diff(want, readReference(t, root.YAML())); diff != "" {
		t.Errorf("%s as YAML (-library +ours):\n%s", name, diff)
	}
}

func TestYAMLSpecs(t *testing.T) {
	var files []string
	for _, pattern := range []string{
		"openapi.yaml", "*/openapi.yaml", "examples/*/openapi.yaml", "internal/openapi/testdata/*.yaml",
	} {
		matches, _ := filepath.Glob("../../" + pattern)
		if len(matches) == 0 {
			t.Fatalf("no file matches %s", pattern)
		}
		files = append(files, matches...)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		checkYAML(t, file, text)
	}
}

// TestYAMLStrings joins every pair of difficult pieces into a string, and uses the string as both a
// key and a value. It does so in each style in which the reference library can write a string.
func TestYAMLStrings(t *testing.T) {
	pieces := []string{
		"", "a", " ", "\n", "a\n\n", "\n a", "a\t", "\r", ":", ": ", " #", "-", "- ", "? ", "'", `"`, `\`,
		"*", "&", "!", "|", ">", "%", "@", "[", "}", ",", "~", "---", "null", "no", "1", ".5", "e3", "0x",
		"2026-12-22", "가", "😀", "\x00", "\u00a0", "\ufeff",
	}
	styles := []reference.Style{
		0, reference.SingleQuotedStyle, reference.DoubleQuotedStyle, reference.LiteralStyle,
	}
	for _, first := range pieces {
		for _, second := range pieces {
			for _, style := range styles {
				s := &reference.Node{Kind: reference.ScalarNode, Tag: "!!str", Value: first + second, Style: style}
				entry := &reference.Node{Kind: reference.MappingNode, Content: []*reference.Node{s, s}}
				text, err := reference.Marshal(entry)
				if err != nil {
					t.Fatal(err)
				}
				checkYAML(t, strconv.Quote(string(text)), text)
			}
		}
	}
}

// The file merged.yaml is the result of merging an OpenAPI 3.0 spec that uses every feature. It
// must be valid OpenAPI 3.1.
func TestOpenAPIMergedSpecIsValid(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromFile("../../internal/openapi/testdata/merged.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := doc.Validate(context.Background()); err != nil {
		t.Error(err)
	}
}
