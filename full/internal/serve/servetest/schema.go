package servetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"dongne/full/internal/yaml"
)

// This file and the files schema_*.go validate values against JSON Schema 2020-12. Package openapi
// has already converted the keywords of OpenAPI 3.0.

// maxSchemaDepth limits the nesting of schemas, so that a cycle of references causes an error
// instead of endless recursion.
const maxSchemaDepth = 1000

// A location is the position of a value in a response.
type location struct {
	path  string       // "body.items[0]"
	depth int          // the nesting depth of schemas
	notes *[]fieldNote // shared by all locations in a body; see validateDeclared
}

func newLocation(path string) location { return location{path: path, notes: new([]fieldNote)} }

func (p location) property(name string) location {
	return location{p.path + "." + name, p.depth, p.notes}
}

func (p location) item(i int) location {
	return location{fmt.Sprintf("%s[%d]", p.path, i), p.depth, p.notes}
}

// An uncheckableError means that the schema cannot be evaluated, so it is unknown whether the value
// is valid. An ordinary mismatch can be harmless inside "not" or "anyOf", but this error always
// fails the validation.
type uncheckableError struct{ reason string }

func (e *uncheckableError) Error() string { return "cannot check it: " + e.reason }

func cannotCheck(keyword *yaml.Node, reason string) error {
	return &uncheckableError{fmt.Sprintf("line %d: %q %s", keyword.Line, keyword.Key, reason)}
}

// require returns nil if ok is true. Otherwise it returns an error that shows the value and the
// keyword that the value violates.
func require(ok bool, keyword *yaml.Node, value any, at location) error {
	if ok {
		return nil
	}
	return fmt.Errorf("%s is %.200s, but line %d requires %s: %.200s",
		at.path, encodeJSON(value), keyword.Line, keyword.Key, keyword.JSON())
}

// passiveKeywords have no check of their own: they are annotations, or part of another keyword.
var passiveKeywords = strings.Fields(`
	title description default example examples deprecated readOnly writeOnly externalDocs xml
	discriminator contentEncoding contentMediaType contentSchema
	$schema $id $anchor $comment $defs definitions
	then else minContains maxContains`)

// validate returns nil if value, which comes from decodeJSON, matches the schema. A nil schema
// matches every value.
func (d *Document) validate(schema *yaml.Node, value any, at location) error {
	if schema == nil {
		return nil
	}
	if schema.Literal() == "false" {
		return fmt.Errorf("%s is not in the schema (line %d)", at.path, schema.Line)
	}
	at.depth++
	if at.depth > maxSchemaDepth {
		return cannotCheck(schema, "contains itself")
	}
	earlierNotes := *at.notes
	for _, keyword := range schema.Children() {
		if err := checkShape(keyword); err != nil {
			return err
		}
		if err := d.checkKeyword(schema, keyword, value, at); err != nil {
			*at.notes = earlierNotes // discard the fields that the failed schema declared
			return err
		}
	}
	return nil
}

// checkShape returns an error if a keyword's value has the wrong form. Without this check, such a
// keyword would silently accept or reject every value. Package openapi has already checked the
// keywords that contain schemas.
func checkShape(keyword *yaml.Node) error {
	isNotList := func(n *yaml.Node) bool { return n.Kind != yaml.Sequence }
	switch keyword.Key {
	case "required":
		if isNotList(keyword) {
			return cannotCheck(keyword, "must be a list of names in the schema of the object")
		}
	case "dependentRequired":
		if keyword.Kind != yaml.Mapping || slices.ContainsFunc(keyword.Children(), isNotList) {
			return cannotCheck(keyword, "must map each name to a list of names")
		}
	case "enum":
		if isNotList(keyword) {
			return cannotCheck(keyword, "must be a list")
		}
	case "pattern", "format":
		if keyword.Kind != yaml.Scalar {
			return cannotCheck(keyword, "must be a string; put it in quotes")
		}
	case "uniqueItems":
		if keyword.Literal() != "true" && keyword.Literal() != "false" {
			return cannotCheck(keyword, "must be true or false")
		}
	}
	return nil
}

