package cli

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/terminal"
	"dongne/full/logs/line"
)

// The fields that may contain a line's level and service. If a line has several, the first one in
// the line is used.
var (
	levelFields   = []string{"level", "severity", "levelname", "log.level"}
	serviceFields = []string{"service", "service.name", "app", "SYSLOG_IDENTIFIER", "PROGRAM"}
)

// field is a scalar value of a line, with its path.
type field struct{ path, text string }

// printHits prints lines as formatted text, or as JSON if the -json flag is set.
func (s *search) printHits(hits []searchHit) {
	s.printed += len(hits)
	for _, hit := range hits {
		if s.printJSON {
			s.out.Write(hit.Line)
		} else {
			s.out.WriteString(s.formatHit(hit))
		}
		s.out.WriteByte('\n')
	}
}

// formatHit formats a line as its time, level, service and message, followed by its other fields.
func (s *search) formatHit(hit searchHit) string {
	cells, err := line.Scan(hit.Line, nil)
	if err != nil {
		return terminal.EscapeControls(string(hit.Line), "\n\t")
	}
	var fields []field
	paths := line.Paths(hit.Line, cells)
	for n, path := range paths {
		text := hit.Line[cells[n].Start:cells[n].End]
		if cells[n].Kind == line.String {
			text = line.StripColors(line.Unescape(text, nil))
		}
		if path == "_text" { // _text is the original text, which repeats the other fields
			continue
		}
		clock := line.Clock{Zone: time.Local, Now: hit.Time.UnixNano()}
		fieldTime, ok := clock.Time(cells[n].Kind, text)
		// A time field usually repeats the line's time, so it is omitted. The exception is a time
		// that was too far in the future to be used as the line's time.
		isFuture := ok && line.IsTooFarAhead(fieldTime, hit.Time.UnixNano())
		if isFuture || !slices.Contains(line.TimeFields, path) {
			fields = append(fields, field{path, terminal.EscapeControls(string(text), "\n\t")})
		}
	}
	// extract removes the first non-empty field with one of the names, and returns its text.
	extract := func(names []string) string {
		index := slices.IndexFunc(fields, func(f field) bool {
			return slices.Contains(names, f.path) && f.text != ""
		})
		if index < 0 {
			return ""
		}
		text := fields[index].text
		fields = slices.Delete(fields, index, index+1)
		return text
	}
	level, service := extract(levelFields), extract(serviceFields)
	message := ""
	if index := line.MessageIndex(paths); index >= 0 {
		message = extract(paths[index : index+1])
	}
	if hit.Level != "" {
		level = hit.Level
	}
	words := []string{
		s.Paint(terminal.Faint, hit.Time.Local().Format("2006-01-02 15:04:05.000")),
		s.Paint(cmp.Or(levelColors[line.ParseLevel(level)], terminal.Faint), level),
		s.Paint(terminal.Bold, service),
		message,
	}
	for _, f := range fields {
		words = append(words, s.Paint(terminal.Faint, f.path+"="+f.text))
	}
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " ")
}

var levelColors = map[string]string{
	"fatal": terminal.Red,
	"error": terminal.Red,
	"warn":  terminal.Yellow,
	"info":  terminal.Blue,
}
