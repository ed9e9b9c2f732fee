package index

import (
	"strings"

	"dongne/full/internal/unicode15"
	"dongne/full/search/segment"
)

// reindex returns a part with the same versions and tombstones as p, and with the words that package
// text finds today. Up to release 0.6.0, the words depended on the Go version if a listing had a
// character that is newer than Unicode 15. Without such a listing, the result is p itself.
func (x *Index) reindex(p *part) (*part, error) {
	versions, err := p.Versions()
	if err != nil {
		return nil, err
	}
	affected := false
	for _, v := range versions {
		affected = affected ||
			strings.ContainsFunc(v.Document.Title, unicode15.IsNewWordRune) ||
			strings.ContainsFunc(v.Document.Body, unicode15.IsNewWordRune)
	}
	if !affected {
		return p, nil
	}
	rebuilt := newPart(segment.Build(versions)) // both number the versions newest first
	for n, deletedAt := range p.tombstones.All {
		rebuilt.tombstones.MarkDeleted(n, deletedAt)
	}
	rebuilt.Prepare()
	x.logger.Info("rebuilt a segment that has letters newer than Unicode 15", "dir", x.dir)
	return rebuilt, nil
}