func (d *Document) checkKeyword(schema, keyword *yaml.Node, value any, at location) error {
	switch keyword.Key {
	case "$ref", "allOf", "anyOf", "oneOf", "not", "if":
		return d.checkCombination(schema, keyword, value, at)
	case "properties", "patternProperties", "additionalProperties", "unevaluatedProperties",
		"propertyNames", "required", "dependentRequired", "dependentSchemas":
		return d.checkObject(schema, keyword, value, at)
	case "items", "prefixItems", "contains", "uniqueItems":
		return d.checkArray(schema, keyword, value, at)
	case "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf",
		"minLength", "maxLength", "minItems", "maxItems", "minProperties", "maxProperties":
		return checkBound(keyword, value, at)
	case "type":
		return checkType(keyword, value, at)
	case "const":
		return require(equalsNode(value, keyword), keyword, value, at)
	case "enum":
		isValue := func(option *yaml.Node) bool { return equalsNode(value, option) }
		return require(slices.ContainsFunc(keyword.Children(), isValue), keyword, value, at)
	case "pattern":
		return checkPattern(keyword, value, at)
	case "format":
		return require(hasFormat(value, keyword.Text()), keyword, value, at)
	}
	if slices.Contains(passiveKeywords, keyword.Key) || strings.HasPrefix(keyword.Key, "x-") {
		return nil
	}
	return cannotCheck(keyword, `is not a supported keyword; check its spelling, or prefix it with "x-"`)
}

// matches reports whether a value matches a schema. It returns an error only if the schema cannot
// be evaluated.
func (d *Document) matches(schema *yaml.Node, value any, at location) (bool, error) {
	err := d.validate(schema, value, at)
	if isUncheckable(err) {
		return false, err
	}
	return err == nil, nil
}

func isUncheckable(err error) bool {
	_, ok := errors.AsType[*uncheckableError](err)
	return ok
}

// checkCombination checks the keywords that apply other schemas to the same value.
func (d *Document) checkCombination(schema, keyword *yaml.Node, value any, at location) error {
	switch keyword.Key {
	case "$ref":
		target, err := d.spec.Resolve(keyword)
		if err != nil {
			return &uncheckableError{err.Error()}
		}
		return d.validate(target, value, at)
	case "allOf":
		for _, part := range keyword.Children() {
			if err := d.validate(part, value, at); err != nil {
				return err
			}
		}
		return nil
	case "anyOf", "oneOf":
		return d.checkAlternatives(keyword, value, at)
	}
	// The keyword is "not" or "if".
	ok, err := d.matches(keyword, value, at)
	switch {
	case err != nil:
		return err
	case keyword.Key == "not":
		return require(!ok, keyword, value, at)
	case ok:
		return d.validate(schema.Get("then"), value, at)
	}
	return d.validate(schema.Get("else"), value, at)
}

// checkAlternatives checks "anyOf" and "oneOf". It does not stop at the first alternative that
// matches, because each matching alternative may declare more fields (see validateDeclared).
func (d *Document) checkAlternatives(keyword *yaml.Node, value any, at location) error {
	var mismatches []string
	for _, alternative := range keyword.Children() {
		err := d.validate(alternative, value, at)
		switch {
		case isUncheckable(err):
			return err
		case err != nil:
			mismatches = append(mismatches, err.Error())
		}
	}
	switch matched := len(keyword.Children()) - len(mismatches); {
	case matched == 0:
		return fmt.Errorf("%s matches no schema of the %s on line %d: %.1000s",
			at.path, keyword.Key, keyword.Line, strings.Join(mismatches, "; "))
	case matched == 1 || keyword.Key == "anyOf":
		return nil
	default:
		return fmt.Errorf("%s matches %d schemas of the oneOf on line %d, but must match exactly one",
			at.path, matched, keyword.Line)
	}
}
