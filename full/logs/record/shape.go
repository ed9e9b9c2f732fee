package record

import (
	"strings"

	"dongne/full/logs/line"
)

// maxShapeCacheBytes limits the total length of the keys and paths in a shapeCache.
const maxShapeCacheBytes = 256 << 10

// shape holds the information that depends only on an object's keys, so that objects with the same
// keys can share it.
type shape struct {
	paths           []string // the path of each scalar
	stamps          []line.TimeCell
	levelCells      []line.LevelCell // the scalars that may hold the level; see line.LevelCells
	levelFieldCount int              // how many of levelCells are level fields rather than messages

	hasSyslogFields bool

	names []string        // the LogQL name of each scalar; set by labelNames
	keys  map[string]bool // the paths and their top-level keys; set by hasName
}

// hasName reports whether a top-level key with this name would clash with the object's fields.
func (s *shape) hasName(name string) bool {
	if s.keys == nil {
		s.keys = map[string]bool{}
		for _, path := range s.paths {
			top, _, _ := strings.Cut(path, ".")
			s.keys[top], s.keys[path] = true, true
		}
	}
	return s.keys[name]
}

// labelNames returns the LogQL name of each scalar.
func (s *shape) labelNames() []string {
	if s.names == nil {
		for _, path := range s.paths {
			s.names = append(s.names, LabelName(path))
		}
	}
	return s.names
}

// shapeCache avoids parsing the same keys for every line. The zero value is ready to use.
type shapeCache struct {
	shapes map[string]*shape // keyed by the object's text without its scalars
	bytes  int
	key    []byte
}

// get returns the shape of an object, given its cells from line.Scan.
func (c *shapeCache) get(object []byte, cells []line.Cell) *shape {
	c.key = line.AppendSkeleton(c.key[:0], object, cells)
	if s, ok := c.shapes[string(c.key)]; ok {
		return s
	}

	s := &shape{paths: line.Paths(object, cells)}
	s.hasSyslogFields = line.IsSyslog(s.paths)
	s.stamps = line.TimeCells(s.paths)
	s.levelCells, s.levelFieldCount = line.LevelCells(s.paths)
	if c.shapes == nil || c.bytes > maxShapeCacheBytes {
		c.shapes, c.bytes = map[string]*shape{}, 0
	}
	c.shapes[string(c.key)] = s
	c.bytes += len(c.key)
	for _, path := range s.paths {
		c.bytes += len(path)
	}
	return s
}
