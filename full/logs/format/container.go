package format

import (
	"bytes"
	"regexp"
	"strings"

	"dongne/full/logs/line"
)

// unwrappedLine is one line that a program wrote, without the envelope that a container runtime
// adds.
type unwrappedLine struct {
	text    []byte
	stream  string  // "" if the line had no envelope
	labels  []Field // from the envelope
	time    int64   // from the envelope, in Unix ns, or 0
	partial bool    // the container runtime split the line, and the rest follows in the same stream
}

// unwrap removes the envelope of CRI, Docker, Compose, kubectl or pm2 from the line at the offset
// start. A line without an envelope is returned unchanged.
func (s *splitter) unwrap(text []byte, start int) unwrappedLine {
	var out unwrappedLine
	switch {
	case len(text) == 0:
	case text[0] == '{':
		out = s.unwrapDocker(text)
	case isDigit(text[0]):
		out = unwrapCRI(text)
	}
	if out.stream == "" && s.reader.formatName != "text" {
		out = s.unwrapNamed(text, start)
	}
	if out.stream == "" {
		return unwrappedLine{text: text}
	}
	return out
}

// unwrapCRI parses "TIME STREAM TAG TEXT", where the tag is P for a partial line and F for a full
// one. It returns the zero value for any other text. See parseCRILog in Kubernetes' cri-client.
func unwrapCRI(text []byte) unwrappedLine {
	stamp, rest, _ := bytes.Cut(text, []byte(" "))
	stream, rest, _ := bytes.Cut(rest, []byte(" "))
	if string(stream) != "stdout" && string(stream) != "stderr" {
		return unwrappedLine{}
	}
	tag, rest, _ := bytes.Cut(rest, []byte(" "))
	ns, ok := line.Time(line.String, stamp)
	if !ok || string(tag) != "F" && string(tag) != "P" {
		return unwrappedLine{}
	}
	out := unwrappedLine{text: rest, stream: string(stream), time: ns, partial: tag[0] == 'P'}
	out.labels = []Field{{Name: "stream", Value: out.stream}}
	return out
}

// unwrapDocker parses a line of Docker's json-file driver, and returns the zero value for any other
// text. Docker marks a partial line by omitting the newline at the end of its text.
func (s *splitter) unwrapDocker(raw []byte) unwrappedLine {
	if !bytes.HasPrefix(raw, []byte(`{"log":"`)) {
		return unwrappedLine{}
	}
	var err error
	s.cells, err = line.Scan(raw, s.cells[:0])
	if err != nil {
		return unwrappedLine{}
	}
	var out unwrappedLine
	for i, path := range line.Paths(raw, s.cells) {
		cell := s.cells[i]
		if cell.Kind != line.String {
			return unwrappedLine{}
		}
		value := line.Unescape(raw[cell.Start:cell.End], nil)
		switch {
		case path == "log":
			out.partial = len(value) >= minDockerPartBytes && !bytes.HasSuffix(value, []byte("\n"))
			out.text = bytes.TrimRight(value, "\r\n")
		case path == "time":
			out.time, _ = line.Time(line.String, value)
		case path == "stream":
			out.stream = string(value)
			out.labels = append(out.labels, Field{Name: path, Value: out.stream})
		case strings.HasPrefix(path, "attrs."):
			out.labels = append(out.labels, Field{Name: path, Value: string(value)})
		default:
			return unwrappedLine{}
		}
	}
	if out.time == 0 {
		return unwrappedLine{}
	}
	return out
}

// minDockerPartBytes is the smallest size at which a text without a newline counts as a partial
// line. Docker splits lines at 16 KiB, so its partial lines are long. Some log shippers use
// Docker's envelope but omit the newline of complete lines, and those lines must not be
// concatenated.
const minDockerPartBytes = 8 << 10

