package logql

import (
	"bytes"
	"regexp"
)

const templateError = "TemplateFormatErr"

// lineFormat is the line_format stage. If its template fails, the text does not change.
type lineFormat struct{ format *stageTemplate }

func (s lineFormat) run(p *Pipeline) bool {
	text, err := p.render(s.format)
	if err != nil {
		p.setError(templateError, err)
	} else {
		p.text = text
	}
	return true
}

// labelFormat is the label_format stage.
type labelFormat []assignment

// assignment is one item of label_format. It sets label to the output of the template format. If
// format is nil, it instead renames the label source to label.
type assignment struct {
	label  []byte
	format *stageTemplate
	source string
}

// renderResult is the output or the error of a template.
type renderResult struct {
	text []byte
	err  error
}

// run applies the assignments in order. As in Loki (log/fmt.go), it renders all templates of the
// stage as soon as it reaches the first template. No template therefore sees the result of another.
func (s labelFormat) run(p *Pipeline) bool {
	var pending []renderResult
	for i, a := range s {
		if a.format == nil {
			p.rename(a.source, a.label)
			continue
		}
		if pending == nil {
			pending = p.renderAll(s[i:])
		}
		if result := pending[0]; result.err != nil {
			p.setError(templateError, result.err)
		} else {
			p.setLabel(a.label, result.text)
		}
		pending = pending[1:]
	}
	return true
}

func (p *Pipeline) renderAll(assignments []assignment) []renderResult {
	p.rendered = p.rendered[:0]
	for _, a := range assignments {
		if a.format != nil {
			text, err := p.render(a.format)
			p.rendered = append(p.rendered, renderResult{text, err})
		}
	}
	return p.rendered
}

func (p *Pipeline) rename(source string, destination []byte) {
	if value, ok := p.getLabel(source); ok && source != errorLabel {
		p.setLabel(destination, value)
		p.removeLabel(source)
	}
}

// decolorize is the stage that removes terminal control sequences.
type decolorize struct{}

// controlSequence matches CSI sequences such as colors, OSC strings such as window titles, and the
// selection of a character set (ECMA-48, sections 5.4 and 5.6; ECMA-35, section 14.3).
var controlSequence = regexp.MustCompile(
	`(?:\x1b\[|\x{9b})[0-?]*[ -/]*[@-~]|\x1b\][^\a\x1b]*\a|\x1b[()][0-9A-B]`)

func (decolorize) run(p *Pipeline) bool {
	// Every control sequence contains ESC (0x1b) or CSI (0x9b).
	if bytes.IndexByte(p.text, 0x1b) >= 0 || bytes.IndexByte(p.text, 0x9b) >= 0 {
		p.text = controlSequence.ReplaceAll(p.text, nil)
	}
	return true
}
