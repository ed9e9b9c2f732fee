package openapi

import (
	"slices"

	"dongne/full/internal/yaml"
)

// A kind is a type of object in the OpenAPI specification.
type kind string

// These kinds can be components. The value is the name of their section under "components".
const (
	callback       kind = "callbacks"
	example        kind = "examples"
	header         kind = "headers"
	link           kind = "links"
	parameter      kind = "parameters"
	pathItem       kind = "pathItems"
	requestBody    kind = "requestBodies"
	response       kind = "responses"
	schema         kind = "schemas"
	securityScheme kind = "securitySchemes"
)

var componentKinds = []kind{
	callback, example, header, link, parameter, pathItem, requestBody, response, schema, securityScheme,
}

// These kinds cannot be components. The value is a description for error messages.
const (
	components    kind = "components"
	discriminator kind = "discriminator"
	document      kind = "document"
	encoding      kind = "encoding"
	mediaType     kind = "media type"
	operation     kind = "operation"
	paths         kind = "paths"
	requirement   kind = "security requirement"
	statuses      kind = "responses by status"
	tag           kind = "tag"
)

// A field describes a field of an OpenAPI object whose value is one or more objects of one kind.
type field struct {
	kind  kind
	shape yaml.Kind // Sequence or Mapping for several objects; Scalar for one
}

func one(k kind) field    { return field{k, yaml.Scalar} }
func listOf(k kind) field { return field{k, yaml.Sequence} }
func mapOf(k kind) field  { return field{k, yaml.Mapping} }

// anyKey is a wildcard in the fields table. It matches every key except "$ref" and extensions,
// whose keys start with "x-".
const anyKey = "*"

// fields lists, for each kind of object, the fields that contain other objects (OpenAPI 3.1.1,
// section 4.8, and JSON Schema 2020-12). The values of all other fields are plain data, so a "$ref"
// in an example or an extension is not treated as a reference.
var fields = map[kind]map[string]field{
	document: {
		"paths": one(paths), "webhooks": mapOf(pathItem), "components": one(components),
		"security": listOf(requirement), "tags": listOf(tag),
	},
	components: {
		"callbacks": mapOf(callback), "examples": mapOf(example), "headers": mapOf(header),
		"links": mapOf(link), "parameters": mapOf(parameter), "pathItems": mapOf(pathItem),
		"requestBodies": mapOf(requestBody), "responses": mapOf(response), "schemas": mapOf(schema),
		"securitySchemes": mapOf(securityScheme),
	},
	paths:    {anyKey: one(pathItem)},
	callback: {anyKey: one(pathItem)},
	pathItem: {
		"get": one(operation), "put": one(operation), "post": one(operation), "delete": one(operation),
		"options": one(operation), "head": one(operation), "patch": one(operation),
		"trace": one(operation), "parameters": listOf(parameter),
	},
	operation: {
		"parameters": listOf(parameter), "requestBody": one(requestBody), "responses": one(statuses),
		"callbacks": mapOf(callback), "security": listOf(requirement),
	},
	statuses:    {anyKey: one(response)},
	response:    {"headers": mapOf(header), "content": mapOf(mediaType), "links": mapOf(link)},
	requestBody: {"content": mapOf(mediaType)},
	parameter:   {"schema": one(schema), "content": mapOf(mediaType), "examples": mapOf(example)},
	header:      {"schema": one(schema), "content": mapOf(mediaType), "examples": mapOf(example)},
	mediaType:   {"schema": one(schema), "encoding": mapOf(encoding), "examples": mapOf(example)},
	encoding:    {"headers": mapOf(header)},
	schema: {
		"allOf": listOf(schema), "anyOf": listOf(schema), "oneOf": listOf(schema), "not": one(schema),
		"if": one(schema), "then": one(schema), "else": one(schema),
		"properties": mapOf(schema), "patternProperties": mapOf(schema), "propertyNames": one(schema),
		"additionalProperties": one(schema), "unevaluatedProperties": one(schema),
		"dependentSchemas": mapOf(schema), "items": one(schema), "prefixItems": listOf(schema),
		"contains": one(schema), "unevaluatedItems": one(schema), "contentSchema": one(schema),
		"$defs": mapOf(schema), "definitions": mapOf(schema), "discriminator": one(discriminator),
	},
}

// index records all objects and references of the document. It also indexes the target of each
// reference, because a target can be anywhere, even under an extension. It fails if a value has the
// wrong shape, such as a list in place of a mapping.
func (d *Document) index() error {
	d.objects, d.references, d.anchors = map[kind][]*yaml.Node{}, nil, map[string]*yaml.Node{}
	visited := map[*yaml.Node]bool{}
	if err := d.visit(d.Root, document, visited); err != nil {
		return err
	}
	for i := 0; i < len(d.references); i++ { // visit can append more references
		target, err := d.Resolve(d.references[i].uri)
		if err != nil {
			continue // checkReferences reports the error
		}
		d.references[i].target = target
		if err := d.visit(target, d.references[i].kind, visited); err != nil {
			return err
		}
	}
	return nil
}

// visit records n as an object of kind k, and then visits the objects that n contains.
func (d *Document) visit(n *yaml.Node, k kind, visited map[*yaml.Node]bool) error {
	isBooleanSchema := k == schema && (n.Literal() == "true" || n.Literal() == "false")
	isEmptySection := n.Literal() == "null" && (k == paths || k == components)
	if visited[n] || isBooleanSchema || isEmptySection {
		return nil
	}
	if n.Kind != yaml.Mapping {
		return errorAt(n, "expected a mapping, found %.80s; write {} for an empty one", n.JSON())
	}
	visited[n] = true
	d.addObject(n, k)
	for _, child := range n.Children() {
		f, ok := fields[k][child.Key]
		if !ok && !isExtension(child.Key) && child.Key != "$ref" {
			f, ok = fields[k][anyKey]
		}
		if !ok {
			continue
		}
		objects, err := f.objects(child)
		if err != nil {
			return err
		}
		for _, object := range objects {
			if err := d.visit(object, f.kind, visited); err != nil {
				return err
			}
		}
	}
	return nil
}

// objects returns the objects in the value of the field.
func (f field) objects(value *yaml.Node) ([]*yaml.Node, error) {
	switch {
	case f.shape == yaml.Scalar:
		return []*yaml.Node{value}, nil
	case value.Kind == f.shape, value.Literal() == "null":
		return value.Children(), nil
	case f.shape == yaml.Sequence:
		return nil, errorAt(value, "%q must be a list", value.Key)
	}
	return nil, errorAt(value, "%q must be a mapping", value.Key)
}

// addObject records an object, together with its references and its $anchor.
func (d *Document) addObject(n *yaml.Node, k kind) {
	d.objects[k] = append(d.objects[k], n)
	if uri := n.Get("$ref"); uri != nil {
		d.references = append(d.references, reference{uri: uri, kind: k})
	}
	if uri := n.Get("operationRef"); uri != nil && k == link {
		d.references = append(d.references, reference{uri: uri, kind: operation})
	}
	if anchor := n.Get("$anchor"); anchor != nil && k == schema {
		d.anchors[anchor.Text()] = n
	}
	if k == discriminator {
		for _, uri := range n.Get("mapping").Children() {
			d.references = append(d.references, reference{uri: uri, kind: schema})
		}
	}
}

func (k kind) isComponent() bool { return slices.Contains(componentKinds, k) }