// unwrapNamed parses a line that starts with its container's name. With the flag --timestamps, the
// time that the container runtime recorded follows the name.
func (s *splitter) unwrapNamed(text []byte, start int) unwrappedLine {
	name, rest, ok := s.cutContainerName(text, start)
	if !ok {
		return unwrappedLine{}
	}
	rest = bytes.TrimPrefix(rest, []byte(resetColor))
	rest = bytes.TrimPrefix(rest, []byte(" "))
	rest = bytes.TrimPrefix(rest, []byte(resetColor))
	out := unwrappedLine{text: rest, stream: string(name)}
	out.labels = []Field{{Name: "container", Value: out.stream}}
	stamp, message, _ := bytes.Cut(rest, []byte(" "))
	if len(stamp) == len("2006-01-02T15:04:05.000000000Z") && stamp[len(stamp)-1] == 'Z' {
		if ns, ok := line.Time(line.String, stamp); ok {
			out.text, out.time = message, ns
		}
	}
	return out
}

// cutContainerName splits "[pod/shop/api] TEXT" from "kubectl logs --prefix", "shop-1  | TEXT" from
// "docker compose logs", and "0|shop  | TEXT" from "pm2 logs".
func (s *splitter) cutContainerName(text []byte, start int) (name, rest []byte, ok bool) {
	if after, found := bytes.CutPrefix(text, []byte("[pod/")); found {
		return bytes.Cut(after, []byte("]"))
	}
	head := text[:min(len(text), maxComposePrefixBytes)]
	if bytes.IndexByte(head, '|') < 0 { // much faster than the search for two bytes
		return nil, nil, false
	}
	padded, _, found := bytes.Cut(head, []byte(" |"))
	if !found {
		return nil, nil, false
	}
	name, rest = bytes.TrimRight(line.StripColors(padded), " "), text[len(padded)+len(" |"):]
	if numberedName.Match(name) {
		return name, rest, true
	}
	// A name without a number could also be a level, or the first column of a table in a message.
	if !plainName.Match(name) || line.ParseLevel(string(name)) != "" {
		return nil, nil, false
	}
	message := bytes.TrimSpace(line.StripColors(rest))
	if looksLikeObject(message) {
		return name, rest, true
	}
	if e := s.findStream("").event; e != nil && e.End == start && e.stamp != noStamp {
		if kind, _ := s.reader.findStamp(message, s.now); kind == noStamp {
			return nil, nil, false
		}
	}
	// Compose pads even the longest name (computeWidth in its cmd/formatter/logs.go). Version 1 does
	// not pad a long container_name (max_name_width in compose/cli/log_printer.py). A logger's name
	// differs from that by a dot or by further columns, and Ansible's host by an arrow.
	isOwnFormat := bytes.Contains(name, []byte(".")) ||
		bytes.Contains(message, []byte(" | ")) || bytes.HasSuffix(message, []byte("=> {"))
	if bytes.HasPrefix(rest, []byte(resetColor)) && !bytes.Contains(padded, []byte(resetColor)) {
		isOwnFormat = false // Compose gives the name and the bar one color.
	}
	return name, rest, bytes.HasSuffix(padded, []byte(" ")) || bytes.ContainsAny(name, "-_") && !isOwnFormat
}

// continuesNamed reports whether a line without an envelope is a stack trace of the named line
// before it. A container's name is on every line, so that name was a logger's.
func (s *splitter) continuesNamed(previous *stream, text []byte) bool {
	e := previous.event
	if previous.name == "" || e == nil || e.lastLineTime != 0 || !s.isOpen(e) {
		return false
	}
	if composeStatus.Match(text) && !hasAnyPrefix(text[1:], framePrefixes) {
		return false
	}
	if line.StartsCrash(text) {
		return s.ownsTraceback(e, text)
	}
	found, _ := s.reader.findStamp(text, s.now)
	return len(text) == 0 || found == noStamp && s.continuesTrace(e, text)
}

const (
	maxComposePrefixBytes = 80 // for the padded name
	resetColor            = "\x1b[0m"
)

var (
	// numberedName matches a name with the number of a Compose replica or of a pm2 process.
	numberedName = regexp.MustCompile(`^(?:[a-z][\w.-]*[-_]\d{1,3}|\d{1,3}\|[\w.-]+)$`)
	plainName    = regexp.MustCompile(`^[a-z][\w.-]*$`)

	// composeStatus matches Compose's own lines, which have one space of indentation. It excludes
	// the arrow before an inner exception of .NET.
	composeStatus = regexp.MustCompile(`^ [^\s-]`)
)

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
