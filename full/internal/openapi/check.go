package openapi

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/yaml"
)

// check looks for errors in the document that would make the merged spec invalid, and returns the
// first one.
func (d *Document) check() error {
	return cmp.Or(d.checkPaths(), d.checkComponents(), d.checkReferences(), d.checkOperationIDs(),
		d.checkTags(), d.checkSecurity())
}

var pathItemFields = slices.Concat(methods,
	[]string{"$ref", "summary", "description", "servers", "parameters"})

func (d *Document) checkPaths() error {
	for _, path := range d.Root.Get("paths").Children() {
		if !strings.HasPrefix(path.Key, "/") && !isExtension(path.Key) {
			return errorAt(path, `the path %q must start with "/"`, path.Key)
		}
	}
	for _, item := range d.objects[pathItem] {
		for _, field := range item.Children() {
			if !slices.Contains(pathItemFields, field.Key) && !isExtension(field.Key) {
				return errorAt(field, "%q is not a method or another field of a path", field.Key)
			}
		}
	}
	return nil
}

var invalidInName = regexp.MustCompile(`[^a-zA-Z0-9._-]+`)

func (d *Document) checkComponents() error {
	for _, k := range componentKinds {
		for _, component := range d.Root.Get("components", string(k)).Children() {
			if invalidInName.MatchString(component.Key) {
				const message = `the component name %q may contain only letters, digits and "._-"`
				return errorAt(component, message, component.Key)
			}
		}
	}
	return nil
}

func (d *Document) checkReferences() error {
	for _, ref := range d.references {
		if isRemote(ref.uri) {
			continue
		}
		if !ref.kind.isComponent() && ref.uri.Key == "$ref" {
			return errorAt(ref.uri, "OpenAPI does not allow $ref in place of this object (%s)", ref.kind)
		}
		uri := ref.uri
		for steps := 0; uri != nil && !isRemote(uri); steps++ {
			target, err := d.Resolve(uri)
			if err != nil {
				return err
			}
			// Merging would nest the components inside themselves if this reference were allowed.
			if target == d.Root.Get("components") {
				return errorAt(uri, "%q is not a component; add a section and a name", uri.Text())
			}
			if steps == maxReferenceChain {
				return errorAt(ref.uri, "%q leads to a cycle of references", ref.uri.Text())
			}
			uri = target.Get("$ref")
		}
	}
	return nil
}

func (d *Document) checkOperationIDs() error {
	lines := map[string]int{}
	for _, id := range d.operationIDs() {
		if id.Text() == "" {
			return errorAt(id, "operationId must be a string")
		}
		if first := lines[id.Text()]; first != 0 {
			return errorAt(id, "the operationId %q is already used on line %d", id.Text(), first)
		}
		lines[id.Text()] = id.Line
	}
	return nil
}

func (d *Document) operationIDs() (ids []*yaml.Node) {
	for _, op := range d.objects[operation] {
		if id := op.Get("operationId"); id != nil {
			ids = append(ids, id)
		}
	}
	return ids
}

func (d *Document) checkTags() error {
	declared := map[string]bool{}
	for _, t := range d.objects[tag] {
		name := t.Get("name").Text()
		if name == "" || declared[name] {
			return errorAt(t, "each tag needs a unique name, found %q", name)
		}
		declared[name] = true
	}
	isEmpty := func(n *yaml.Node) bool { return n.Text() == "" }
	for _, op := range d.objects[operation] {
		tags := op.Get("tags")
		if tags != nil && (tags.Kind != yaml.Sequence || slices.ContainsFunc(tags.Children(), isEmpty)) {
			return errorAt(tags, "tags must be a list of names, such as [Items]")
		}
	}
	return nil
}

func (d *Document) checkSecurity() error {
	for _, schemes := range d.objects[requirement] {
		for _, scheme := range schemes.Children() {
			if d.Root.Get("components", "securitySchemes", scheme.Key) == nil {
				return errorAt(scheme, "%q is not defined under components.securitySchemes", scheme.Key)
			}
		}
	}
	return nil
}
