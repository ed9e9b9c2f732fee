package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/rawjson"
)

// Read parses a history in Jepsen's format, in EDN or JSON. The operations can be top-level values,
// or the elements of one vector. An operation without a time gets its index as its time, in
// milliseconds. Errors include the line number.
func Read(text []byte) (ops []Op, err error) {
	r := edn.NewReader(text)
	open := map[int]int{} // the line of each client process's open invocation
	for {
		value, line, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		op, err := readOp(value, len(ops))
		if err == nil && op.Process != Nemesis {
			err = trackInvocation(open, &op, line)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
		ops = append(ops, op)
	}
	if len(ops) == 0 {
		return nil, errors.New("the history contains no operations")
	}
	return ops, nil
}

// trackInvocation updates open, which maps each process to the line of its open invocation. An
// invocation adds an entry, and a completion removes the entry. It fails if a process has two open
// invocations, or completes an operation that it did not invoke.
func trackInvocation(open map[int]int, op *Op, line int) error {
	invokedLine, isOpen := open[op.Process]
	switch {
	case op.Type == Invoke && isOpen:
		return fmt.Errorf("process %d invokes an operation before its operation on line %d has completed",
			op.Process, invokedLine)
	case op.Type == Invoke:
		open[op.Process] = line
	case !isOpen:
		return fmt.Errorf("process %d completes an operation (%v) that it never invoked", op.Process, op.Type)
	default:
		delete(open, op.Process)
	}
	return nil
}

// readOp converts a JSON object to an operation.
func readOp(object json.RawMessage, index int) (Op, error) {
	if object[0] != '{' {
		return Op{}, fmt.Errorf("an operation must be a map, not %.40s", object)
	}
	op := Op{Index: index, Time: time.Duration(index) * time.Millisecond}
	typeText := "missing"
	for m := range rawjson.Members(object) {
		text, isText := rawjson.Text(m.Value)
		number, isInteger := rawjson.Integer(m.Value)
		switch name := string(m.Name); {
		case string(m.Value) == "null":
		case name == "type":
			typeText = string(m.Value)
			op.Type = Type(slices.Index(typeNames[:], text))
		case name == "time" && !isInteger:
			return Op{}, fmt.Errorf("the time must be an integer in nanoseconds, not %.40s", m.Value)
		case name == "time":
			op.Time = time.Duration(number)
		case name == "process" && isInteger && number >= 0:
			op.Process = int(number)
		case name == "process":
			op.Process = Nemesis // a process that is not a non-negative integer is the nemesis
		case name == "f":
			op.F = text
		case name == "value":
			op.Value = m.Value
		case name == "error":
			op.Error = readError(m.Value)
		case name == "code":
			op.CustomCode = number
		case name == "exception" && isText:
			op.Exception = text
		case name == "exception":
			op.Exception = string(m.Value)
		case name == "final?" || name == "final":
			op.Final = string(m.Value) == "true"
		case name == "node":
			op.Node = text
		}
	}
	// For an unknown type, slices.Index returned -1, which wraps to 255 in a Type.
	if int(op.Type) >= len(typeNames) || typeText == "missing" {
		return Op{}, fmt.Errorf(
			"the type of an operation must be invoke, ok, fail or info, but it is %.40s", typeText)
	}
	return op, nil
}

// readError parses an error whose EDN form was :name, [:name "text"] or "text". The conversion to
// JSON has turned keywords into strings, so a single string counts as a name unless it contains a
// space.
func readError(value json.RawMessage) Error {
	text, isText := rawjson.Text(value)
	parts := slices.Collect(rawjson.Elements(value))
	if len(parts) == 2 {
		name, _ := rawjson.Text(parts[0])
		message, _ := rawjson.Text(parts[1])
		return Error{name, message}
	}
	switch {
	case !isText:
		return Error{Text: string(value)}
	case strings.Contains(text, " "):
		return Error{Text: text}
	}
	return Error{Name: text}
}
