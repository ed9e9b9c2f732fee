package journal

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// A Migration converts stored data from the previous version. Change converts an entry and State
// converts a snapshot, so a field that is in both types needs a step in both:
//
//	Version: 2,
//	Migrations: map[int]journal.Migration{
//		2: {
//			Change: []journal.Step{journal.Rename("text", "body")},
//			State:  []journal.Step{journal.Rename("items.*.text", "body")},
//		},
//	},
//
// Keep old migrations, because backups and idle services still have old data.
type Migration struct {
	Change []Step
	State  []Step
}

// A Step edits stored JSON. [Rename], [Remove] and [Convert] create one.
//
// A step's path is a list of JSON field names, separated by dots. A "*" matches every element of a
// slice or map.
type Step struct {
	path string
	// edit changes one field of an object.
	edit func(object map[string]any, name string) error
	// needsName is set if the path must end in the name of a field.
	needsName bool
	// convertsMissing is set if the step also applies to a field that is null or not stored.
	convertsMissing bool
}

// Rename returns a step that gives the field at path a new name, in the same object.
func Rename(path, newName string) Step {
	return Step{path: path, needsName: true, edit: func(object map[string]any, name string) error {
		if _, exists := object[newName]; exists {
			return fmt.Errorf("the field %q already exists", newName)
		}
		object[newName] = object[name]
		delete(object, name)
		return nil
	}}
}

// Remove returns a step that deletes the field at path.
func Remove(path string) Step {
	return Step{path: path, needsName: true, edit: func(object map[string]any, name string) error {
		delete(object, name)
		return nil
	}}
}

// Convert returns a step that replaces the value at path:
//
//	journal.Convert("stars", func(old int) (string, error) { return strconv.Itoa(old), nil })
//
// If the field is null or was never stored, convert receives the zero value of Old. A nil pointer
// stays nil. The empty path selects the entire change or state, which allows any conversion. Old must
// read every stored field, and convert must be deterministic.
//
// If Old contains the type any, as map[string]any does, numbers in it are [json.Number] values, and
// convert sees only the fields that were stored.
func Convert[Old, New any](path string, convert func(Old) (New, error)) Step {
	oldType := reflect.TypeFor[Old]()
	convertsMissing := hasKnownZero(oldType)
	edit := func(object map[string]any, name string) error {
		stored, exists := object[name]
		value, err := resolveImplied(stored, oldType)
		if err == nil && (value != nil || convertsMissing) {
			value, err = convertValue(value, convert)
		}
		earlier, wasImplied := stored.(*implied)
		if stored != nil && !wasImplied {
			object[name] = value
			return err
		}
		// The field was null or not stored, so defer the decision to resolveImplied.
		if err != nil {
			err = fmt.Errorf("convert the zero value of the field %q: %w", path, err)
		}
		absent := !exists || wasImplied && earlier.absent
		object[name] = &implied{value: value, err: err, absent: absent}
		return nil
	}
	return Step{path: path, edit: edit, convertsMissing: convertsMissing}
}

