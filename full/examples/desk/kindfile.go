package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"dongne/full/internal/charset"
	"dongne/full/internal/disk"
	"dongne/full/internal/serve"
)

var (
	namePattern    = regexp.MustCompile(`^[a-z][a-z0-9_]{0,31}$`)
	requestPattern = regexp.MustCompile(`^(GET|POST|PUT|PATCH|DELETE) /\S+$`)
)

// A kindLoader reads the kinds from a directory. Every request reads the files again, so an edit
// takes effect without a restart.
type kindLoader struct {
	dir       string
	lastValid sync.Map // the last valid *kind of each file, by path
}

// load returns the kinds by name, and the errors in their files. If a file has become invalid, its
// last valid version stays in effect.
func (l *kindLoader) load() (map[string]kind, []string) {
	kinds, problems := map[string]kind{}, []string{}
	files, _ := disk.Glob(l.dir, "*.json") // the pattern is valid
	for _, file := range files {
		k, err := readKind(file)
		if err != nil {
			problems = append(problems, err.Error())
			last, _ := l.lastValid.Load(file)
			k, _ = last.(*kind)
		}
		if k != nil {
			l.lastValid.Store(file, k)
			kinds[k.Name] = *k
		}
	}
	return kinds, problems
}

// readKind reads and validates the file of a kind. If the content is invalid, the error includes
// the line number.
func readKind(file string) (*kind, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	data, err = io.ReadAll(charset.NewDecoder(bytes.NewReader(data), charset.Encoding{}))
	if encodingErr, ok := errors.AsType[*charset.Error](err); ok {
		return nil, fmt.Errorf("%s:%d: %s; save the file as UTF-8",
			file, encodingErr.Line, encodingErr.Reason())
	}
	err = json.Unmarshal(data, new(any)) // only to get the offset of a syntax error
	if syntaxErr, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, fmt.Errorf("%s:%d: %w", file, lineAt(data, syntaxErr.Offset), syntaxErr)
	}

	var k kind
	if err := serve.Unmarshal(data, &k); err != nil {
		detail := serve.Detail(err) // starts with the quoted path of the invalid value
		path, _, _ := strings.Cut(strings.TrimPrefix(detail, `"`), `"`)
		return nil, fmt.Errorf("%s:%d: %s", file, findLine(data, path), detail)
	}
	var v kindValidator
	v.checkKind(&k)
	if v.message != "" {
		return nil, fmt.Errorf("%s:%d: %s: %s", file, findLine(data, v.path), v.path, v.message)
	}
	k.Name = strings.TrimSuffix(filepath.Base(file), ".json")
	k.Operator = false
	return &k, nil
}

// lineAt returns the number of the line in data that contains the byte at the given offset.
func lineAt(data []byte, offset int64) int {
	return 1 + bytes.Count(data[:offset], []byte("\n"))
}

// findLine returns the number of the line on which a JSON value starts. The target is the value's
// path, such as "fields[1].when". If there is no such value, findLine returns the line of the
// closest enclosing value.
func findLine(data []byte, target string) int {
	decoder := json.NewDecoder(bytes.NewReader(data))
	var offset int64
	var walk func(path string)
	walk = func(path string) {
		token, _ := decoder.Token() // the caller has checked the syntax
		if containsPath(path, target) {
			offset = decoder.InputOffset()
		}
		delim, ok := token.(json.Delim)
		if !ok {
			return // neither an object nor an array
		}
		for i := 0; decoder.More(); i++ {
			child := fmt.Sprintf("%s[%d]", path, i)
			if delim == '{' {
				key, _ := decoder.Token()
				child = strings.TrimPrefix(fmt.Sprint(path, ".", key), ".")
			}
			walk(child)
		}
		decoder.Token() // the closing delimiter
	}
	walk("")
	return lineAt(data, offset)
}

// containsPath reports whether the JSON path inner is equal to the path outer, or is nested in it.
func containsPath(outer, inner string) bool {
	return outer == "" || outer == inner ||
		strings.HasPrefix(inner, outer+".") || strings.HasPrefix(inner, outer+"[")
}

// A kindValidator checks the definition of a kind, and records the first error.
type kindValidator struct {
	path    string // where the error is, such as fields[1].when
	message string // empty if there is no error
}

// require records an error at the given path if ok is false. Only the first error is kept.
func (v *kindValidator) require(ok bool, path, format string, args ...any) {
	if !ok && v.message == "" {
		v.path = path
		v.message = fmt.Sprintf(format, args...)
	}
}

