package openapi

import (
	"slices"
	"strings"

	"dongne/full/internal/yaml"
)

// pagePath is the path of a service's web page. Merger.Add omits this path, because the page is not
// part of the API. Also, the merged path would end in a slash, which linters report as a mistake.
const pagePath = "/"

// addPrefixes adds the service's name to every name that must be unique in a merged spec, and
// updates the references to those names. It does not update security requirements, because
// shareSecuritySchemes has already done that. It also removes the paths that are not merged.
func (d *Document) addPrefixes(service string) {
	prefix := service + "_"
	// Remove the service's own addresses, because clients reach it only through the gateway.
	for _, op := range d.Operations() {
		op.Node.Delete("servers")
		op.Item.Delete("servers")
	}
	d.prefixOperationIDs(prefix)
	for _, s := range d.anchors {
		s.Get("$anchor").SetText(prefix + s.Get("$anchor").Text())
	}
	d.prefixReferences(service)
	for _, k := range componentKinds {
		prefixKeys(d.Root.Get("components", string(k)), prefix)
	}
	prefixKeys(d.Root.Get("webhooks"), prefix)
	paths := d.Root.Get("paths")
	for _, path := range paths.Children() {
		if !isMerged([]string{"paths", path.Key}) {
			paths.Delete(path.Key)
		}
	}
	prefixKeys(paths, "/"+service)
}

func prefixKeys(mapping *yaml.Node, prefix string) {
	for _, entry := range mapping.Children() {
		entry.Key = prefix + entry.Key
	}
}

// prefixOperationIDs renames the operations, and the links to them.
func (d *Document) prefixOperationIDs(prefix string) {
	ids := d.operationIDs()
	for _, l := range d.objects[link] {
		target := l.Get("operationId")
		if slices.ContainsFunc(ids, func(id *yaml.Node) bool { return id.Text() == target.Text() }) {
			target.SetText(prefix + target.Text())
		}
	}
	for _, id := range ids {
		id.SetText(prefix + id.Text())
	}
}

// isMerged reports whether Merger.Add includes the value at a path of keys, such as ["components",
// "schemas", "Room"].
func isMerged(keys []string) bool {
	switch keys[0] {
	case "paths":
		return len(keys) >= 2 && keys[1] != pagePath && !isExtension(keys[1])
	case "webhooks":
		return len(keys) >= 2
	case "components":
		return len(keys) >= 3 && kind(keys[1]).isComponent()
	}
	return false
}

// prefixReferences changes each reference so that it points to where its target will be in the
// merged spec. If a target is in a part of the document that is not merged, such as an extension,
// the target is first added to the components.
func (d *Document) prefixReferences(service string) {
	prefix := service + "_"
	moved := map[string][]string{} // the keys of each added component, by its old JSON pointer
	for _, ref := range d.references {
		fragment, isLocal := strings.CutPrefix(ref.uri.Text(), "#")
		if !isLocal {
			continue
		}
		if !strings.HasPrefix(fragment, "/") { // an anchor
			ref.uri.SetText("#" + prefix + fragment)
			continue
		}
		keys := splitPointer(fragment)
		if !isMerged(keys) && ref.kind.isComponent() {
			if moved[fragment] == nil {
				moved[fragment] = d.addComponent(ref, strings.Join(keys, "."))
			}
			keys = slices.Clone(moved[fragment])
		}
		switch {
		case keys[0] == "paths" && len(keys) >= 2:
			keys[1] = "/" + service + keys[1]
		case keys[0] == "webhooks" && len(keys) >= 2:
			keys[1] = prefix + keys[1]
		case keys[0] == "components" && len(keys) >= 3:
			keys[2] = prefix + keys[2]
		}
		ref.uri.SetText(joinPointer(keys...))
	}
}

// addComponent adds the target of a reference to the components, and returns the path of keys that
// leads to the new component. The component shares its content with the original, so later changes
// apply to both.
func (d *Document) addComponent(ref reference, name string) []string {
	section := ensureMapping(d.Root, "components", string(ref.kind))
	name = invalidInName.ReplaceAllString(name, "_")
	for section.Get(name) != nil {
		name += "_"
	}
	section.Set(name, ref.target)
	return []string{"components", string(ref.kind), name}
}
