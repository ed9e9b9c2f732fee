package logql

import (
	"bytes"
	"errors"
	"unicode/utf8"
)

var (
	errLogfmtKey   = errors.New("logfmt syntax error: invalid key")
	errLogfmtValue = errors.New(`logfmt syntax error: unexpected = or " in a value`)
	errLogfmtQuote = errors.New("logfmt syntax error: invalid or unterminated quoted value")
)

// logfmtParser is the logfmt stage. Unless it is strict, it skips invalid pairs.
type logfmtParser struct {
	strict, keepEmpty bool
	extractions       []logfmtExtraction // if there are none, it extracts all keys
}

type logfmtExtraction struct{ label, key []byte }

func (s *logfmtParser) run(p *Pipeline) bool {
	p.parsed = p.parsed || s.extractions == nil
	if !p.wantsAll && len(p.wanted) == 0 {
		return true
	}
	if !p.chargeScan(len(s.extractions), len(p.text)) {
		return false
	}
	for _, e := range s.extractions {
		if !findSlot(p, e.label).clashes() {
			p.setLabel(e.label, nil)
		}
	}
	rest := p.text
	for s.extractions != nil || !p.hasAllWanted() {
		for len(rest) > 0 && rest[0] <= ' ' {
			rest = rest[1:]
		}
		if len(rest) == 0 {
			break
		}
		pair, size, err := scanLogfmtPair(rest)
		rest = rest[size:]
		if err == nil {
			err = s.extractPair(p, pair)
		}
		if err != nil && s.strict {
			p.setParserError("LogfmtParserErr", err)
			break
		}
	}
	return true
}

func (s *logfmtParser) extractPair(p *Pipeline, pair logfmtPair) error {
	value := pair.value
	if pair.escaped {
		var ok bool
		value, ok = p.unescape(value)
		if !ok {
			return errLogfmtQuote
		}
	}
	if s.extractions == nil && !p.mayWant(pair.key) {
		return nil
	}
	p.name = appendLabelName(p.name[:0], pair.key)
	for _, e := range s.extractions {
		if bytes.Equal(e.key, p.name) {
			p.overwriteExtracted(e.label, replaceInvalidUTF8(value))
		}
	}
	isWanted := s.extractions == nil && len(p.name) > 0 && p.wants(p.name)
	if !isWanted || len(value) == 0 && !s.keepEmpty {
		return nil
	}
	p.addExtracted(copyToScratch(p, p.name), replaceInvalidUTF8(value))
	return nil
}

type logfmtPair struct {
	key, value []byte
	escaped    bool // the value has JSON escape sequences
}

// scanLogfmtPair reads key, key=value or key="value" at the start of text. It also returns the
// number of bytes to skip, which is positive even if there is an error.
func scanLogfmtPair(text []byte) (pair logfmtPair, size int, err error) {
	i := endOfLogfmtWord(text, 0)
	pair.key = text[:i]
	switch {
	case i == 0 || byteAt(text, i) == '"' || !utf8.Valid(pair.key):
		return pair, nextSpace(text, i), errLogfmtKey
	case byteAt(text, i) != '=':
		return pair, i, nil
	case byteAt(text, i+1) == '"':
		end := endOfString(text, i+1)
		if end < 0 {
			return pair, len(text), errLogfmtQuote
		}
		pair.value = text[i+2 : end-1]
		pair.escaped = bytes.IndexByte(pair.value, '\\') >= 0
		return pair, end, nil
	}
	end := endOfLogfmtWord(text, i+1)
	if byteAt(text, end) > ' ' {
		return pair, nextSpace(text, end), errLogfmtValue
	}
	pair.value = text[i+1 : end]
	return pair, end, nil
}

func endOfLogfmtWord(text []byte, i int) int {
	for i < len(text) && text[i] > ' ' && text[i] != '=' && text[i] != '"' {
		i++
	}
	return i
}

func nextSpace(text []byte, i int) int {
	for i < len(text) && text[i] > ' ' {
		i++
	}
	return i
}
