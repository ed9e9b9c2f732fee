package logql

import (
	"errors"
	"fmt"
	"slices"
	"text/template"
	"text/template/parse"
	"time"
)

const (
	maxTemplateArguments = 64 // of one function call

	// meterFunction is the name under which instrumented templates call Pipeline.meter.
	meterFunction = "_meter"
)

// stageTemplate is a parsed template of line_format or label_format.
type stageTemplate struct {
	tree  *parse.Tree
	usage labelUsage

	// simple is true if the template consists only of text and {{.label}} actions. Such a template
	// is rendered from pieces, without text/template and without allocating.
	simple bool
	pieces []piece
}

// piece is a part of a simple template. It stands for the value of a label if label is not empty,
// and for the literal text otherwise.
type piece struct{ text, label string }

func newStageTemplate(source string) (*stageTemplate, error) {
	t, err := template.New("line").Funcs(new(Pipeline).templateFunctions()).Parse(source)
	if err != nil {
		return nil, fmt.Errorf("invalid %w", err) // the message starts with "template:"
	}
	if len(t.Templates()) > 1 {
		return nil, errors.New("the template actions define and block are not supported")
	}
	f := &stageTemplate{tree: t.Tree}
	f.pieces, f.simple = splitSimple(t.Root)
	return f, f.instrument(t.Root)
}

// splitSimple returns the pieces of a template that consists only of text and {{.label}} actions.
// It returns false for any other template.
func splitSimple(root *parse.ListNode) ([]piece, bool) {
	var pieces []piece
	for _, node := range root.Nodes {
		if text, ok := node.(*parse.TextNode); ok {
			pieces = append(pieces, piece{text: string(text.Text)})
			continue
		}
		action, ok := node.(*parse.ActionNode)
		if !ok || action.Pipe.Decl != nil || len(action.Pipe.Cmds) != 1 {
			return nil, false
		}
		args := action.Pipe.Cmds[0].Args
		field, ok := args[0].(*parse.FieldNode)
		if !ok || len(args) != 1 || len(field.Ident) != 1 {
			return nil, false
		}
		pieces = append(pieces, piece{label: field.Ident[0]})
	}
	return pieces, true
}

// instrument records the labels that the nodes read. It also inserts calls of Pipeline.meter into
// every template pipeline and every iteration of a loop, because text/template has no other way to
// stop a template.
func (f *stageTemplate) instrument(nodes ...parse.Node) error {
	for _, node := range nodes {
		var children []parse.Node
		switch n := node.(type) {
		case *parse.TemplateNode:
			return errors.New("the template action template is not supported")
		case *parse.FieldNode:
			f.usage.names = append(f.usage.names, n.Ident[0])
		case *parse.DotNode:
			f.usage.all = true
		case *parse.VariableNode:
			if n.Ident[0] == "$" {
				f.usage.all = true
				f.usage.names = append(f.usage.names, n.Ident[1:]...)
			}
		case *parse.ListNode:
			if n != nil {
				children = n.Nodes
			}
		case *parse.ActionNode:
			children = []parse.Node{n.Pipe}
		case *parse.ChainNode:
			children = []parse.Node{n.Node}
		case *parse.IfNode:
			children = []parse.Node{n.Pipe, n.List, n.ElseList}
		case *parse.WithNode:
			children = []parse.Node{n.Pipe, n.List, n.ElseList}
		case *parse.RangeNode:
			n.List.Nodes = slices.Insert(n.List.Nodes, 0, newEmptyAction())
			children = []parse.Node{n.Pipe, n.List, n.ElseList}
		case *parse.PipeNode:
			for _, command := range n.Cmds {
				if len(command.Args) > 1+maxTemplateArguments {
					return fmt.Errorf("a call has more than %d arguments", maxTemplateArguments)
				}
				children = append(children, command.Args...)
			}
			insertMeters(n)
		}
		if err := f.instrument(children...); err != nil {
			return err
		}
	}
	return nil
}

// insertMeters turns {{f .a | g}} into {{f (.a | _meter) | _meter | g | _meter}}.
func insertMeters(pipe *parse.PipeNode) {
	var commands []*parse.CommandNode
	for _, command := range pipe.Cmds {
		for i, argument := range command.Args {
			if i > 0 && mayBeLarge(argument) {
				command.Args[i] = newPipe(newCommand(argument), newMeterCommand())
			}
		}
		commands = append(commands, command, newMeterCommand())
	}
	pipe.Cmds = commands
}

