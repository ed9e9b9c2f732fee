package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"dongne/internal/charset"
	"dongne/internal/serve"
)

const valueMax = 2000 // characters of a value or a note

// A kind of case is a file, KINDS/NAME.json; docs/desk.md has examples.
type kind struct {
	Name      string    `json:"name"`     // of the file, which does not say it
	Operator  bool      `json:"operator"` // whether who asks handles these cases; nor this
	Title     words     `json:"title"`
	Scope     string    `json:"scope"`     // who has it in his token handles these cases
	Anonymous bool      `json:"anonymous"` // nobody needs to log in to report it
	Fields    []field   `json:"fields"`
	Columns   []string  `json:"columns"` // of the table of the queue: "reason", "listing.title"
	Requests  []request `json:"requests,omitempty"`
}

// words are a text in the languages of the page.
type words struct {
	En string `json:"en"`
	Ko string `json:"ko"`
}

type field struct {
	Name     string   `json:"name"`
	Title    words    `json:"title"`
	Type     string   `json:"type"` // line, text, choice, or one of things, which is then kept as it was
	Choices  []choice `json:"choices,omitempty"`
	Required bool     `json:"required"`
	// When says when it is asked at all: {"reason": ["not_sent"], "listing": [""]} is if the reason is that one, and no listing is named.
	When map[string][]string `json:"when,omitempty"`
}

type choice struct {
	Value string `json:"value"`
	Title words  `json:"title"`
}

// A request is one to another service: a GET is a fact, which stands beside a case, any other an action, which an operator can have done. In it
// {payment} is what the reporter gave, {listing.seller} stands in what was kept of the listing, and {reporter} and {case} every case has. A case
// that lacks a value has no such request.
type request struct {
	Name    string          `json:"name"`
	Title   words           `json:"title"`
	Request string          `json:"request"` // "DELETE /market/listings/{listing}"
	Body    json.RawMessage `json:"body,omitempty"`
	Last    Step            `json:"last,omitzero"` // of an action, once it is filled; no file says it
}

var (
	nameForm    = regexp.MustCompile(`^[a-z][a-z0-9_]{0,31}$`)
	requestForm = regexp.MustCompile(`^(GET|POST|PUT|PATCH|DELETE) /\S+$`)
	placeholder = regexp.MustCompile(`\{([a-z0-9_]+(?:\.[a-zA-Z0-9_]+)*)\}`)
)

// readKind reads a file. Its error names the line.
func readKind(file string) (*kind, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	data, err = io.ReadAll(charset.NewDecoder(bytes.NewReader(data), charset.Encoding{}))
	if bad, is := errors.AsType[*charset.Error](err); is {
		return nil, fmt.Errorf("%s:%d: %v; save the file as UTF-8, or convert it: %s", file, bad.Line, bad.Problem, bad.Iconv())
	}
	var k kind
	var whole any
	if syntax, is := errors.AsType[*json.SyntaxError](json.Unmarshal(data, &whole)); is {
		return nil, fmt.Errorf("%s:%d: %w", file, 1+bytes.Count(data[:syntax.Offset], []byte("\n")), syntax)
	}
	if err := serve.Unmarshal(data, &k); err != nil {
		path, _, _ := strings.Cut(strings.TrimPrefix(serve.Detail(err), `"`), `"`) // it begins with where that is
		return nil, fmt.Errorf("%s:%d: %s", file, lineOf(data, path), serve.Detail(err))
	}
	if path, wrong := k.check(); wrong != "" {
		return nil, fmt.Errorf("%s:%d: %s: %s", file, lineOf(data, path), path, wrong)
	}
	k.Name, k.Operator = strings.TrimSuffix(filepath.Base(file), ".json"), false
	return &k, nil
}

// lineOf returns the line on which the value at a path begins or, if it is not there, the innermost value around its place.
func lineOf(data []byte, want string) int {
	dec, found := json.NewDecoder(bytes.NewReader(data)), int64(0)
	var walk func(path string)
	walk = func(path string) {
		token, _ := dec.Token()
		if rest, is := strings.CutPrefix(want, path); is && (path == "" || rest == "" || strings.ContainsAny(rest[:1], ".[")) {
			found = dec.InputOffset()
		}
		open, _ := token.(json.Delim) // 0: a value without parts
		for i := 0; open != 0 && dec.More(); i++ {
			part := fmt.Sprintf("%s[%d]", path, i)
			if open == '{' {
				key, _ := dec.Token()
				part = strings.TrimPrefix(fmt.Sprint(path, ".", key), ".")
			}
			walk(part)
		}
		if open != 0 {
			dec.Token()
		}
	}
	walk("")
	return 1 + bytes.Count(data[:found], []byte("\n"))
}