// convertValue calls convert for a JSON value, and returns the result as a JSON value.
func convertValue[Old, New any](value any, convert func(Old) (New, error)) (any, error) {
	if value == nil && reflect.TypeFor[Old]().Kind() == reflect.Map {
		value = map[string]any{} // convert may write to it
	}
	data, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	unread, err := decodeExactly(data, changeKind, new(Old))
	if err != nil {
		return nil, err
	}
	if len(unread) > 0 {
		return nil, unreadError(unread, new(Old))
	}
	old, err := parseJSON[Old](data)
	if err != nil {
		return nil, err
	}
	err = catchPanic(func() error {
		converted, err := convert(old)
		if err == nil {
			data, err = json.Marshal(converted)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return parseJSON[any](data)
}

// checkMigrations rejects migrations that would never run or cannot work.
func checkMigrations(version int, migrations map[int]Migration) error {
	if version < 1 {
		return fmt.Errorf("the Version is %d, but must be at least 1", version)
	}
	for _, to := range slices.Sorted(maps.Keys(migrations)) {
		if to < 2 || to > version {
			return fmt.Errorf("with Version %d, Migrations[%d] would never run; "+
				"the key is the version that a migration leads to, from 2 up to Version", version, to)
		}
		for _, step := range slices.Concat(migrations[to].Change, migrations[to].State) {
			endsInName := step.path != "" && !strings.HasSuffix(step.path, "*")
			if step.needsName && !endsInName {
				return fmt.Errorf("the path %q in Migrations[%d] must end in a field name",
					step.path, to)
			}
		}
	}
	return nil
}

// migrate converts JSON from the given older version to the current version. The result will be
// decoded into the type t.
func (c *codec) migrate(data []byte, k kind, from int, t reflect.Type) ([]byte, error) {
	document, err := parseJSON[any](data)
	if err != nil {
		return nil, err
	}
	for version := from + 1; version <= c.version; version++ {
		migration, ok := c.migrations[version]
		if !ok {
			return nil, fmt.Errorf("it has version %d, and there is no migration to version %d; "+
				"add Migrations[%[2]d]", from, version)
		}
		steps := migration.Change
		if k == stateKind {
			steps = migration.State
		}
		for _, step := range steps {
			// A legacyVersion of 0 means that the steps of all versions skip missing fields.
			isLegacy := version <= cmp.Or(c.legacyVersion, c.version)
			step.convertsMissing = step.convertsMissing && !isLegacy
			document, err = step.run(document)
			if err != nil {
				return nil, fmt.Errorf("field %q: %w; fix this step in Migrations[%d].%s",
					step.path, err, version, k)
			}
		}
	}
	document, err = resolveImplied(document, t)
	if err != nil {
		return nil, fmt.Errorf("%w; fix the %s step in Migrations", err, k)
	}
	return json.Marshal(document)
}

// run applies the step to a document and returns the new document.
func (s Step) run(document any) (any, error) {
	// Put the document into an object, so that a step can replace all of it like a field.
	const root = ""
	path := []string{root}
	if s.path != "" {
		path = append(path, strings.Split(s.path, ".")...)
	}
	holder := map[string]any{root: document}
	err := catchPanic(func() error { return s.visit(holder, path) })
	return holder[root], err
}

// visit calls edit for each field that path selects in a value.
func (s Step) visit(value any, path []string) error {
	switch value := value.(type) {
	case nil:
		return nil
	case *implied:
		return s.visit(value.value, path)
	case map[string]any:
		if path[0] != "*" {
			return s.visitField(value, path[0], path[1:])
		}
		for _, name := range slices.Sorted(maps.Keys(value)) {
			if err := s.visitField(value, name, path[1:]); err != nil {
				return err
			}
		}
		return nil
	case []any:
		if path[0] != "*" {
			return fmt.Errorf("the path needs a \"*\" before %q, for the elements of a list", path[0])
		}
		for i := range value {
			holder := map[string]any{"*": value[i]}
			if err := s.visitField(holder, "*", path[1:]); err != nil {
				return err
			}
			value[i] = holder["*"]
		}
		return nil
	}
	return fmt.Errorf("the stored value before %q is not an object or a list", path[0])
}

func (s Step) visitField(object map[string]any, name string, rest []string) error {
	value, exists := object[name]
	skipsNull := !s.convertsMissing && !s.needsName // Rename and Remove do not look at the value
	switch {
	case !exists && !s.convertsMissing, value == nil && skipsNull:
		return nil
	case len(rest) == 0:
		return s.edit(object, name)
	case value == nil && s.convertsMissing && rest[0] != "*":
		object[name] = &implied{value: map[string]any{}, absent: !exists, isContainer: true}
	}
	return s.visit(object[name], rest)
}