// mayBeLarge reports whether an argument must be passed through Pipeline.meter. It returns false
// for a nested pipeline, because insertMeters is called separately for each pipeline.
func mayBeLarge(argument parse.Node) bool {
	switch n := argument.(type) {
	case *parse.NumberNode, *parse.BoolNode, *parse.NilNode, *parse.PipeNode:
		return false
	case *parse.StringNode:
		return len(n.Text) > bytesPerStep
	}
	return true
}

func newPipe(commands ...*parse.CommandNode) *parse.PipeNode {
	return &parse.PipeNode{NodeType: parse.NodePipe, Cmds: commands}
}

func newCommand(argument parse.Node) *parse.CommandNode {
	return &parse.CommandNode{NodeType: parse.NodeCommand, Args: []parse.Node{argument}}
}

func newMeterCommand() *parse.CommandNode { return newCommand(parse.NewIdentifier(meterFunction)) }

// newEmptyAction returns {{""}}, which prints nothing but is metered like any other action.
func newEmptyAction() parse.Node {
	empty := &parse.StringNode{NodeType: parse.NodeString, Quoted: `""`}
	return &parse.ActionNode{NodeType: parse.NodeAction, Pipe: newPipe(newCommand(empty))}
}

// meter counts a value's size against the template's limit, and returns the value unchanged.
func (p *Pipeline) meter(value any) (any, error) {
	size, _ := measure(value)
	return value, p.chargeStep(float64(size))
}

// measure estimates the size of a value in bytes, and the number of keys and values that it
// contains.
func measure(value any) (size, count int) {
	add := func(v any) {
		s, c := measure(v)
		size += s
		count += c
	}
	switch value := value.(type) {
	case string:
		size = len(value)
	case []byte: // from methods such as Time.AppendFormat
		size, count = len(value), len(value)
	case *time.Location: // Printing a Location prints its internal tables, a few thousand fields.
		size, count = 1<<16, 1<<12
	case []any:
		for _, element := range value {
			add(element)
		}
	case map[string]any:
		for key, element := range value {
			add(key)
			add(element)
		}
	case map[string]string:
		for key, element := range value {
			add(key)
			add(element)
		}
	}
	const overheadBytes = 16
	return size + overheadBytes, count + 1
}

// render executes a template for the current entry. A label that the entry lacks is empty.
func (p *Pipeline) render(f *stageTemplate) ([]byte, error) {
	if !f.simple {
		return p.execute(f)
	}
	start := len(p.scratch)
	for _, piece := range f.pieces {
		if piece.label == "" {
			p.scratch = append(p.scratch, piece.text...)
			continue
		}
		value, _ := p.getLabel(piece.label)
		if _, err := (scratchWriter{p}).Write(value); err != nil {
			return nil, err
		}
	}
	return p.scratchFrom(start), nil
}

func (p *Pipeline) execute(f *stageTemplate) ([]byte, error) {
	t, err := p.bindTemplate(f)
	if err != nil {
		return nil, err
	}
	labels := map[string]string{}
	if f.usage.all {
		p.promoteFields(p.entry.Inferred)
		for _, l := range p.appendLabels(nil) {
			labels[string(l.Name)] = string(l.Value)
		}
	}
	for _, name := range f.usage.names {
		if value, ok := p.getLabel(name); ok {
			labels[name] = string(value)
		}
	}
	start := len(p.scratch)
	err = t.Execute(scratchWriter{p}, labels)
	return p.scratchFrom(start), err
}

// bindTemplate returns f as a template whose functions belong to p.
func (p *Pipeline) bindTemplate(f *stageTemplate) (*template.Template, error) {
	if p.template == nil {
		p.template = template.New("line").Option("missingkey=zero").Funcs(p.templateFunctions())
	}
	return p.template.AddParseTree("line", f.tree) // replaces the previous tree
}

// scratchWriter appends to a pipeline's scratch buffer, up to its limit.
type scratchWriter struct{ p *Pipeline }

func (w scratchWriter) Write(text []byte) (int, error) {
	if len(w.p.scratch)+len(text) > maxScratchBytes {
		w.p.limitErr = errTooMuchOutput
		return 0, errTooMuchOutput
	}
	w.p.scratch = append(w.p.scratch, text...)
	return len(text), nil
}
