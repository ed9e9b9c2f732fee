package openapi

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"dongne/full/internal/yaml"
)

// This file removes the components that every service repeats, so that a generated client has one
// error type and one way to send a token.

// shareProblem replaces a service's Problem schema with the gateway's. It keeps the service's
// schema if that schema describes another error format, or if a reference points to a part of it.
// Call addPrefixes first, and pass the schema's prefixed name.
func (m *Merger) shareProblem(d *Document, name string) {
	schemas := d.Root.Get("components", "schemas")
	own := schemas.Get(name)
	if !isReplaceable(own, m.root.Get("components", "schemas", "Problem")) || d.refersInside(own) {
		return
	}
	for _, ref := range d.references {
		if ref.target == own {
			ref.uri.SetText("#/components/schemas/Problem")
		}
	}
	schemas.Delete(name)
}

// isReplaceable reports whether gatewaySchema can be used in place of serviceSchema. That is the
// case if serviceSchema requires every field that gatewaySchema requires, and if every field of
// serviceSchema is also in gatewaySchema, with the same type.
func isReplaceable(serviceSchema, gatewaySchema *yaml.Node) bool {
	required := serviceSchema.Get("required")
	if required == nil || gatewaySchema == nil {
		return false
	}
	for _, name := range gatewaySchema.Get("required").Children() {
		// The JSON of a name includes its quotes, so it cannot match a part of a longer name.
		if !bytes.Contains(required.JSON(), name.JSON()) {
			return false
		}
	}
	for _, field := range serviceSchema.Get("properties").Children() {
		want := gatewaySchema.Get("properties", field.Key, "type")
		if want == nil || cmp.Or(field.Get("type"), want).Text() != want.Text() {
			return false
		}
	}
	return true
}

// refersInside reports whether any reference of the document points to a descendant of n.
func (d *Document) refersInside(n *yaml.Node) bool {
	for _, ref := range d.references {
		if slices.Contains(n.Children(), ref.target) {
			return true
		}
	}
	return slices.ContainsFunc(n.Children(), d.refersInside)
}

// shareSecuritySchemes removes a service's security scheme if the merged spec already has one for
// the same kind of credentials. It then updates the security requirements of the operations to use
// the names that the schemes will have in the merged spec. Call it before addPrefixes.
func (m *Merger) shareSecuritySchemes(d *Document, prefix string) {
	schemes := d.Root.Get("components", "securitySchemes")
	names := map[string]string{}
	for _, own := range schemes.Children() {
		names[own.Key] = prefix + own.Key
		kind := credentialKind(own)
		for _, shared := range m.root.Get("components", "securitySchemes").Children() {
			if kind != "" && kind == credentialKind(shared) && !d.refersInside(schemes) {
				names[own.Key] = shared.Key
				schemes.Delete(own.Key)
			}
		}
	}
	for _, op := range d.objects[operation] {
		if security := op.Get("security"); security != nil {
			op.Set("security", renameSchemes(security, names))
		}
	}
}

// credentialKind returns a string that identifies how a client sends the credentials of a security
// scheme to the gateway. Schemes with the same string are interchangeable. The result is "" for
// scheme types other than http and apiKey, and such schemes are never shared.
func credentialKind(scheme *yaml.Node) string {
	if scheme.Get("type").Text() != "apiKey" {
		return strings.ToLower(scheme.Get("scheme").Text())
	}
	place := strings.ToLower(scheme.Get("in").Text() + " " + scheme.Get("name").Text())
	if place == "header x-user" || place == "header x-auth-request-user" {
		// The gateway removes these headers from a client's request, and identifies the caller by a
		// bearer token instead.
		return "bearer"
	}
	return place
}

// renameSchemes returns a copy of a list of security requirements, in which the schemes are
// renamed. The map has the new name for each old name. Requirements that become duplicates are
// omitted.
func renameSchemes(security *yaml.Node, names map[string]string) *yaml.Node {
	result := yaml.NewSequence()
	seen := map[string]bool{}
	for _, alternative := range security.Children() {
		renamed := yaml.NewMapping()
		for _, scheme := range alternative.Children() {
			renamed.Set(names[scheme.Key], scheme)
		}
		if key := string(renamed.JSON()); !seen[key] {
			seen[key] = true
			result.Append(renamed)
		}
	}
	return result
}
