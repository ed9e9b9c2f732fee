package line

import "strings"

// Levels are those that a line may have, the worst last. What a program calls otherwise is the nearest of them.
var Levels = []string{"trace", "debug", "info", "warn", "error", "fatal"}

// levelOf are the words for levels, in small letters: of loggers, of syslog (RFC 5424, section 6.2.1), PostgreSQL's and the single letters of klog,
// Android and MongoDB.
var levelOf = map[string]string{
	"trace": "trace", "verbose": "trace", "finest": "trace", "finer": "trace", "v": "trace",
	"debug": "debug", "dbg": "debug", "fine": "debug", "d": "debug", "debug1": "debug", "debug2": "debug", "debug3": "debug", "debug4": "debug", "debug5": "debug",
	"info": "info", "information": "info", "informational": "info", "inf": "info", "notice": "info", "log": "info", "config": "info", "i": "info",
	"warn": "warn", "warning": "warn", "wrn": "warn", "w": "warn",
	"error": "error", "err": "error", "severe": "error", "e": "error",
	"fatal": "fatal", "ftl": "fatal", "critical": "fatal", "crit": "fatal", "alert": "fatal", "emerg": "fatal", "emergency": "fatal", "panic": "fatal", "dpanic": "fatal", "f": "fatal",
}

// severities are the levels of syslog by their numbers.
var severities = []string{"fatal", "fatal", "fatal", "error", "warn", "info", "info", "debug"}

// LevelNamed returns the level that a word or a number stands for, "" if it is none. Numbers from 0 to 7 are syslog's, as in GELF and the journal,
// from 10 on those of pino and bunyan, and from 100 on those of Monolog.
func LevelNamed(text string) string {
	if n := number([]byte(text)); n >= 0 && text != "" && len(text) <= 3 {
		switch {
		case n < len(severities):
			return severities[n]
		case n >= 100 && n <= 600:
			return [...]string{"debug", "info", "warn", "error", "fatal", "fatal"}[n/100-1]
		case n >= 10 && n < 70:
			return Levels[n/10-1]
		}
		return ""
	}
	if len(text) > len("informational") {
		return ""
	}
	if level, ok := levelOf[text]; ok {
		return level
	}
	return levelOf[strings.ToLower(text)]
}

// levelNames are the fields that say a line's level, in small letters; the first that has one does.
var levelNames = []string{"level", "severity", "levelname", "level_name", "log.level", "loglevel", "log_level", "lvl", "error_severity", "severity_text", "priority", "@l", "s"}

// messageNames are the fields with a text for people, which may have a level among its first words.
var messageNames = []string{"msg", "message", "@m", "log", "body", "event"}

var levelRanks, messageRanks = ranks(levelNames), ranks(messageNames)

// LevelCells returns which scalars of a line with these paths may say its level, the most telling first: fields, and from texts on messages.
func LevelCells(paths []string) (cells []int, texts int) {
	cells = named(paths, levelRanks)
	return append(cells, named(paths, messageRanks)...), len(cells)
}

// Level returns a line's level, one of Levels, or "" if it has none. It is the one place that decides that. which and texts are of LevelCells.
func Level(raw []byte, cells []Cell, which []int, texts int) string {
	for i, at := range which {
		if level := CellLevel(raw, cells[at], i >= texts); level != "" {
			return level
		}
	}
	return ""
}

// CellLevel returns the level in one scalar of a line, or "" if it has none. The scalar is either a
// message or the value of a field for the level.
func CellLevel(raw []byte, cell Cell, isMessage bool) string {
	if cell.Kind != String && cell.Kind != Number {
		return ""
	}
	text := raw[cell.Start:cell.End]
	if isMessage {
		return LevelIn(Plain(text, nil))
	}
	return LevelNamed(string(text))
}

// LevelOf returns the level of a line that was not scanned yet, "" if it has none.
func LevelOf(raw []byte) string {
	cells, err := Scan(raw, nil)
	if err != nil {
		return ""
	}
	which, texts := LevelCells(Paths(raw, cells))
	return Level(raw, cells, which, texts)
}

// headBytes is how much of a text may say its level: what stands before the message itself.
const headBytes = 200

// LevelIn returns the level that a text says: the first word among its head that is one in capitals, in brackets, or before a colon.
func LevelIn(text []byte) string {
	text = text[:min(len(text), headBytes)]
	for start, end := NextWord(text, 0); start < len(text); start, end = NextWord(text, end) {
		if n := end - start; n < 3 || n > len("informational") || !capitals(text[start:end]) && !marked(text, start, end) {
			continue // so are most words, and to look them up takes longer
		}
		word := text[start:end]
		if level := LevelNamed(string(word)); level != "" && number(word) < 0 {
			return level
		}
	}
	return ""
}

// capitals says whether a word has no small letter of ASCII, as those of levels are.
func capitals(word []byte) bool {
	for _, c := range word {
		if c >= 'a' && c <= 'z' {
			return false
		}
	}
	return true
}

// marked says whether the word between two places is in brackets or before a colon.
func marked(text []byte, start, end int) bool {
	if end == len(text) {
		return false
	}
	return text[end] == ':' && (end+1 == len(text) || text[end+1] == ' ') || start > 0 && text[start-1] == '[' && text[end] == ']'
}
