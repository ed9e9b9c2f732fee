package ship

import (
	"bytes"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"dongne/logs/format"
	"dongne/logs/line"
)

// Syslog keeps messages of syslog as lines: what follows a message's head is the text, the head's parts are fields. Who sends no host has that of its address.
func Syslog(to Store, logger *slog.Logger) Keep {
	room := new(atomic.Int64)
	return func(messages []Message) error {
		b := &batch{room: room, reader: new(format.Reader), now: time.Now().UnixNano()}
		defer func() { room.Add(-int64(b.took)) }()
		for i, m := range messages {
			if err := b.add(b.lineOf(b.syslog(m)), ""); err != nil {
				b.reject(i, err)
			}
		}
		if b.rejected > 0 {
			logger.Warn("syslog: messages rejected", "messages", b.rejected, "from", messages[b.faults[0].Line].From, "reason", b.faults[0].Reason)
		}
		if b.foreign != nil {
			logger.Warn("syslog: text is not UTF-8", "from", messages[min(b.foreign.Line, len(messages))-1].From, "reason", b.foreign.Reason)
		}
		if b.err != nil || len(b.entries) == 0 {
			return b.err
		}
		_, err := to.Append(context.Background(), "", b.entries)
		return err
	}
}

// syslog reads the head of a message. Times without a zone are of this machine's, as syslog is for machines nearby.
func (b *batch) syslog(m Message) pushed {
	text := b.decodeText(bytes.TrimRight(m.Text, "\r\n\x00"))
	said, ns, text := format.Syslog(text, line.Clock{Zone: time.Local, Now: b.now})
	p := pushed{ns: ns, text: text}
	hosted := false
	for _, f := range said {
		value := []byte(f.Value)
		if !f.Number {
			value = appendText(nil, value)
		}
		p.labels = append(p.labels, label{f.Name, value})
		hosted = hosted || f.Name == "host"
	}
	if !hosted {
		p.labels = append(p.labels, label{"host", appendString(nil, m.From)})
	}
	return p
}
