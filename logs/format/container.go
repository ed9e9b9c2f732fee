package format

import (
	"bytes"
	"regexp"
	"strings"

	"dongne/logs/line"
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

// unwrap removes the envelope of CRI, Docker or Compose from a line. A line without an envelope is
// returned unchanged.
func (s *splitter) unwrap(text []byte) unwrappedLine {
	var out unwrappedLine
	switch {
	case len(text) == 0:
	case text[0] == '{':
		out = s.unwrapDocker(text)
	case isDigit(text[0]):
		out = unwrapCRI(text)
	case s.reader.formatName != "text":
		out = unwrapCompose(text)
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

// maxComposePrefixBytes limits the padded container name in the output of "docker compose logs".
const maxComposePrefixBytes = 80

// unwrapCompose parses "shop-1 | TEXT", which is the output of "docker compose logs". With the flag
// --timestamps, TEXT starts with the time that the container runtime recorded.
func unwrapCompose(text []byte) unwrappedLine {
	bar := bytes.IndexByte(text[:min(len(text), maxComposePrefixBytes)], '|')
	if bar < 1 || text[bar-1] != ' ' {
		return unwrappedLine{}
	}
	name := bytes.TrimRight(line.StripColors(text[:bar]), " ")
	if !composeName.Match(name) {
		return unwrappedLine{}
	}
	rest := bytes.TrimPrefix(text[bar+1:], []byte(resetColor))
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

const resetColor = "\x1b[0m"

// composeName matches the name of a service followed by the number of its replica.
var composeName = regexp.MustCompile(`^[a-z][\w.-]*[-_]\d{1,3}$`)

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
