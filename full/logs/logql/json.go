package logql

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

const (
	jsonError    = "JSONParserErr"
	maxJSONDepth = 100
)

var errJSONTooDeep = fmt.Errorf("the line has more than %d levels of JSON objects", maxJSONDepth)

// jsonParser is the json stage without expressions. It joins the keys of nested objects with
// underscores, and skips arrays and nulls.
type jsonParser struct{}

func (jsonParser) run(p *Pipeline) bool {
	p.parsed = true
	p.name = p.name[:0]
	if err := p.extractObject(p.text, 1); err != nil {
		p.setParserError(jsonError, err)
	}
	return true
}

// extractObject extracts the members of an object as labels. p.name holds the prefix for the
// labels' names.
func (p *Pipeline) extractObject(object []byte, depth int) error {
	if depth > maxJSONDepth {
		return errJSONTooDeep
	}
	prefixSize := len(p.name)
	s := scanJSON(object, '{')
	for !p.hasAllWanted() {
		if !s.next() {
			return s.err
		}
		if prefixSize == 0 && !p.mayWant(s.key) {
			continue
		}
		key, ok := p.unescape(s.key)
		if !ok {
			return errInvalidJSON
		}
		p.name = appendLabelName(p.name[:prefixSize], key)
		switch first := s.value[0]; {
		case first == '{' && p.wantsPrefix(p.name):
			if err := p.extractObject(s.value, depth+1); err != nil {
				return err
			}
		case first == '{' || first == '[' || first == 'n': // Skip other objects, arrays and null.
		case len(p.name) == 0 || !p.wants(p.name): // Skip a label that is not needed.
		case len(p.scratch) > maxScratchBytes: // Long prefixes can make the names much larger than the line.
			return errTooMuchOutput
		default:
			p.addExtracted(copyToScratch(p, p.name), p.decodeJSON(s.value))
		}
	}
	return nil
}

// wantsPrefix reports whether the query needs a label whose name starts with prefix.
func (p *Pipeline) wantsPrefix(prefix []byte) bool {
	for _, name := range p.wanted {
		if len(name) >= len(prefix) && name[:len(prefix)] == string(prefix) {
			return true
		}
	}
	return p.wantsAll
}

// decodeJSON converts a JSON value to a label value. The result is the content of a string, nil for
// null or an invalid string, and the source text for anything else.
func (p *Pipeline) decodeJSON(value []byte) []byte {
	switch value[0] {
	case 'n':
		return nil
	case '"':
		content, _ := p.unescape(value[1 : len(value)-1])
		return replaceInvalidUTF8(content)
	}
	return value
}

// jsonPathParser is the json stage with expressions. If a line has no value at an expression's
// path, the expression's label is set to the empty string.
type jsonPathParser []jsonExtraction

type jsonExtraction struct {
	label []byte
	path  []jsonStep
}

// jsonStep is one step of a path. If index is -1, the step selects the object member with the given
// key. Otherwise, it selects the array element at index.
type jsonStep struct {
	key   string
	index int
}

// jsonStepSyntax matches .key, ["key"] and [0]. Loki requires the brackets for a key such as a-b.
var jsonStepSyntax = regexp.MustCompile(
	`^\s*(?:\.\s*([^\s."\[\]]+)|\[\s*(?:"([^"]*)"|(\d{1,9}))\s*\])\s*`)

// parseJSONPath parses an expression such as servers[0].headers["User-Agent"].
func parseJSONPath(expression string) ([]jsonStep, error) {
	rest := strings.TrimSpace(expression)
	if !strings.HasPrefix(rest, "[") {
		rest = "." + rest
	}
	var path []jsonStep
	for rest != "" {
		match := jsonStepSyntax.FindStringSubmatch(rest)
		if match == nil {
			return nil, fmt.Errorf(`invalid JSON path %q; use a form such as a.b[0]["c-d"]`, expression)
		}
		// The groups are 1 for .key, 2 for ["key"] and 3 for [0]. Only one of them is not empty.
		step := jsonStep{key: match[1] + match[2], index: -1}
		if match[3] != "" {
			step.index, _ = strconv.Atoi(match[3]) // at most nine digits
		}
		path = append(path, step)
		rest = rest[len(match[0]):]
	}
	return path, nil
}

func (extractions jsonPathParser) run(p *Pipeline) bool {
	if !p.wantsAll && len(p.wanted) == 0 {
		return true
	}
	if !p.chargeScan(len(extractions), len(p.text)) {
		return false
	}
	// To decide whether the line is JSON, Loki (log/parser.go) checks only the first byte.
	if first := byteAt(p.text, 0); first != '{' && first != '[' && first != '"' {
		if len(p.text) > 0 {
			p.setParserError(jsonError, errNotJSONObject)
		}
		for _, e := range extractions {
			p.hideField(e.label)
		}
		return true
	}
	for _, e := range extractions {
		if !p.wants(e.label) {
			continue
		}
		if value := p.followPath(p.text, e.path); value != nil {
			p.overwriteExtracted(e.label, p.decodeJSON(value))
		} else if s := findSlot(p, e.label); s == nil || s.removed {
			p.setSlot(s, e.label, nil)
		}
	}
	return true
}

// followPath returns the source text of the value at a path, or nil if there is none.
func (p *Pipeline) followPath(value []byte, path []jsonStep) []byte {
	for _, step := range path {
		if step.index < 0 {
			value = p.findMember(value, step.key)
		} else {
			value = findElement(value, step.index)
		}
	}
	return value
}

func (p *Pipeline) findMember(object []byte, key string) []byte {
	for s := scanJSON(object, '{'); s.next(); {
		if name, _ := p.unescape(s.key); string(name) == key {
			return s.value
		}
	}
	return nil
}

func findElement(array []byte, index int) []byte {
	for s := scanJSON(array, '['); s.next(); index-- {
		if index == 0 {
			return s.value
		}
	}
	return nil
}

// unpackParser is the unpack stage. If the line is an object with a string member "_entry", that
// string becomes the text, and the object's other strings become labels.
type unpackParser struct{}

const packedTextKey = "_entry"

func (unpackParser) run(p *Pipeline) bool {
	if len(p.text) == 0 {
		return true
	}
	err := p.unpack()
	if err != nil && !p.hasAllWanted() {
		p.setParserError(jsonError, err)
	}
	return true
}

func (p *Pipeline) unpack() error {
	var packed []byte
	s := scanJSON(p.text, '{')
	for s.next() {
		if string(s.key) == packedTextKey && s.value[0] == '"' {
			packed = s.value
		}
	}
	if s.err != nil || packed == nil {
		return s.err
	}
	text, ok := p.unescape(packed[1 : len(packed)-1])
	if !ok {
		return errInvalidJSON
	}
	for s := scanJSON(p.text, '{'); s.next(); {
		key, _ := p.unescape(s.key)
		p.name = appendLabelName(p.name[:0], key)
		if s.value[0] != '"' || string(key) == packedTextKey || len(p.name) == 0 || !p.wants(p.name) {
			continue
		}
		p.addExtracted(copyToScratch(p, p.name), p.decodeJSON(s.value))
	}
	p.text = text
	return nil
}