// check returns what is wrong first, and where, as fields[1].when; or "".
func (k *kind) check() (path, wrong string) {
	want := func(ok bool, at, format string, args ...any) {
		if !ok && wrong == "" {
			path, wrong = at, fmt.Sprintf(format, args...)
		}
	}
	titled := func(at string, title words) {
		want(title.En != "" && title.Ko != "", at+"title", "want a text in en and in ko")
	}
	names, requests := []string{"case", "reporter"}, []string{} // names of values, of which every case has these two, and of requests
	filled := func(at, template string) {
		for _, m := range placeholder.FindAllStringSubmatch(template, -1) {
			name, _, _ := strings.Cut(m[1], ".")
			want(slices.Contains(names, name), at, "there is no field %q", name)
		}
	}
	titled("", k.Title)
	want(k.Scope != "", "scope", "it must say who handles these cases")
	for i, f := range k.Fields {
		at, isThing := fmt.Sprintf("fields[%d].", i), things[f.Type] != nil
		titled(at, f.Title)
		want(nameForm.MatchString(f.Name) && !slices.Contains(names, f.Name), at+"name", "%q is there already, or is not a-z, 0-9 and _", f.Name)
		want(f.Type == "line" || f.Type == "text" || f.Type == "choice" || isThing, at+"type", "%q is none of line, text, choice, listing, message, payment and person", f.Type)
		want(!isThing || !k.Anonymous, at+"type", "who has not logged in cannot show a %s", f.Type)
		want((f.Type == "choice") == (len(f.Choices) > 0), at+"choices", "a choice has them, and nothing else")
		for j, c := range f.Choices {
			titled(fmt.Sprintf("%schoices[%d].", at, j), c.Title)
		}
		for _, on := range slices.Sorted(maps.Keys(f.When)) {
			before := slices.IndexFunc(k.Fields[:i], func(f field) bool { return f.Name == on })
			want(before >= 0, at+"when."+on, "no field before this one has that name")
			for _, value := range f.When[on] {
				want(value == "" || before >= 0 && k.Fields[before].has(value), at+"when."+on, "%q is no choice of it", value)
			}
		}
		names = append(names, f.Name)
	}
	for i, c := range k.Columns {
		filled(fmt.Sprintf("columns[%d]", i), "{"+c+"}")
	}
	for i, q := range k.Requests {
		at := fmt.Sprintf("requests[%d].", i)
		titled(at, q.Title)
		filled(at+"request", q.Request)
		filled(at+"body", string(q.Body))
		want(nameForm.MatchString(q.Name) && !slices.Contains(requests, q.Name), at+"name", "%q is there already, or is not a-z, 0-9 and _", q.Name)
		want(requestForm.MatchString(q.Request), at+"request", "want a method and a path, as in GET /pay/transfers/{payment}")
		requests = append(requests, q.Name)
	}
	return path, wrong
}

func (f field) has(value string) bool {
	return slices.ContainsFunc(f.Choices, func(c choice) bool { return c.Value == value })
}

// accept returns nil if a reporter may say this, by the kind's conditions; the error is a problem that names the field.
func (k *kind) accept(values map[string]string) error {
	unknown := maps.Clone(values)
	for _, f := range k.Fields {
		value, asked := values[f.Name], true
		for on, wanted := range f.When {
			asked = asked && slices.Contains(wanted, values[on])
		}
		switch {
		case value == "" && f.Required && asked:
			return invalid(f.Name, "it is needed")
		case value != "" && !asked:
			return invalid(f.Name, "it is not asked, by what else was said")
		case value != "" && f.Type == "choice" && !f.has(value):
			return invalid(f.Name, "%q is no choice", value)
		case utf8.RuneCountInString(value) > valueMax:
			return invalid(f.Name, "at most %d characters", valueMax)
		}
		delete(unknown, f.Name)
	}
	if len(unknown) > 0 {
		return invalid(slices.Min(slices.Collect(maps.Keys(unknown))), "%s has no such field", k.Name)
	}
	return nil
}

// fill returns the requests for which a case has the values, with them.
func (k *kind) fill(c *Case) []request {
	requests := []request{}
	for _, q := range k.Requests {
		whole := true
		put := func(template string, escape func(string) string) string {
			return placeholder.ReplaceAllStringFunc(template, func(name string) string {
				value := c.value(name[1 : len(name)-1])
				whole = whole && value != "" && value != "." && value != ".." // which would lead elsewhere, however they are written
				return escape(value)
			})
		}
		q.Request = put(q.Request, inURL)
		q.Body = json.RawMessage(put(string(q.Body), inJSON))
		q.Last = c.last(q.Name)
		if whole {
			requests = append(requests, q)
		}
	}
	return requests
}

func inURL(value string) string { return strings.ReplaceAll(url.QueryEscape(value), "+", "%20") }

func inJSON(value string) string {
	text, _ := json.Marshal(value)
	return string(text[1 : len(text)-1])
}

// rules are the kinds of a folder. Each request reads them anew; a file that has become wrong counts as it was last, and is reported.
type rules struct {
	folder string
	last   sync.Map // *kind by file
}

// read returns the kinds by name, and what is wrong in their files.
func (r *rules) read() (kinds map[string]kind, problems []string) {
	kinds, problems = map[string]kind{}, []string{}
	files, _ := filepath.Glob(filepath.Join(r.folder, "*.json"))
	for _, file := range files {
		k, err := readKind(file)
		if err != nil {
			problems = append(problems, err.Error())
			last, _ := r.last.Load(file)
			k, _ = last.(*kind)
		}
		if k != nil {
			r.last.Store(file, k)
			kinds[k.Name] = *k
		}
	}
	return kinds, problems
}
