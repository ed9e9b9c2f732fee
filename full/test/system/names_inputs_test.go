//go:build system

package system

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/openapi"
	"dongne/full/internal/yaml"
)

// otherFields lists, by service, the text fields and parameters that never name a user.
var otherFields = map[string]string{
	"auth": `answer app audience backchannel_logout_uri challenge client client_id client_name
		client_secret code code_challenge code_challenge_method code_verifier cursor email
		endpoint error grant_type group groups id_token_hint id_token_signed_response_alg
		identity invitation iss key kind login_hint max_age name new_password next nonce
		password path post_logout_redirect_uri post_logout_redirect_uris prompt provider
		redirect_uri redirect_uris refresh_token request response_mode response_type return
		route scope second_factor session since state subject_token subject_token_type to token
		token_type_hint until`,
	"chat": `after auth before cursor endpoint event_id id image item last_event_id message name
		p256dh q reply_to room since subscription text ticket title type types url webhook`,
	"pay": `account after amount at counterparty currency cursor event_id expires_at from id ids key
		last_event_id memo per_day per_transfer reference to transfer types url utc_offset wait
		webhook`,
	"examples/market": `bought category cursor id ids mine photos q text title transfer`,
	"examples/desk":   `action day decided kind mine note`,
}

// otherInputs lists the inputs that could name a user on another route, but need no namingCase.
var otherInputs = []string{
	// These are always a login, or always an ID.
	"GET /auth/people ids", "GET /auth/people login", "GET /auth/login login", "POST /auth/login login",
	"POST /auth/signup login", "POST /auth/invitations/accept login", "PATCH /auth/account login",
	"POST /auth/password/forgotten login", "POST /auth/password/reset login",

	"GET /auth/users query",          // a substring search
	"POST /auth/login/callback user", // the profile from Apple
	"POST /chat/gossip (body)",
}

// TestEveryNameIsTested fails for a new text input until it has a namingCase, or is listed above.
func TestEveryNameIsTested(t *testing.T) {
	t.Parallel()
	known := slices.Clone(otherInputs)
	for _, c := range namingCases {
		known = append(known, c.input)
	}
	var all []string
	for dir, fields := range otherFields {
		for _, input := range listInputs(t, dir) {
			all = append(all, input)
			field := strings.Fields(input)[2]
			if !slices.Contains(known, input) && !slices.Contains(strings.Fields(fields), field) {
				t.Errorf("%s: add a namingCase if this names a user, or else add it to otherFields", input)
			}
		}
	}
	for _, input := range known {
		if !slices.Contains(all, input) {
			t.Errorf("%s: no spec has this input", input)
		}
	}
}

// listInputs returns "METHOD PATH FIELD" for each free-form text in the paths, queries and bodies of a
// service's spec. The service's own tests check that the spec has all its routes.
func listInputs(t *testing.T, dir string) (inputs []string) {
	text, err := os.ReadFile(dir + "/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	spec, err := openapi.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	for _, op := range spec.Operations() {
		var fields []string
		for _, p := range slices.Concat(op.Item.Get("parameters").Children(), op.Node.Get("parameters").Children()) {
			p, _ = spec.Deref(p) // Parse has checked the references
			if in := p.Get("in").Text(); in == "path" || in == "query" {
				fields = append(fields, textFields(spec, p.Get("name").Text(), p.Get("schema"))...)
			}
		}
		body, _ := spec.Deref(op.Node.Get("requestBody"))
		for _, content := range body.Get("content").Children() {
			fields = append(fields, textFields(spec, "(body)", content.Get("schema"))...)
		}
		for _, field := range fields {
			inputs = append(inputs, op.Method+" /"+path.Base(dir)+op.Path+" "+field)
		}
	}
	return inputs
}

// textFields returns the names of the strings in a schema, except for enums.
func textFields(spec *openapi.Document, name string, schema *yaml.Node) (fields []string) {
	if schema == nil {
		return nil
	}
	schema, _ = spec.Deref(schema)
	kind := schema.Get("type")
	if kind != nil && strings.Contains(string(kind.JSON()), "string") && schema.Get("enum") == nil {
		fields = append(fields, name)
	}
	for _, property := range schema.Get("properties").Children() {
		fields = append(fields, textFields(spec, property.Key, property)...)
	}
	parts := []*yaml.Node{schema.Get("items"), schema.Get("additionalProperties")}
	for _, keyword := range []string{"allOf", "anyOf", "oneOf"} {
		parts = append(parts, schema.Get(keyword).Children()...)
	}
	for _, part := range parts {
		fields = append(fields, textFields(spec, name, part)...)
	}
	return fields
}
