package line

import (
	"slices"
	"strings"
)

// Levels are the normalized levels, from the least to the most severe.
var Levels = []string{"trace", "debug", "info", "warn", "error", "fatal"}

// levelByWord maps lowercase words to levels. It has the words of common loggers, syslog (RFC 5424,
// section 6.2.1), PostgreSQL and .NET's console, and the single letters of klog, Android and MongoDB.
var levelByWord = map[string]string{
	"trace": "trace", "verbose": "trace", "finest": "trace", "finer": "trace", "v": "trace",
	"debug": "debug", "dbg": "debug", "fine": "debug", "d": "debug",
	"debug1": "debug", "debug2": "debug", "debug3": "debug", "debug4": "debug", "debug5": "debug",
	"info": "info", "information": "info", "informational": "info", "inf": "info",
	"notice": "info", "log": "info", "config": "info", "i": "info",
	"warn": "warn", "warning": "warn", "wrn": "warn", "w": "warn",
	"error": "error", "err": "error", "severe": "error", "e": "error",
	"fatal": "fatal", "ftl": "fatal", "critical": "fatal", "crit": "fatal", "alert": "fatal",
	"emerg": "fatal", "emergency": "fatal", "panic": "fatal", "dpanic": "fatal", "f": "fatal",
	"trce": "trace", "dbug": "debug", "fail": "error",
}

const maxLevelBytes = len("informational")

// scale determines what a number in a level field means.
type scale uint8

const (
	commonScale    scale = iota // the numbers on which loggers mostly agree
	syslogScale                 // commonScale and all of syslog's severities
	priorityScale               // a syslog priority, which may include the facility
	nextcloudScale              // 0 (debug) to 4 (fatal)
	noScale                     // only words are levels
	messageScale                // the scalar is a message, which may have a level near its start
)

// commonLevels maps numbers to levels. It has three groups of numbers:
//
//   - syslog's severities 3 to 7
//   - the levels 10 to 60 of pino and bunyan, and the custom levels between them
//   - Monolog's levels 100 to 600
//
// It omits 0 to 2, which are fatal in syslog but are the least severe levels in most other loggers.
var commonLevels = map[int]string{
	3: "error", 4: "warn", 5: "info", 6: "info", 7: "debug",
	10: "trace", 20: "debug", 30: "info", 40: "warn", 50: "error", 60: "fatal",
	15: "trace", 25: "debug", 35: "info", 45: "warn", 55: "error",
	100: "debug", 200: "info", 250: "info", 300: "warn", 400: "error",
	500: "fatal", 550: "fatal", 600: "fatal",
}

// DefaultSyslogLevel is the level that systemd assigns to all output of a service by default (see
// SyslogLevel= in systemd.exec(5)). This level therefore does not show how severe a line is.
const DefaultSyslogLevel = "info"

// SyslogLevel returns the level of a syslog priority, which is the facility times 8 plus the
// severity (RFC 5424, section 6.2.1). The priority must not be negative.
func SyslogLevel(priority int) string {
	return [...]string{"fatal", "fatal", "fatal", "error", "warn", "info", "info", "debug"}[priority%8]
}

// ParseLevel returns the level that a word or a number means, or "" if it has no common meaning.
func ParseLevel(text string) string { return commonScale.level(text) }

// level returns the level that a word or a number means on this scale, or "".
func (s scale) level(text string) string {
	if text == "" || len(text) > maxLevelBytes {
		return ""
	}
	n := parseDigits([]byte(text))
	switch {
	case n < 0: // not a number
		var lower [maxLevelBytes]byte // unlike strings.ToLower, this does not allocate
		for i := range len(text) {
			lower[i] = text[i]
			if isLetter(text[i]) {
				lower[i] |= 0x20
			}
		}
		return levelByWord[string(lower[:len(text)])]
	// Syslog has 8 severities and 24 facilities, which gives 192 priorities.
	case s == syslogScale && n < 8, s == priorityScale && n < 192:
		return SyslogLevel(n)
	case s == nextcloudScale && n <= 4:
		return Levels[n+1]
	case s == commonScale, s == syslogScale:
		return commonLevels[n]
	}
	return ""
}

// These maps are keyed by lowercase field names.
var (
	// levelRanks has the fields that can hold a level, in order of precedence.
	levelRanks = rankNames([]string{
		"level", "severity", "levelname", "level_name", "log.level", "loglevel", "log_level", "lvl",
		"error_severity", "severity_text", "priority", "@l", "s",
	})

	// syslogFields has the fields that identify a line from syslog, GELF or the systemd journal.
	syslogFields = rankNames([]string{
		"facility", "syslog_facility", "syslogfacility", "syslog_identifier", "short_message",
		"__realtime_timestamp",
	})
	// levelNameFields hold the name of a level. If a line has one of them, a number in another
	// level field is ignored.
	levelNameFields = rankNames([]string{"levelname", "level_name"})
)

// LevelCell is a scalar that may have the level of a line.
type LevelCell struct {
	Index int // the index of the scalar
	scale scale
}

// LevelCells returns the scalars that may have the level of a line, in order of precedence. The
// level fields come first, and levelFields is how many there are. The message field follows them,
// if the line has one.
func LevelCells(paths []string) (cells []LevelCell, levelFields int) {
	for _, i := range findRanked(paths, levelRanks) {
		cells = append(cells, LevelCell{i, scaleOf(paths[i], paths)})
	}
	levelFields = len(cells)
	if i := MessageIndex(paths); i >= 0 {
		cells = append(cells, LevelCell{i, messageScale})
	}
	return cells, levelFields
}

// IsSyslog reports whether a line has the fields of syslog, GELF or the systemd journal.
func IsSyslog(paths []string) bool {
	return slices.Contains(paths, "PRIORITY") || len(findRanked(paths, syslogFields)) > 0
}

// scaleOf returns the scale of a level field, which depends on the other fields of its line.
func scaleOf(path string, paths []string) scale {
	isSyslog := IsSyslog(paths)
	isPriority := strings.EqualFold(path, "priority")
	switch {
	case isPriority && isSyslog:
		return priorityScale
	case isPriority, strings.EqualFold(path, "s"), len(findRanked(paths, levelNameFields)) > 0:
		return noScale
	case isSyslog:
		return syslogScale
	case slices.Contains(paths, "reqId") && slices.Contains(paths, "remoteAddr"): // Nextcloud's fields
		return nextcloudScale
	}
	return commonScale
}

// Level returns the level in the scalar, or "" if it has none.
func (c LevelCell) Level(raw []byte, cell Cell) string {
	if cell.Kind != String && cell.Kind != Number {
		return ""
	}
	text := raw[cell.Start:cell.End]
	if c.scale == messageScale {
		return LevelInMessage(Unescape(text, nil))
	}
	return c.scale.level(string(text))
}

// Level returns the level of a line, which is one of Levels, or "" if the line has none. candidates
// is the result of LevelCells. The level is stored in the files of package split. If you change
// these rules, change that package's constant currentLevels too.
func Level(raw []byte, cells []Cell, candidates []LevelCell) string {
	for _, candidate := range candidates {
		if level := candidate.Level(raw, cells[candidate.Index]); level != "" {
			return level
		}
	}
	return ""
}

// LevelOf is like [Level], but for a line that has not been scanned.
func LevelOf(raw []byte) string {
	cells, err := Scan(raw, make([]Cell, 0, 16))
	if err != nil {
		return ""
	}
	candidates, _ := LevelCells(Paths(raw, cells))
	return Level(raw, cells, candidates)
}
