package openapi

import (
	"slices"
	"strings"

	"dongne/full/internal/yaml"
)

// upgradeSchemas converts the schema keywords of OpenAPI 3.0 to their form in 3.1. It converts
// "nullable", and boolean values of exclusiveMinimum and exclusiveMaximum, even if the spec
// declares version 3.1. Authors use these 3.0 forms in such specs too, and 3.1 gives them no other
// meaning.
func (d *Document) upgradeSchemas(isVersion30 bool) {
	for _, s := range d.objects[schema] {
		if isVersion30 && s.Get("$ref") != nil {
			dropIgnoredSiblings(s)
		}
		upgradeBound(s, "exclusiveMinimum", "minimum")
		upgradeBound(s, "exclusiveMaximum", "maximum")
		if s.Get("nullable").Literal() == "true" {
			allowNull(s)
		}
		s.Delete("nullable")
	}
}

// dropIgnoredSiblings removes the constraints next to a $ref. OpenAPI 3.0 ignores these
// constraints, but 3.1 would apply them.
func dropIgnoredSiblings(s *yaml.Node) {
	kept := []string{"$ref", "title", "description", "example", "deprecated", "nullable"}
	for _, keyword := range s.Children() {
		if !slices.Contains(kept, keyword.Key) && !isExtension(keyword.Key) {
			s.Delete(keyword.Key)
		}
	}
}

// upgradeBound turns {minimum: 0, exclusiveMinimum: true} into {exclusiveMinimum: 0}.
func upgradeBound(s *yaml.Node, exclusive, inclusive string) {
	flag, bound := s.Get(exclusive).Literal(), s.Get(inclusive)
	switch {
	case flag == "true" && bound != nil:
		s.Set(exclusive, bound)
		s.Delete(inclusive)
	case flag == "true", flag == "false":
		s.Delete(exclusive)
	}
}

// allowNull changes a schema so that it also accepts null. In OpenAPI 3.0.3, "nullable" affects
// only the keyword "type". Authors expect it to work with "enum" and "allOf" too, as it does in the
// library kin-openapi, so allowNull handles those as well.
func allowNull(s *yaml.Node) {
	if types := s.Get("type"); types != nil && types.Kind == yaml.Scalar {
		s.Set("type", yaml.NewSequence(yaml.NewString(types.Text())))
	}
	appendMissing(s.Get("type"), yaml.NewString("null"))
	appendMissing(s.Get("enum"), yaml.NewNull())
	// These keywords could still reject null. Move them into one alternative of a new anyOf, whose
	// other alternative is null.
	alternative := yaml.NewMapping()
	for _, keyword := range []string{"$ref", "allOf", "anyOf", "oneOf", "not", "const"} {
		if value := s.Get(keyword); value != nil {
			alternative.Append(value)
		}
	}
	if len(alternative.Children()) == 0 {
		return
	}
	if value := s.Get("discriminator"); value != nil { // it must stay next to oneOf or anyOf
		alternative.Append(value)
	}
	for _, keyword := range alternative.Children() {
		s.Delete(keyword.Key)
	}
	null := yaml.NewMapping(yaml.Entry("type", yaml.NewString("null")))
	s.Set("anyOf", yaml.NewSequence(alternative, null))
}

// appendMissing appends an item to a list, unless the list already has it. It does nothing if the
// list is nil or is not a sequence.
func appendMissing(list, item *yaml.Node) {
	isEqual := func(n *yaml.Node) bool { return string(n.JSON()) == string(item.JSON()) }
	if list != nil && list.Kind == yaml.Sequence && !slices.ContainsFunc(list.Children(), isEqual) {
		list.Append(item)
	}
}

const schemasPointer = "#/components/schemas/"

// completeDiscriminators gives every discriminator an explicit mapping from values to references.
// Without a mapping, each value selects the schema that has the same name. That rule would stop
// working when merging renames the schemas.
func (d *Document) completeDiscriminators() {
	for _, s := range d.objects[schema] {
		if s.Get("discriminator") == nil {
			continue
		}
		mapped := map[string]bool{}
		for _, uri := range s.Get("discriminator", "mapping").Children() {
			if d.Root.Get("components", "schemas", uri.Text()) != nil {
				uri.SetText(schemasPointer + uri.Text())
			}
			mapped[uri.Text()] = true
		}
		for _, name := range d.variantNames(s) {
			if !mapped[schemasPointer+name] && s.Get("discriminator", "mapping", name) == nil {
				mapping := ensureMapping(s, "discriminator", "mapping")
				mapping.Set(name, yaml.NewString(schemasPointer+name))
			}
		}
	}
}

// variantNames returns the names of the schemas that the discriminator of s chooses from. If s has
// oneOf or anyOf, these are the listed alternatives. Otherwise they are s itself and the schemas
// that extend s with allOf, directly or indirectly.
func (d *Document) variantNames(s *yaml.Node) (names []string) {
	alternatives := slices.Concat(s.Get("oneOf").Children(), s.Get("anyOf").Children())
	for _, alternative := range alternatives {
		name, ok := strings.CutPrefix(alternative.Get("$ref").Text(), schemasPointer)
		if ok && d.Root.Get("components", "schemas", name) != nil {
			names = append(names, name)
		}
	}
	if len(alternatives) > 0 || d.Root.Get("components", "schemas", s.Key) != s {
		return names
	}
	names = []string{s.Key}
	for i := 0; i < len(names); i++ {
		isParent := func(part *yaml.Node) bool { return part.Get("$ref").Text() == schemasPointer+names[i] }
		for _, other := range d.Root.Get("components", "schemas").Children() {
			extends := slices.ContainsFunc(other.Get("allOf").Children(), isParent)
			if extends && !slices.Contains(names, other.Key) {
				names = append(names, other.Key)
			}
		}
	}
	return names
}
