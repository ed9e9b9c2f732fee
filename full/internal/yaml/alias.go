package yaml

const (
	// maxAliasBytes limits the total size of the copies that the aliases of a document expand to.
	// Without a limit, a few lines of aliases to aliases could fill the memory.
	maxAliasBytes = 16 << 20
	// nodeBytes is the assumed size of a node without its key and text. Each copied node counts
	// toward maxAliasBytes with this size plus the lengths of its key and text.
	nodeBytes = 128
)

// A resolver expands aliases and merge keys ("<<"), in document order.
type resolver struct {
	anchors     map[string]*Node
	copiedBytes int
}

// resolveAliases expands the aliases and merge keys under root, and reports duplicate keys.
func resolveAliases(root *Node) {
	r := resolver{anchors: map[string]*Node{}}
	r.resolve(root, 0)
}

func (r *resolver) resolve(n *Node, depth int) {
	if n.isAlias {
		r.expand(n, depth)
		return
	}
	delete(r.anchors, n.anchor) // an alias inside n must not refer to n's own anchor name
	for _, child := range n.children {
		r.resolve(child, depth+1)
	}
	if n.Kind == Mapping {
		mergeEntries(n)
	}
	if n.anchor != "" {
		r.anchors[n.anchor] = n
	}
}

func (r *resolver) expand(alias *Node, depth int) {
	target := r.anchors[alias.text]
	switch {
	case target == nil:
		alias.fail(alias.Line, "the alias %q has no anchor before it; quote it if it is text",
			"*"+alias.text)
	case !r.reserve(target, depth):
		alias.fail(alias.Line, "aliases expand to more than %d MiB or %d levels; use $ref instead",
			maxAliasBytes>>20, maxDepth)
	default:
		clone := target.Clone()
		clone.Key, clone.Line, clone.isMerge = alias.Key, alias.Line, alias.isMerge
		*alias = *clone
	}
}

// reserve counts a copy of n toward the limits, and reports whether it stays within them.
func (r *resolver) reserve(n *Node, depth int) bool {
	r.copiedBytes += nodeBytes + len(n.Key) + len(n.text)
	if r.copiedBytes > maxAliasBytes || depth > maxDepth {
		return false
	}
	for _, child := range n.children {
		if !r.reserve(child, depth+1) {
			return false
		}
	}
	return true
}

// mergeEntries reports and removes the duplicate keys of a mapping. It also replaces a merge key
// ("<<") with the entries of the mappings that the merge key refers to. If a key occurs more than
// once after merging, the mapping's own entry wins. Among merged entries, the first one wins. See
// https://yaml.org/type/merge.html.
func mergeEntries(n *Node) {
	seen := map[string]bool{}
	var own []*Node
	for _, entry := range n.children {
		if seen[entry.Key] {
			n.fail(entry.Line, "duplicate key %q", entry.Key)
			continue
		}
		seen[entry.Key] = true
		own = append(own, entry)
	}
	n.children = n.children[:0]
	for _, entry := range own {
		if !entry.isMerge || entry.firstFailure().Err != nil {
			n.Append(entry)
			continue
		}
		sources := []*Node{entry}
		if entry.Kind == Sequence {
			sources = entry.children
		}
		for _, source := range sources {
			if source.Kind != Mapping {
				n.fail(entry.Line, `the value of "<<" must be a mapping or a list of mappings`)
				continue
			}
			for _, merged := range source.children {
				if !seen[merged.Key] {
					seen[merged.Key] = true
					n.Append(merged)
				}
			}
		}
	}
}
