package format

import (
	"bytes"
	"regexp"
	"slices"

	"dongne/full/logs/line"
)

// maxPrefixBytes limits the text that another program has put before a line.
const maxPrefixBytes = 200

var (
	// transportPrefix matches a timestamp or a syslog header, with no part of a message after it.
	// "TIME request body: " resembles a syslog header, so a header needs either a process ID or a
	// time in the layout of a syslog daemon.
	transportPrefix = regexp.MustCompile(`^(?:` +
		`\d{4}[-/]\d\d[-/]\d\d[T ][\d:.,Z+-]+ (?:(?:[\w.-]+ )?\S+\[(?:\d+|\w+\.\d+|router)\]: )?` +
		`|(?:<\d+>)?(?:` + syslogTime + `|\S+\.\d{6}[+-]\d\d:\d\d) [\w.-]+ \S+: ` +
		`|<\d+>1 (?:\S+ ){5}- ` +
		`)?(?:@cee: ?)?$`)

	// levelPair matches logfmt up to its level, which Heroku calls "at". An unquoted value might be
	// a visitor's text with spaces, so only numbers and a logger's own pairs may be unquoted.
	levelPair = regexp.MustCompile(`^(?:at|(?:` +
		`[\w.]+=(?:"` + quotedText + `"|\d+) |(?:t|ts|time|timestamp|caller|logger|component)=[^\s"]+ ` +
		`)*?(?:level|lvl|severity))="?(\w+)`)
)

// addPrefixedLevel sets the level field if text is a JSON or logfmt line behind a transportPrefix.
// That line's level overrides a syslog priority, but no other level.
func addPrefixedLevel(fields []Field, text []byte) []Field {
	isLevel := func(f Field) bool { return f.Name == "level" }
	if slices.ContainsFunc(fields, isLevel) && text[0] != '<' {
		return fields
	}
	text = bytes.TrimRight(text, " \t\r")
	head := text[:min(len(text), maxPrefixBytes)]
	beforePair, _, hasPair := bytes.Cut(head, []byte("="))
	start := bytes.IndexByte(beforePair, '{')
	level := ""
	switch {
	case start > 0 && looksLikeObject(text[start:]):
		level = line.LevelOf(text[start:])
	case hasPair:
		start = bytes.LastIndexByte(beforePair, ' ') + 1
		if start == 0 && string(beforePair) != "at" { // the format logfmt has read this line
			break
		}
		if m := levelPair.FindSubmatch(text[start:]); m != nil {
			level = line.ParseLevel(string(m[1]))
		}
	}
	prefix := text[:max(start, 0)]
	if level == "" || !transportPrefix.Match(prefix) || line.LevelInMessage(prefix) != "" {
		return fields
	}
	return append(slices.DeleteFunc(fields, isLevel), Field{Name: "level", Value: level})
}
