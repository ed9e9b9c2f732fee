package format

import (
	"bytes"
	"regexp"
	"strings"

	"dongne/full/logs/line"
)

// format is a log format. The fields firstBytes, contains and check are cheap tests that rule out
// most lines before the pattern runs.
type format struct {
	name       string            // "" if the format cannot be selected, but only detected
	firstBytes string            // if not "", a matching line starts with one of these bytes
	contains   string            // a matching line contains this text
	check      func([]byte) bool // if not nil, a matching line passes this test
	pattern    *regexp.Regexp
	layout     *line.Layout // the layout of the time, if it cannot be detected
}

const (
	digits        = "0123456789"
	monthInitials = "JFMASOND"

	levels = `(?:TRACE|DEBUG\d?|INFO|NOTICE|LOG|WARN|WARNING|ERROR|SEVERE|FATAL|CRITICAL|PANIC|` +
		`Trace|Debug|Info|Warn|Warning|Error|Fatal)`
	isoTime    = `\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z| ?[+-]\d\d:?\d\d| [A-Z]{3,4}\b)?`
	syslogTime = `(?P<time>[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d)`
	priority   = `<(?P<priority>\d{1,3})>`
	quotedText = `(?:[^"\\]|\\.)*`
)

// formats are tried in this order.
var formats = []format{
	{ // the common and combined formats of Apache's mod_log_config
		name: "access", contains: `] "`,
		pattern: regexp.MustCompile(`^(?P<client>[\w.:-]+) \S+ (?P<user>\S+) ` +
			`\[(?P<time>\d\d/[A-Z][a-z]{2}/\d{4}:[^\]]+)\] ` +
			`"(?:(?P<method>[A-Z]+) (?P<path>\S+)(?: [^"]*)?|` + quotedText + `)" ` +
			`(?P<status>\d{3}) (?P<bytes>\d+|-)` +
			`(?: "(?P<referrer>` + quotedText + `)" "(?P<user_agent>` + quotedText + `)")?`),
	},
	{ // Apache's default ErrorLogFormat
		name: "apache-error", firstBytes: "[",
		pattern: regexp.MustCompile(`^\[(?P<time>[A-Z][a-z]{2} [A-Z][a-z]{2} [ \d]\d [\d:.]+ \d{4})\] ` +
			`\[(?:(?P<module>\w*):)?(?P<level>\w+)\](?: \[pid (?P<pid>\d+)(?::tid \d+)?\])?` +
			`(?: \[client (?P<client>[^\]]+)\])?`),
	},
	{ // nginx's ngx_log.c
		name: "nginx-error", firstBytes: digits, contains: "#",
		pattern: regexp.MustCompile(`^(?P<time>\d{4}/\d\d/\d\d [\d:]+) \[(?P<level>\w+)\] ` +
			`(?P<pid>\d+)#\d+: (?:.*, client: (?P<client>[^,\s]+))?`),
	},
	{ // RFC 5424, section 6
		name: "syslog", firstBytes: "<",
		pattern: regexp.MustCompile(`^` + priority + `1 (?P<time>\S+) (?P<host>\S+) (?P<service>\S+) ` +
			`(?P<pid>\S+) (?P<message_id>\S+) (?:-|(?P<data>\[(?:[^"\]]|"` + quotedText + `")*\]))`),
	},
	{ // RFC 3164, section 4.1
		name: "syslog", firstBytes: "<" + monthInitials, contains: ": ",
		pattern: regexp.MustCompile(`^(?:` + priority + `)?` + syslogTime + ` (?P<host>\S*[^\s:\]]) ` +
			`(?P<service>[^\s:\[(]+)(?:\([^)]*\))?(?:\[(?P<pid>\d+)\])?: `),
	},
	{ // glibc's syslog(3), which omits the host
		name: "syslog", firstBytes: "<",
		pattern: regexp.MustCompile(`^` + priority + syslogTime +
			` (?P<service>[^\s:\[(]+)(?:\[(?P<pid>\d+)\])?: `),
	},
	{ // rsyslog's files
		name: "syslog", firstBytes: digits, contains: "T",
		pattern: regexp.MustCompile(`^(?P<time>\d{4}-\d\d-\d\dT\S+) (?P<host>[\w.-]+) ` +
			`(?P<service>[^\s:\[]+)(?:\[(?P<pid>\d+)\]:|:) `),
	},
	{
		name: "klog", firstBytes: "IWEF", contains: "]", layout: line.MustParseLayout("%m%d %T"),
		pattern: regexp.MustCompile(`^(?P<level>[IWEF])(?P<time>\d{4} \d\d:\d\d:\d\d\.\d+) +` +
			`(?P<pid>\d+) (?P<source>[^\s\]]+:\d+)\]`),
	},
	{ // logcat's threadtime format
		name: "android", firstBytes: digits, layout: line.MustParseLayout("%m-%d %T"),
		pattern: regexp.MustCompile(`^(?P<time>\d\d-\d\d \d\d:\d\d:\d\d\.\d+) +(?P<pid>\d+) +` +
			`(?P<thread>\d+) (?P<level>[VDIWEFA]) (?P<service>[^:]*[^:\s]) *:`),
	},
	{ // PostgreSQL's default log_line_prefix, and the one that Debian configures
		name: "postgresql", firstBytes: digits, contains: "] ",
		pattern: regexp.MustCompile(`^(?P<time>` + isoTime + `) \[(?P<pid>\d+)(?:-\d+)?\] ` +
			`(?:(?P<user>[^@\s]+)@(?P<database>\S+) )?` +
			`(?:(?P<level>` + levels + `)|` + strings.Join(postgresParts, "|") + `): `),
	},
	{ // log4j, logback and Spring Boot
		name: "log4j", firstBytes: digits,
		pattern: regexp.MustCompile(`^(?P<time>` + isoTime + `|\d\d:\d\d:\d\d[.,]\d{3})(?: -|,)? +` +
			`(?:\[(?P<thread>[^\]]*)\] +)?\[?(?P<level>` + levels + `)\b\]?:? *(?:(?P<pid>\d+) --- )?` +
			`(?:\[[^\]]*\] *)*(?:- )?(?:(?P<logger>[\w$.]+) *(?:-|:) )?`),
	},
	{ // Spark and Hadoop's console
		name: "log4j", firstBytes: digits, contains: ": ", layout: line.MustParseLayout("%y/%m/%d %T"),
		pattern: regexp.MustCompile(`^(?P<time>\d\d/\d\d/\d\d \d\d:\d\d:\d\d) (?P<level>` + levels + `) ` +
			`(?P<logger>[\w$.]+): `),
	},
	{ // HDFS
		name: "log4j", firstBytes: digits, contains: ": ", layout: line.MustParseLayout("%y%m%d %H%M%S"),
		pattern: regexp.MustCompile(`^(?P<time>\d{6} \d{6}) (?P<thread>\d+) (?P<level>` + levels + `) ` +
			`(?P<logger>[\w$.]+): `),
	},
	{
		name: "epoch", firstBytes: "-1",
		pattern: regexp.MustCompile(`^(?:- )?(?P<time>1\d{9}(?:\.\d+)?)[ \t]`),
	},
	{ // supercomputer logs, whose alerts start with a category instead of "-"
		name: "epoch", firstBytes: "ABCDEFGHIJKLMNOPQRSTUVWXYZ", check: startsWithCapitalsOrDigits,
		pattern: regexp.MustCompile(`^[A-Z_]+ (?P<time>1\d{9}) \d{4}\.\d\d\.\d\d `),
	},
	{
		name: "python", firstBytes: digits + "DIWEC", check: startsWithCapitalsOrDigits,
		pattern: regexp.MustCompile(`^(?:(?P<time>` + isoTime + `) - (?P<logger>[\w.]+) - )?` +
			`(?P<level>DEBUG|INFO|WARNING|ERROR|CRITICAL)(?: - |:(?P<logger>[\w.]+):)`),
	},
	{ // structlog's console, which pads the level
		firstBytes: digits, contains: " ] ",
		pattern: regexp.MustCompile(`^(?P<time>` + isoTime + `) \[(?P<level>(?i)` + levels + `) +\] `),
	},
	{ // ClickHouse
		firstBytes: digits, contains: "} <",
		pattern: regexp.MustCompile(`^(?P<time>\S+ \S+) \[ (?P<thread>\d+) \] \{\S*\} <(?P<level>\w+)> `),
	},
	{ // Rust
		firstBytes: "t", contains: " panicked at ",
		pattern: regexp.MustCompile(`^thread '(?P<thread>[^']*)' (?:\(\d+\) )?(?P<level>panic)ked at `),
	},
	{
		name: "logfmt", check: startsWithPair,
		pattern: regexp.MustCompile(`^(?:[A-Za-z_][\w.@/-]*=(?:"` + quotedText + `"|[^\s"]*)(?: +|$)){2,}`),
	},
}

// startsWithCapitalsOrDigits reports whether the second byte of text sorts before the lowercase
// letters. This distinguishes a level such as INFO, or a year, from a capitalized word.
func startsWithCapitalsOrDigits(text []byte) bool { return len(text) > 1 && text[1] < 'a' }

// startsWithPair reports whether the first word of text has an equals sign.
func startsWithPair(text []byte) bool {
	first, _, _ := bytes.Cut(text, []byte(" "))
	return bytes.IndexByte(first, '=') >= 0
}

// formatsByFirstByte lists the formats that a line may have, given its first byte.
var formatsByFirstByte = func() (index [256][]*format) {
	for c := range index {
		for i, f := range formats {
			if f.firstBytes == "" || strings.IndexByte(f.firstBytes, byte(c)) >= 0 {
				index[c] = append(index[c], &formats[i])
			}
		}
	}
	return index
}()

// priorityOnly matches a syslog message that has no other header (RFC 3164, section 4.3.3).
var priorityOnly = format{name: "syslog", firstBytes: "<", pattern: regexp.MustCompile(`^` + priority)}
