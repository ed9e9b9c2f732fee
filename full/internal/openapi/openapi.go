// Package openapi reads OpenAPI 3.0 and 3.1 specs, and merges several specs into one.
//
// The gateway and package servetest both read specs with Parse, so the gateway can merge any spec
// that passes a service's test. Parse is not a complete validator. It checks only what merging
// depends on: the structure, references, operation IDs, tags and security requirements.
package openapi

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/yaml"
)

// A Document is a spec in the form of OpenAPI 3.1.
type Document struct {
	Root *yaml.Node

	// The index method sets these fields.
	objects    map[kind][]*yaml.Node // in document order
	references []reference
	anchors    map[string]*yaml.Node // schemas by their $anchor
}

var supportedVersion = regexp.MustCompile(`^3\.[01](\.[0-9]+)?$`)

// Parse reads a spec in YAML or JSON, and converts it to OpenAPI 3.1. Errors start with "line N: ".
// The returned document is never nil. After an error, the document contains the parts that could be
// read, and must not be merged.
func Parse(text []byte) (*Document, error) {
	root, err := yaml.Parse(text)
	d := &Document{Root: root}
	if err != nil {
		return d, err
	}
	version := root.Get("openapi")
	if version == nil {
		return d, errorAt(root, `"openapi: 3.1.0" is missing; only OpenAPI 3.0 and 3.1 are supported`)
	}
	if !supportedVersion.MatchString(version.Text()) {
		return d, errorAt(version, "OpenAPI %q is not supported; use 3.0.x or 3.1.x", version.Text())
	}
	if err := d.index(); err != nil {
		return d, err
	}
	d.completeDiscriminators()
	d.upgradeSchemas(strings.HasPrefix(version.Text(), "3.0"))
	if err := d.index(); err != nil { // again, because the schemas have changed
		return d, err
	}
	return d, d.check()
}

func errorAt(n *yaml.Node, format string, args ...any) error {
	return fmt.Errorf("line %d: %s", max(n.Line, 1), fmt.Sprintf(format, args...))
}

var methods = []string{"get", "put", "post", "delete", "options", "head", "patch", "trace"}

// An Operation is one method on one path.
type Operation struct {
	Method string // in upper case
	Path   string
	Node   *yaml.Node
	Item   *yaml.Node // the path item, which has the parameters that its operations share
}

// Operations returns the operations under paths, in document order.
func (d *Document) Operations() []Operation { return d.operationsIn("paths") }

func (d *Document) operationsIn(section string) (operations []Operation) {
	for _, path := range d.Root.Get(section).Children() {
		if section == "paths" && isExtension(path.Key) {
			continue
		}
		items := []*yaml.Node{path}
		// A path item can have both its own methods and a $ref to an item with more methods.
		if target, _ := d.Deref(path); target != path {
			items = append(items, target)
		}
		for _, item := range items {
			for _, field := range item.Children() {
				if slices.Contains(methods, field.Key) {
					method := strings.ToUpper(field.Key)
					operations = append(operations, Operation{method, path.Key, field, item})
				}
			}
		}
	}
	return operations
}

func isExtension(key string) bool { return strings.HasPrefix(key, "x-") }

// ensureMapping follows the keys down from n, and returns the mapping that they lead to. It puts an
// empty mapping at each level that is missing or is not a mapping.
func ensureMapping(n *yaml.Node, keys ...string) *yaml.Node {
	for _, key := range keys {
		if inner := n.Get(key); inner == nil || inner.Kind != yaml.Mapping {
			n.Set(key, yaml.NewMapping())
		}
		n = n.Get(key)
	}
	return n
}
