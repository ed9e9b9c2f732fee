package openapi

import (
	"slices"

	"dongne/full/internal/yaml"
)

// A Merger adds the specs of services to the spec of a gateway. It modifies the documents that it
// is given. Parse must have returned each of them without an error.
type Merger struct {
	root            *yaml.Node
	operationIDs    map[string]bool
	tags, tagGroups *yaml.Node
}

// NewMerger returns a Merger that contains only the gateway's own spec. Each tag of that spec gets
// the gateway's name as a prefix, in the form "NAME: tag".
func NewMerger(name string, own *Document) *Merger {
	m := &Merger{
		root:         own.Root,
		operationIDs: map[string]bool{},
		tags:         yaml.NewSequence(),
		tagGroups:    yaml.NewSequence(),
	}
	m.register(name, own, own.renameTags(name, ""))
	return m
}

// Add merges the spec of the service with the given name, written NAME here. It adds the service's
// paths, webhooks, components and tags, with these changes:
//
//   - Paths get the prefix "/NAME".
//   - Operation IDs, webhooks and components get the prefix "NAME_".
//   - Tags get the prefix "NAME: ".
//   - The Problem schema and the security schemes are replaced with equivalent ones, if the merged
//     spec already has them.
//
// If a prefixed name is already in use, Add returns an error and adds nothing.
func (m *Merger) Add(name string, d *Document) error {
	d.inheritSecurity()
	tags := d.renameTags(name, pagePath)
	m.shareSecuritySchemes(d, name+"_")
	d.addPrefixes(name)
	m.shareProblem(d, name+"_Problem")
	sections := [][]string{{"paths"}, {"webhooks"}}
	for _, k := range componentKinds {
		sections = append(sections, []string{"components", string(k)})
	}
	const nameTakenFormat = "%q is already used by another service; rename it"
	for _, id := range d.operationIDs() {
		if m.operationIDs[id.Text()] {
			return errorAt(id, nameTakenFormat, id.Text())
		}
	}
	for _, keys := range sections {
		for _, entry := range d.Root.Get(keys...).Children() {
			if m.root.Get(keys...).Get(entry.Key) != nil {
				return errorAt(entry, nameTakenFormat, entry.Key)
			}
		}
	}
	m.register(name, d, tags)
	for _, keys := range sections {
		if entries := d.Root.Get(keys...).Children(); len(entries) > 0 {
			ensureMapping(m.root, keys...).Append(entries...)
		}
	}
	return nil
}

// register records the operation IDs and the tags of a document.
func (m *Merger) register(name string, d *Document, tags []*yaml.Node) {
	for _, id := range d.operationIDs() {
		m.operationIDs[id.Text()] = true
	}
	if len(tags) == 0 {
		return
	}
	names := yaml.NewSequence()
	for _, t := range tags {
		names.Append(t.Get("name"))
	}
	m.tags.Append(tags...)
	m.tagGroups.Append(yaml.NewMapping(yaml.Entry("name", yaml.NewString(name)), yaml.Entry("tags", names)))
}

// YAML returns the merged spec.
func (m *Merger) YAML() []byte {
	m.root.Set("openapi", yaml.NewString("3.1.0"))
	m.root.SetAfter("info", "tags", m.tags)
	m.root.SetAfter("tags", "x-tagGroups", m.tagGroups) // an extension that Redoc uses to group tags
	return m.root.YAML()
}

// renameTags gives each tag the prefix "SERVICE: ", where SERVICE is the service's name. An
// operation without tags gets the service's name as its tag. renameTags returns the declarations of
// the tags that are in use, in the document's order. To find those tags, it ignores the operations
// of ignoredPath.
func (d *Document) renameTags(service, ignoredPath string) []*yaml.Node {
	prefix := service + ": "
	for _, op := range d.objects[operation] {
		for _, name := range op.Get("tags").Children() {
			name.SetText(prefix + name.Text())
		}
	}
	var used []string
	for _, op := range slices.Concat(d.operationsIn("paths"), d.operationsIn("webhooks")) {
		if len(op.Node.Get("tags").Children()) == 0 {
			op.Node.SetAfter("operationId", "tags", yaml.NewSequence(yaml.NewString(service)))
		}
		for _, name := range op.Node.Get("tags").Children() {
			if op.Path != ignoredPath && !slices.Contains(used, name.Text()) {
				used = append(used, name.Text())
			}
		}
	}
	var tags []*yaml.Node
	for _, declaration := range d.objects[tag] {
		name := declaration.Get("name")
		name.SetText(prefix + name.Text())
		if i := slices.Index(used, name.Text()); i >= 0 {
			tags = append(tags, declaration)
			used = slices.Delete(used, i, i+1)
		}
	}
	for _, name := range used {
		declaration := yaml.NewMapping(yaml.Entry("name", yaml.NewString(name)))
		if summary := d.Root.Get("info", "summary").Text(); summary != "" && name == service {
			declaration.Set("description", yaml.NewString(summary))
		}
		tags = append(tags, declaration)
	}
	return tags
}

// inheritSecurity copies the document's top-level security requirements to each operation that has
// none of its own.
func (d *Document) inheritSecurity() {
	security := d.Root.Get("security")
	if security == nil || security.Kind != yaml.Sequence {
		return
	}
	for _, op := range d.Operations() {
		if op.Node.Get("security") == nil {
			op.Node.SetAfter("operationId", "security", security)
		}
	}
}

// RequireToken makes the security scheme "token" the only way to call any operation. If the
// document does not define that scheme, RequireToken defines it as a bearer token.
func (d *Document) RequireToken() {
	schemes := ensureMapping(d.Root, "components", "securitySchemes")
	if schemes.Get("token") == nil {
		schemes.Set("token", yaml.NewMapping(
			yaml.Entry("type", yaml.NewString("http")),
			yaml.Entry("scheme", yaml.NewString("bearer")),
		))
	}
	d.Root.Set("security", yaml.NewSequence(yaml.NewMapping(yaml.Entry("token", yaml.NewSequence()))))
	for _, op := range d.Operations() {
		op.Node.Delete("security")
	}
}
