package openapi

import (
	"net/url"
	"strconv"
	"strings"

	"dongne/full/internal/yaml"
)

// maxReferenceChain limits the length of a chain in which each $ref points to another $ref. A
// longer chain is reported as a cycle.
const maxReferenceChain = 100

// A reference is a $ref, a link's operationRef, or a value in a discriminator's mapping.
type reference struct {
	uri    *yaml.Node
	kind   kind       // the kind of the target
	target *yaml.Node // nil if the target is not in the document
}

// isRemote reports whether a reference is an absolute URL. Merging does not need to change such a
// reference, because clients can follow it from any document.
func isRemote(uri *yaml.Node) bool {
	return strings.HasPrefix(uri.Text(), "https://") || strings.HasPrefix(uri.Text(), "http://")
}

// Resolve returns the target of uri, which is the value of a $ref. It fails if the target is not
// in the document.
func (d *Document) Resolve(uri *yaml.Node) (*yaml.Node, error) {
	fragment, isLocal := strings.CutPrefix(uri.Text(), "#")
	switch {
	case uri.Text() == "":
		return nil, errorAt(uri, `%s is empty; put it in quotes, because "#" starts a comment`, uri.Key)
	case !isLocal:
		return nil, errorAt(uri, "%q is in another file; move it into this file", uri.Text())
	}
	target := d.anchors[fragment]
	if strings.HasPrefix(fragment, "/") {
		target = d.Root
		for _, token := range splitPointer(fragment) {
			target = child(target, token)
		}
	}
	if target == nil {
		return nil, errorAt(uri, "%q does not exist", uri.Text())
	}
	return target, nil
}

// Deref follows $ref until it reaches an object without one.
func (d *Document) Deref(object *yaml.Node) (*yaml.Node, error) {
	for range maxReferenceChain {
		uri := object.Get("$ref")
		if uri == nil {
			return object, nil
		}
		var err error
		object, err = d.Resolve(uri)
		if err != nil {
			return nil, err
		}
	}
	return nil, errorAt(object, "the references here form a cycle")
}

// splitPointer returns the keys of a JSON pointer that is written as a URI fragment. See RFC 6901,
// sections 4 and 6.
func splitPointer(fragment string) []string {
	if decoded, err := url.PathUnescape(fragment); err == nil {
		fragment = decoded
	}
	tokens := strings.Split(fragment, "/")[1:]
	for i, token := range tokens {
		tokens[i] = strings.ReplaceAll(strings.ReplaceAll(token, "~1", "/"), "~0", "~")
	}
	return tokens
}

// joinPointer returns a reference, such as "#/components/schemas/Room", for a path of keys.
func joinPointer(keys ...string) string {
	uri := "#"
	for _, key := range keys {
		uri += "/" + url.PathEscape(strings.ReplaceAll(strings.ReplaceAll(key, "~", "~0"), "/", "~1"))
	}
	return uri
}

// child returns the child of n that one token of a JSON pointer selects, or nil. The token is a key
// in a mapping or an index in a sequence.
func child(n *yaml.Node, token string) *yaml.Node {
	i, err := strconv.Atoi(token)
	if err == nil && i >= 0 && i < len(n.Children()) && n.Kind == yaml.Sequence {
		return n.Children()[i]
	}
	return n.Get(token)
}
