package servetest

import (
	"strings"
	"testing"
)

// checkBody checks a body against a schema, in a spec of the given version.
func checkBody(t *testing.T, version, schema, body string) error {
	t.Helper()
	d, err := ReadDocument([]byte("openapi: " + version + `
paths:
  /items/{id}:
    get:
      responses:
        2XX: { content: { application/json; charset=utf-8: { schema: { $ref: "#/components/schemas/S" } } } }
components:
  schemas:
    Base: { type: object, properties: { a: { type: integer } } }
    S: ` + schema))
	if err != nil {
		t.Fatalf("cannot parse the schema %s: %v", schema, err)
	}
	return d.Check(newExchange(201, body))
}

const refToBase = `$ref: "#/components/schemas/Base"`

func TestKeywords(t *testing.T) {
	// Each row has a schema, the bodies that match it, and the bodies that do not. The bodies in a
	// list are separated by spaces.
	for _, tt := range []struct{ schema, valid, invalid string }{
		{`{type: string, format: email, example: a, readOnly: true, title: T, x-a: 1}`, `"a"`, `1 null`},
		{`{type: integer, nullable: true}`, `1 1.0 null`, `1.5 "1"`},
		{`{type: string, enum: [a], nullable: true}`, `"a" null`, `"b"`},
		{`{allOf: [{` + refToBase + `}], nullable: true}`, `{} null`, `1 {"a":""}`},
		{`{minimum: 1, exclusiveMinimum: true, maximum: 3, exclusiveMaximum: false}`, `1.5 3 "a"`, `1 4`},
		{`{exclusiveMinimum: 1, exclusiveMaximum: 3}`, `2`, `1 3`},
		{`{multipleOf: 0.01}`, `19.99 0`, `0.001`},
		{`{const: 9007199254740993}`, `9007199254740993`, `9007199254740992`},
		{`{enum: [{a: [1]}, "1"]}`, `{"a":[1.0]} "1"`, `1 {"a":[]} [1]`},
		{`{minLength: 2, maxLength: 2}`, `"가나" 1`, `"a" "abc"`},
		{`{pattern: '^[\uAC00-\uD7A3]\\u0041$'}`, `"가\\u0041"`, `"가A"`},
		{`{allOf: [{minimum: 1}, {maximum: 2}]}`, `1`, `0 3`},
		{`{oneOf: [{type: integer}, {minimum: 2}]}`, `1 2.5`, `2 1.5`},
		{`{anyOf: [{type: integer}, {minimum: 2}]}`, `1 2`, `1.5`},
		{`{not: {type: string}}`, `1`, `"a"`},
		{`{if: {type: string}, then: {const: a}, else: {const: 1}}`, `"a" 1`, `"b" 2`},
		{`{uniqueItems: true, minItems: 1}`, `[1,"1"]`, `[] [{"a":1},{"a":1.0}]`},
		{`{prefixItems: [{type: string}], items: {type: integer}}`, `[] ["a",1]`, `[1] ["a","b"]`},
		{`{contains: {const: 1}, maxContains: 2}`, `[0,1] [1,1]`, `[0] [1,1,1]`},
		{`{properties: {a: true}, patternProperties: {^x: {const: 1}}, additionalProperties: {const: 2}}`,
			`{"a":0,"x":1,"b":2}`, `{"x":2} {"b":1}`},
		{`{allOf: [{` + refToBase + `}], properties: {b: {}}, unevaluatedProperties: false}`,
			`{"a":1,"b":1}`, `{"c":1}`},
		{`{if: {required: [a]}, then: {` + refToBase + `}, else: {properties: {b: {}}}, ` +
			`unevaluatedProperties: false}`, `{"a":1} {"b":1}`, `{"a":1,"b":1}`},
		{`{anyOf: [{` + refToBase + `}, {}], unevaluatedProperties: false}`, `{"a":1}`, `{"a":""}`},
		{`{propertyNames: {maxLength: 1}, maxProperties: 1}`, `{"a":1}`, `{"ab":1} {"a":1,"b":1}`},
		{`{dependentRequired: {a: [b]}, dependentSchemas: {c: {required: [d]}}}`,
			`{} {"a":1,"b":1}`, `{"a":1} {"c":1}`},
		{`{required: [a, b], properties: {a: {}, b: {writeOnly: true}}}`, `{"a":null}`, `{"b":1}`},
		{`{` + refToBase + `, required: [a]}`, `{"a":1}`, `{} 1`},
		{`{format: int32}`, `-2147483648`, `2147483648 1.5`},
		{`{format: int64}`, `9223372036854775807`, `9223372036854775808`},
		{`{format: date}`, `"2026-02-28" 1`, `"2026-02-30"`},
		{`{format: time}`, `"10:00:00.5+09:00"`, `"10:00" "9:00:00Z"`},
		{`{format: date-time}`, `"2026-02-28t10:00:00.5z"`,
			`"2026-02-28T9:00:00Z" "2026-02-28T10:00:00,5Z" "2026-02-28T10:00:00+24:00"`},
		{`{format: uuid}`, `"123e4567-e89b-12d3-a456-426614174000"`, `"123e4567"`},
		{`{format: uri}`, `"https://a.example/b"`, `"/b"`},
		{`{format: ipv4}`, `"10.0.0.1"`, `"::1" "a"`},
		{`{format: byte}`, `"YQ=="`, `"YQ"`},
	} {
		for body := range strings.FieldsSeq(tt.valid) {
			if err := checkBody(t, "3.1.0", tt.schema, body); err != nil {
				t.Errorf("%s rejects %s: %v", tt.schema, body, err)
			}
		}
		for body := range strings.FieldsSeq(tt.invalid) {
			if err := checkBody(t, "3.1.0", tt.schema, body); err == nil || isUncheckable(err) {
				t.Errorf("%s with %s: got %v, want a mismatch", tt.schema, body, err)
			}
		}
	}
}

