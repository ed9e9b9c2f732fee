package servetest

import (
	"fmt"

	"dongne/full/internal/yaml"
)

// A fieldNote records that a field of the body was checked against one schema, and whether that
// schema declares the field.
type fieldNote struct {
	path     string
	line     int // the schema's line in the spec
	declared bool
}

// validateDeclared is like validate, but it also fails for a field that none of the matching
// schemas declares. JSON Schema allows undeclared fields, so that clients can accept the responses
// of later versions. A service, however, must not send a field that is missing from its own spec.
func (d *Document) validateDeclared(schema *yaml.Node, value any, at location) error {
	if err := d.validate(schema, value, at); err != nil {
		return err
	}
	declared := map[string]bool{}
	for _, note := range *at.notes {
		declared[note.path] = declared[note.path] || note.declared
	}
	for _, note := range *at.notes {
		if !declared[note.path] {
			return fmt.Errorf("%s is not in the schema (line %d)", note.path, note.line)
		}
	}
	return nil
}
