package ship

import (
	"bytes"
	"context"
	"log/slog"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"dongne/full/internal/charset"
	"dongne/full/logs/format"
	"dongne/full/logs/line"
	"dongne/full/logs/record"
)

// Syslog returns a function that stores syslog messages as lines. Syslog has no responses to report
// errors in. The function therefore logs a warning about messages that are rejected or are not
// UTF-8.
func Syslog(dest Store, declared charset.Encoding, logger *slog.Logger) StoreFunc {
	totalReserved := new(atomic.Int64)
	return func(messages []Message) error {
		b := &batch{
			totalReserved: totalReserved, check: dest.Check,
			reader: new(format.Reader), now: time.Now().UnixNano(),
		}
		defer func() { totalReserved.Add(-int64(b.reservedBytes)) }()
		for i, m := range messages {
			if err := b.addRecord(b.syslogEvent(m, declared), ""); err != nil {
				b.reject(i, err)
			}
		}
		if b.rejected > 0 {
			first := b.lineErrors[0]
			logger.Warn("syslog: messages rejected",
				"messages", b.rejected, "from", messages[first.Line].From, "reason", first.Reason)
		}
		if b.encodingWarning != nil {
			from := messages[min(b.encodingWarning.Line, len(messages))-1].From
			logger.Warn("syslog: text is not UTF-8", "from", from, "reason", b.encodingWarning.Reason)
		}
		if b.err != nil || len(b.entries) == 0 {
			return b.err
		}
		_, err := dest.Append(context.Background(), "", b.entries)
		return err
	}
}

// syslogEvent splits a message into its header and its text. The host, the service, the facility
// and the level become labels, and the rest of the header becomes metadata. The host defaults to
// the sender's address. A time without a zone is read in the server's zone, because syslog senders
// are usually in the same zone.
func (b *batch) syslogEvent(m Message, declared charset.Encoding) record.Event {
	message := bytes.TrimRight(m.Text, "\r\n\x00")
	// In RFC 5424, the byte order mark is after the header.
	if !bytes.Contains(message, []byte("\ufeff")) {
		message = charset.DecodeLines(message, '\n', declared)
	}
	if !utf8.Valid(message) {
		b.recordEncodingWarning(b.lines+1, warningEscaped)
	}
	header, ns, text := format.Syslog(message, line.Clock{Zone: time.Local, Now: b.now})
	// Rsyslog writes a color code's ESC as #033.
	text = bytes.ReplaceAll(text, []byte("#033["), []byte("\x1b["))
	event := record.Event{Time: ns, Text: text}
	// Many senders leave the header at the default level, so a level in the text overrides it.
	textLevel := line.LevelInMessage(text)
	if format.Level(header) == line.DefaultSyslogLevel && textLevel != "info" {
		event.Level = textLevel
	}
	hasHost := false
	for _, f := range header {
		field := record.Field{Name: f.Name, Value: []byte(f.Value)}
		if !f.Number {
			field.Value = record.AppendString(nil, appendEscaped(nil, field.Value, `\x`, false))
		}
		switch f.Name {
		case "host", "service", "facility", "level":
			event.Labels = append(event.Labels, field)
		default:
			event.Metadata = append(event.Metadata, field)
		}
		hasHost = hasHost || f.Name == "host"
	}
	if !hasHost {
		event.Labels = append(event.Labels, record.StringField("host", m.From))
	}
	return event
}