// A field must be declared by one of the schemas that its object matches, even if none of them has
// "additionalProperties: false".
func TestUndeclaredFields(t *testing.T) {
	const declaresB = `{properties: {b: {}}}`
	// Each row has a schema, a valid body, an invalid body, and the undeclared field in that
	// invalid body.
	for _, tt := range []struct{ schema, valid, invalid, field string }{
		{`{` + refToBase + `}`, `{"a":1}`, `{"a":1,"x":null}`, "body.x"},
		{`{items: {` + refToBase + `}}`, `[{"a":1}]`, `[{},{"x":1}]`, "body[1].x"},
		{`{additionalProperties: {` + refToBase + `}}`, `{"any":{"a":1}}`, `{"any":{"x":1}}`, "body.any.x"},
		{`{properties: {free: {type: object}}}`, `{"free":{"x":{"y":1}}}`, `{"x":1}`, "body.x"},
		{`{properties: {b: ` + declaresB + `}, additionalProperties: true}`,
			`{"x":{"y":1}}`, `{"b":{"x":1}}`, "body.b.x"},
		{`{properties: {}, patternProperties: {^y: {}}}`, `{"yes":1}`, `{"x":1}`, "body.x"},
		{`{allOf: [{` + refToBase + `}, ` + declaresB + `]}`, `{"a":1,"b":1}`, `{"x":1}`, "body.x"},
		{`{allOf: [{properties: {n: {` + refToBase + `}}}, {properties: {n: ` + declaresB + `}}]}`,
			`{"n":{"a":1,"b":1}}`, `{"n":{"x":1}}`, "body.n.x"},
		{`{anyOf: [{` + refToBase + `}, ` + declaresB + `]}`, `{"a":1,"b":1}`, `{"a":"","b":1}`, "body.a"},
		{`{oneOf: [{` + refToBase + `, required: [a]}, {properties: {b: {}}, required: [c]}]}`,
			`{"a":1}`, `{"a":1,"b":1}`, "body.b"},
	} {
		if err := checkBody(t, "3.1.0", tt.schema, tt.valid); err != nil {
			t.Errorf("%s rejects %s: %v", tt.schema, tt.valid, err)
		}
		err := checkBody(t, "3.1.0", tt.schema, tt.invalid)
		if want := tt.field + " is not in the schema"; err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s with %s: got error %v, want %q", tt.schema, tt.invalid, err, want)
		}
	}
}

func TestVersion30IgnoresSiblingsOfRef(t *testing.T) {
	if err := checkBody(t, "3.0.3", `{`+refToBase+`, required: [a]}`, `{}`); err != nil {
		t.Error(err)
	}
}

// A constraint that cannot be checked is an error, even inside "not" or "anyOf", where an ordinary
// mismatch would be accepted.
func TestUncheckable(t *testing.T) {
	const self = `$ref: "#/components/schemas/S"`
	// Each body is listed with the schemas that cannot be checked against it.
	for body, schemas := range map[string][]string{
		`1`: {
			`{maxLenght: 1}`, `{maximum: five}`, `{multipleOf: 0}`, `{pattern: "^(?=a)"}`,
			`{type: bool}`, `{type: [string, null]}`, `{required: true}`, `{unevaluatedItems: false}`,
			`{$ref: "https://a.example/s.json"}`, `{` + self + `}`,
			`{enum: 1}`, `{pattern: [a-z]}`, `{format: [date]}`,
		},
		`{"a":1}`: {
			`{dependentRequired: [a]}`, `{dependentRequired: {a: b}}`, `{properties: {}, ` + self + `}`,
			`{unevaluatedProperties: false, allOf: [{maxLenght: 1}]}`,
			`{unevaluatedProperties: false, ` + self + `}`,
		},
		`[1]`:        {`{uniqueItems: "false"}`},
		`1e99999999`: {`{maximum: 1}`},
	} {
		for _, schema := range schemas {
			// The schema replaces the % in each wrapper. Both wrappers would accept a body that
			// merely fails to match the schema.
			for _, wrapper := range []string{`{not: %}`, `{anyOf: [%, {}]}`} {
				schema := strings.Replace(wrapper, "%", schema, 1)
				err := checkBody(t, "3.1.0", schema, body)
				if !isUncheckable(err) || !strings.Contains(err.Error(), "line 10") {
					t.Errorf("%s: Check() = %v, want an uncheckable error on line 10", schema, err)
				}
			}
		}
	}
}
