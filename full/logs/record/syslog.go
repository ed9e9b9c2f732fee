package record

import (
	"bytes"
	"encoding/json"
	"slices"

	"dongne/full/logs/line"
)

// isSyslog reports whether an object is a syslog envelope. A document from a custom rsyslog
// template might have no syslog fields. Such a document is recognized by a leading space in "msg",
// because rsyslog keeps the space that follows the syslog tag.
func (o object) isSyslog(e *Event) bool {
	i := slices.Index(o.paths, "msg")
	return o.hasSyslogFields || e.IsDocument && i >= 0 && o.raw[o.cells[i].Start] == ' '
}

// decodeMessage restores the color codes of a message in a syslog envelope. rsyslog writes the ESC
// character as #033, and journalctl writes a message with any control character as an array of
// bytes.
func (b *Builder) decodeMessage(o object) object {
	if bytes.Contains(o.raw, []byte("#033[")) {
		return b.replaceOuter(o, bytes.ReplaceAll(o.raw, []byte("#033["), []byte(`\u001b[`)))
	}
	if i := slices.Index(o.paths, "MESSAGE"); i < 0 || o.cells[i].Kind != line.Number {
		return o
	}
	array := o.memberValues()["MESSAGE"]
	var message []byte
	if json.Unmarshal(array, &message) != nil {
		return o
	}
	text := AppendString(nil, bytes.ToValidUTF8(message, []byte("\uFFFD")))
	return b.replaceOuter(o, bytes.Replace(o.raw, array, text, 1))
}

// preferOwnLevel sets c.ownLevel if the line in a syslog envelope has a different level than the
// envelope. It then renames the envelope's field "level" to "labels.level", so that a query for a
// level does not match the envelope's value.
func (b *Builder) preferOwnLevel(c *content) {
	outer, own := statedLevel(c.objects[:1], nil), statedLevel(c.objects[1:], c.fields)
	if own == "" && outer == line.DefaultSyslogLevel {
		own = line.LevelInMessage(c.text)
	}
	if own == "" || own == outer {
		return
	}
	c.ownLevel = own
	o := c.objects[0]
	if i := slices.Index(o.paths, "level"); i >= 0 {
		keyStart := bytes.LastIndex(o.raw[:o.cells[i].Start], []byte(`"level"`)) + 1
		c.objects[0] = b.replaceOuter(o, slices.Concat(o.raw[:keyStart], []byte(Labels+"."), o.raw[keyStart:]))
	}
}

// replaceOuter parses raw as a replacement for the outermost object o. It returns o unchanged if
// raw is invalid or too long.
func (b *Builder) replaceOuter(o object, raw []byte) object {
	cells, err := line.Scan(raw, nil)
	if err != nil {
		return o
	}
	return object{shape: b.shapes.get(raw, cells), raw: raw, cells: cells}
}