func (v *kindValidator) checkKind(k *kind) {
	v.checkTitle("title", k.Title)
	v.require(k.Scope != "", "scope", "must name the scope that operators need, such as admin")

	valueNames := []string{"case", "reporter"} // every case has these two values
	for i, f := range k.Fields {
		path := fmt.Sprintf("fields[%d]", i)
		v.checkTitle(path+".title", f.Title)
		v.checkName(path+".name", f.Name, valueNames)
		v.checkFieldType(path, f, k.Anonymous)
		v.checkConditions(path+".when", f.When, k.Fields[:i])
		valueNames = append(valueNames, f.Name)
	}
	for i, column := range k.Columns {
		v.checkPlaceholders(fmt.Sprintf("columns[%d]", i), "{"+column+"}", valueNames)
	}
	v.checkPlaceholders("announce", k.Announce, valueNames[2:]) // the case does not exist yet
	v.require(k.Announce == "" || requestPattern.MatchString("POST "+k.Announce), "announce",
		"must be a path that starts with /")

	var requestNames []string
	for i, r := range k.Requests {
		path := fmt.Sprintf("requests[%d]", i)
		v.checkTitle(path+".title", r.Title)
		v.checkPlaceholders(path+".request", r.Request, valueNames)
		v.checkPlaceholders(path+".body", string(r.Body), valueNames)
		v.checkName(path+".name", r.Name, requestNames)
		v.require(requestPattern.MatchString(r.Request), path+".request",
			"must be a method and a path, such as GET /pay/transfers/{payment}")
		v.checkRequestConditions(path+".when", r.When, k.Fields)
		requestNames = append(requestNames, r.Name)
	}
}

func (v *kindValidator) checkTitle(path string, t title) {
	v.require(t.En != "" && t.Ko != "", path, `must have both "en" and "ko"`)
}

// checkName checks that a name is well-formed and not in use.
func (v *kindValidator) checkName(path, name string, used []string) {
	v.require(namePattern.MatchString(name), path,
		"%q is not a valid name; use 1 to 32 of a-z, 0-9 and _, starting with a letter", name)
	v.require(!slices.Contains(used, name), path, "the name %q is already in use", name)
}

// checkFieldType checks the type and the choices of the field at path.
func (v *kindValidator) checkFieldType(path string, f field, anonymous bool) {
	isChoice := f.Type == "choice"
	v.require(f.Type == "line" || f.Type == "text" || isChoice || f.isResource(), path+".type",
		"unknown type %q; use line, text, choice, listing, message, payment or person", f.Type)
	v.require(!f.isResource() || !anonymous, path+".type",
		"an anonymous kind cannot have a %s field, because fetching one needs a login", f.Type)
	v.require(isChoice == (len(f.Choices) > 0), path+".choices",
		"must be set for a field of type choice, and for no other type")
	for i, c := range f.Choices {
		v.checkTitle(fmt.Sprintf("%s.choices[%d].title", path, i), c.Title)
	}
}

// checkConditions checks the "when" conditions of a field. Each condition must name an earlier
// field, and each value in it must be empty or one of that earlier field's choices.
func (v *kindValidator) checkConditions(path string, when map[string][]string, earlier []field) {
	for _, name := range slices.Sorted(maps.Keys(when)) {
		i := slices.IndexFunc(earlier, func(f field) bool { return f.Name == name })
		v.require(i >= 0, path+"."+name, "there is no field %q before this field", name)
		if i < 0 {
			continue
		}
		for _, value := range when[name] {
			v.require(value == "" || earlier[i].hasChoice(value), path+"."+name,
				"%q is not a choice of field %q", value, name)
		}
	}
}

// checkRequestConditions checks that each "when" condition of a request is about a resource.
func (v *kindValidator) checkRequestConditions(path string, when map[string][]string, fields []field) {
	for _, placeholder := range slices.Sorted(maps.Keys(when)) {
		name, inner, _ := strings.Cut(placeholder, ".")
		isResource := func(f field) bool { return f.Name == name && f.isResource() }
		v.require(inner != "" && slices.ContainsFunc(fields, isResource), path,
			"%q is not a value in a field's resource, such as payment.status", placeholder)
	}
}

// checkPlaceholders checks that each placeholder in a template refers to one of valueNames.
func (v *kindValidator) checkPlaceholders(path, template string, valueNames []string) {
	for _, match := range placeholderPattern.FindAllStringSubmatch(template, -1) {
		name, _, _ := strings.Cut(match[1], ".")
		v.require(slices.Contains(valueNames, name), path, "there is no field %q", name)
	}
}
