package main

import (
	"bytes"
	"unicode/utf8"
)

// An entry is a parsed log line, from which the expected results are computed. The parser shares no
// code with the logs service, and handles only the JSON that the line sources generate.
type entry struct {
	line   []byte // without its newline
	values []value
	words  [][]byte // the words of all values, with a nil after each value
}

type value struct{ key, text []byte } // text is the raw JSON value, without quotes

// parse replaces the entry's content with the given line, whose bytes must not be modified while
// the entry is in use. Nested objects are flattened.
func (e *entry) parse(line []byte) {
	e.line, e.values, e.words = line, e.values[:0], e.words[:0]
	var key []byte
	for pos := 0; pos < len(line); {
		end := pos + 1
		switch line[pos] {
		case '{', '}', '[', ']', ',', ':':
			pos++
			continue
		case '"':
			for ; line[end] != '"'; end++ {
				if line[end] == '\\' {
					end++
				}
			}
			pos++ // skip the opening quote
			end++ // include the closing quote
			// A string that is followed by a colon is a key.
			if line[end] == ':' {
				key = line[pos : end-1]
				pos = end
				continue
			}
			e.addValue(key, line[pos:end-1])
		default:
			end = pos + bytes.IndexAny(line[pos:], ",]}")
			e.addValue(key, line[pos:end])
		}
		pos = end
	}
}

// addValue records a field's value and splits it into words.
func (e *entry) addValue(key, text []byte) {
	e.values = append(e.values, value{key, text})
	wordStart := 0
	for i, c := range text {
		if !isWordByte(c) {
			if i > wordStart {
				e.words = append(e.words, text[wordStart:i])
			}
			wordStart = i + 1
		}
	}
	if wordStart < len(text) {
		e.words = append(e.words, text[wordStart:])
	}
	e.words = append(e.words, nil)
}

// isWordByte reports whether c is part of a word. All non-ASCII characters in the lines are
// letters.
func isWordByte(c byte) bool {
	return c >= utf8.RuneSelf || c == '_' || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' ||
		'A' <= c && c <= 'Z'
}

// get returns the first value with the given key, at any nesting level, or nil.
func (e *entry) get(key string) []byte {
	for _, v := range e.values {
		if string(v.key) == key {
			return v.text
		}
	}
	return nil
}

// containsPhrase reports whether one of the entry's values contains the given words consecutively,
// ignoring case.
func (e *entry) containsPhrase(phrase ...string) bool {
	for first := 0; first+len(phrase) <= len(e.words); first++ {
		matched := 0
		for matched < len(phrase) && len(e.words[first+matched]) == len(phrase[matched]) &&
			bytes.EqualFold(e.words[first+matched], []byte(phrase[matched])) {
			matched++
		}
		if matched == len(phrase) {
			return true
		}
	}
	return false
}
