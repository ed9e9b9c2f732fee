package line

import (
	"bytes"
	"regexp"
	"slices"
)

// MessageFields are the lowercase names of the fields that may have the message of a line, in order
// of precedence. The first two come from a JSON line that is embedded as a string in another
// object.
var MessageFields = []string{
	"text.msg", "text.message", "msg", "message", "@m", "log", "body", "event",
}

var messageRanks = rankNames(MessageFields)

// MessageIndex returns the index of the path that has the message of a line, or -1 if there is none.
func MessageIndex(paths []string) int {
	if found := findRanked(paths, messageRanks); len(found) > 0 {
		return found[0]
	}
	return -1
}

// CarriesLine reports whether path is a message field in which log shippers put an entire log line.
// Only such fields may be parsed further, because other message fields, such as body, can contain
// untrusted request data.
func CarriesLine(path string) bool {
	return path == "msg" || path == "message" || path == "MESSAGE" || path == "log"
}

// maxLevelPrefixBytes limits the part of a message that is searched for a level.
const maxLevelPrefixBytes = 200

// crashPatterns match the first line of a crash report. They omit the panics of Go and Rust, because
// errorStart uses them, and a panic has the level fatal rather than error.
const crashPatterns = `fatal error: ` + // Go
	`|Traceback \(most| +\+ Exception Group Traceback|Fatal Python error: ` +
	`|  File "[^"\n]*", line \d+(?:\n|$)` + // a syntax error in Python
	`|Exception in thread ` + // Java, and Python's threads
	`|Unhandled [Ee]xception[.:]` + // .NET
	`|\S+:\d+:in \S.*': ` + // Ruby
	// Node.js.
	`|(?:node:\S+|\[eval\]|(?:/|/\S*/|file:\S*/|[A-Z]:\S*\\)[\w-]+(?:[\w.-]*\.[cm]?[jt]s)?):\d+(?:\n|$)`

var (
	crashStart = regexp.MustCompile(`^(?:` + crashPatterns + `|panic: |thread '.* panicked at )`)
	errorStart = regexp.MustCompile(`^ ?(?:` + crashPatterns + `|[\w.$]*(?:Exception|Error): )`)

	// pastHeader is applied to the text before a word. A match shows that the line's header has
	// already ended, so the word is not the line's level.
	pastHeader = regexp.MustCompile(`[ =:]["']|=$` + // a quotation or a value
		`|(?:^| )(?:/|\w+://)\S*$` + // a URL
		`|\b(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) `)

	// accessTime matches the time after the user name in an access log line. The web server's
	// visitor chooses that name, so it must not be read as a level.
	accessTime = regexp.MustCompile(` \[\d\d/\w{3}/\d{4}:`)
)

// A regular expression costs more than the rest of a line's ingestion, so most lines must not reach
// one. The next three functions first run a quick test that every match passes.

func startsError(text []byte) bool {
	firstLine, _, _ := bytes.Cut(text, []byte("\n"))
	word, _, hasSpace := bytes.Cut(bytes.TrimLeft(firstLine, " "), []byte(" "))
	switch string(word) {
	case "fatal", "Fatal", "Traceback", "+", "File", "Exception", "Unhandled":
		return errorStart.Match(text)
	}
	// The other patterns start with a path, a Ruby stack frame or the name of an exception.
	return (!hasSpace || containsOneOf(word, ":in", "Error:", "Exception:")) && errorStart.Match(text)
}

func isPastHeader(text []byte) bool {
	mayEndInURL := bytes.LastIndexByte(text, '/') > bytes.LastIndexByte(text, ' ')
	// "T " is the end of GET, POST and PUT.
	hasPiece := containsOneOf(text, `"`, "'", "=", "T ", "HEAD", "PATCH", "DELETE", "OPTIONS")
	return (mayEndInURL || hasPiece) && pastHeader.Match(text)
}

func isAccessUser(before, after []byte) bool {
	after, _, _ = bytes.Cut(after, []byte("\n"))
	after, _, _ = bytes.Cut(after, []byte(`"`))
	return containsOneOf(before, " - ") && accessTime.Match(after)
}

func containsOneOf(text []byte, pieces ...string) bool {
	return slices.ContainsFunc(pieces, func(p string) bool { return bytes.Contains(text, []byte(p)) })
}

// countProseWords returns the length of the longest run of lowercase words that are each followed
// by a space. A capitalized word before a run counts as two more words.
func countProseWords(text []byte) (longest int) {
	run := 0
	for word := range bytes.SplitAfterSeq(text, []byte(" ")) {
		switch {
		case len(word) < 2 || !isLetter(word[0]) || !isLowercaseThenSpace(word[1:]):
			run = 0
		case isUppercase(word[:1]):
			run = 2
		default:
			run++
			longest = max(longest, run)
		}
	}
	return longest
}

func isLowercaseThenSpace(text []byte) bool {
	return string(bytes.TrimLeftFunc(text, func(r rune) bool { return r >= 'a' && r <= 'z' })) == " "
}

// IsFailure reports whether a level is warn or a higher one.
func IsFailure(level string) bool { return level == "warn" || level == "error" || level == "fatal" }

// StartsCrash reports whether text starts like a runtime's report of an uncaught exception.
func StartsCrash(text []byte) bool { return crashStart.Match(text) }

// LevelInMessage returns the level that a message states in its header, or "" if there is none. The
// level is the first level word that is in uppercase, in brackets or followed by a colon. Text
// after the header does not count, because it may quote a user's input. A crash report or an
// exception has the level error.
func LevelInMessage(message []byte) string {
	message = StripColors(message)
	text := message[:min(len(message), maxLevelPrefixBytes)]
	if startsError(text) {
		return "error"
	}
	for start, end := NextWord(text, 0); start < len(text); start, end = NextWord(text, end) {
		word := text[start:end]
		if len(word) < 3 || !isLetter(word[0]) || !isUppercase(word) && !isMarked(text, start, end) {
			continue
		}
		level := noScale.level(string(word))
		before, after := bytes.TrimSuffix(text[:start], []byte("level=")), message[end:]
		if level == "" || bytes.HasPrefix(after, []byte("=")) {
			continue
		}
		if isPastHeader(before) || isAccessUser(before, after) {
			break
		}
		// Three words are a sentence. Two could also be the names of a logger and a module. A level
		// that follows two words counts only if it is warn or higher, because a retention rule might
		// delete a line early if it were wrongly classified as debug.
		if n := countProseWords(before); n > 2 || n == 2 && !IsFailure(level) {
			break
		}
		return level
	}
	return ""
}

func isUppercase(word []byte) bool {
	return !slices.ContainsFunc(word, func(c byte) bool { return c >= 'a' && c <= 'z' })
}

// isMarked reports whether text[start:end] is in brackets or followed by a colon.
func isMarked(text []byte, start, end int) bool {
	if end == len(text) {
		return false
	}
	if text[end] == ':' {
		return end+1 == len(text) || text[end+1] == ' '
	}
	return start > 0 && text[start-1] == '[' && text[end] == ']'
}
