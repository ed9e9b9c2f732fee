package servetest

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"dongne/full/internal/yaml"
)

// checkObject checks the keywords for objects. Other values always pass.
func (d *Document) checkObject(schema, keyword *yaml.Node, value any, at location) error {
	object, ok := value.(map[string]any)
	if !ok {
		return nil
	}
	if keyword.Key == "required" {
		return d.checkRequired(schema, keyword, object, at)
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		var err error
		switch keyword.Key {
		case "propertyNames":
			nameAt := location{"a property name of " + at.path, at.depth, at.notes}
			err = d.validate(keyword, name, nameAt)
		case "dependentRequired":
			err = d.checkRequired(schema, keyword.Get(name), object, at)
		case "dependentSchemas":
			err = d.validate(keyword.Get(name), object, at)
		default:
			err = d.checkProperty(schema, keyword, object, name, at)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkRequired returns an error if the object lacks a property that is listed in names. It skips
// write-only properties, which are required only in requests.
func (d *Document) checkRequired(schema, names *yaml.Node, object map[string]any, at location) error {
	for _, name := range names.Children() {
		property := schema.Get("properties", name.Text())
		target, _ := d.spec.Deref(property) // nil after an error
		writeOnly := cmp.Or(property.Get("writeOnly"), target.Get("writeOnly")).Literal() == "true"
		if _, ok := object[name.Text()]; !ok && !writeOnly {
			return fmt.Errorf("%s.%s is required (line %d), but missing", at.path, name.Text(), name.Line)
		}
	}
	return nil
}

// checkProperty validates the named property of an object against the schemas that the keyword
// specifies for that property. It also records in at.notes whether the keyword declares the
// property.
func (d *Document) checkProperty(schema, keyword *yaml.Node, object map[string]any, name string,
	at location) error {
	schemas, err := matchPatternProperties(schema, name)
	if err != nil {
		return err
	}
	isListed := len(schemas) > 0 || schema.Get("properties", name) != nil
	switch keyword.Key {
	case "properties":
		schemas = []*yaml.Node{keyword.Get(name)}
	case "additionalProperties":
		if isListed {
			return nil
		}
		schemas = []*yaml.Node{keyword}
	case "unevaluatedProperties":
		evaluated, err := d.isEvaluated(schema, object, name, at)
		if evaluated || err != nil {
			return err
		}
		schemas = []*yaml.Node{keyword}
	}
	at = at.property(name)
	declared := cmp.Or(schemas...) != nil
	*at.notes = append(*at.notes, fieldNote{path: at.path, line: schema.Line, declared: declared})
	for _, s := range schemas {
		if err := d.validate(s, object[name], at); err != nil {
			return err
		}
	}
	return nil
}

func matchPatternProperties(schema *yaml.Node, name string) (schemas []*yaml.Node, err error) {
	for _, entry := range schema.Get("patternProperties").Children() {
		pattern, err := compilePattern(entry, entry.Key)
		if err != nil {
			return nil, err
		}
		if pattern.MatchString(name) {
			schemas = append(schemas, entry)
		}
	}
	return schemas, nil
}

// isEvaluated reports whether the named property counts as evaluated for "unevaluatedProperties"
// (JSON Schema Core 2020-12, section 11.3). That is the case if the schema covers the property, or
// if one of its combinedSchemas matches the object and covers the property. It returns an error
// only if a schema cannot be checked.
func (d *Document) isEvaluated(schema *yaml.Node, object map[string]any, name string,
	at location) (bool, error) {
	patterns, err := matchPatternProperties(schema, name)
	if err != nil {
		return false, err
	}
	isListed := len(patterns) > 0 || schema.Get("properties", name) != nil
	if isListed || schema.Get("additionalProperties") != nil {
		return true, nil
	}
	at.depth++
	parts, err := d.combinedSchemas(schema, object, at)
	if err != nil {
		return false, err
	}
	for _, part := range parts {
		ok, err := d.matches(part, object, at)
		if ok && part.Get("unevaluatedProperties") == nil {
			ok, err = d.isEvaluated(part, object, name, at)
		}
		if ok || err != nil {
			return ok, err
		}
	}
	return false, nil
}

// combinedSchemas returns the subschemas that apply to the same object as the given schema. They
// come from allOf, anyOf, oneOf, $ref, if, then, else and dependentSchemas. The keyword "not" is
// left out.
func (d *Document) combinedSchemas(schema *yaml.Node, object map[string]any,
	at location) ([]*yaml.Node, error) {
	parts := slices.Concat(schema.Get("allOf").Children(), schema.Get("anyOf").Children(),
		schema.Get("oneOf").Children())
	if uri := schema.Get("$ref"); uri != nil {
		target, err := d.spec.Resolve(uri)
		if err != nil {
			return nil, &uncheckableError{err.Error()}
		}
		parts = append(parts, target)
	}
	if condition := schema.Get("if"); condition != nil {
		ok, err := d.matches(condition, object, at)
		switch {
		case err != nil:
			return nil, err
		case ok:
			parts = append(parts, condition, schema.Get("then"))
		default:
			parts = append(parts, schema.Get("else"))
		}
	}
	for _, dependent := range schema.Get("dependentSchemas").Children() {
		if _, ok := object[dependent.Key]; ok {
			parts = append(parts, dependent)
		}
	}
	return parts, nil
}

// checkArray checks the keywords for arrays. Other values always pass.
func (d *Document) checkArray(schema, keyword *yaml.Node, value any, at location) error {
	items, ok := value.([]any)
	if !ok {
		return nil
	}
	if keyword.Key == "contains" {
		return d.checkContains(schema, items, at)
	}
	prefix := schema.Get("prefixItems").Children()
	for i, item := range items {
		var err error
		switch {
		case keyword.Key == "prefixItems" && i < len(prefix):
			err = d.validate(prefix[i], item, at.item(i))
		case keyword.Key == "items" && i >= len(prefix):
			err = d.validate(keyword, item, at.item(i))
		case keyword.Key == "uniqueItems" && keyword.Literal() != "false":
			isRepeated := slices.ContainsFunc(items[:i], func(other any) bool { return equal(item, other) })
			err = require(!isRepeated, keyword, items, at)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *Document) checkContains(schema *yaml.Node, items []any, at location) error {
	contains, count := schema.Get("contains"), 0
	for i, item := range items {
		ok, err := d.matches(contains, item, at.item(i))
		if err != nil {
			return err
		}
		if ok {
			count++
		}
	}
	limits := map[string]int{"minContains": 1, "maxContains": math.MaxInt}
	for _, name := range []string{"minContains", "maxContains"} {
		if keyword := schema.Get(name); keyword != nil {
			limit, err := strconv.Atoi(keyword.Literal())
			if err != nil {
				return cannotCheck(keyword, "must be an integer")
			}
			limits[name] = limit
		}
	}
	if count < limits["minContains"] || count > limits["maxContains"] {
		return fmt.Errorf("%s has the wrong number (%d) of items that match contains on line %d",
			at.path, count, contains.Line)
	}
	return nil
}
