package bucket

import (
	"strings"
	"testing"
)

// This test sends no requests.
func TestEndpointVariables(t *testing.T) {
	const a, b = "http://127.0.0.1:1", "http://127.0.0.1:2"
	for _, c := range []struct{ query, specific, general, want string }{
		{"", "", a + "/", a + "/logs/"},
		{"", b, a, b + "/logs/"},
		{"?endpoint=" + b, "invalid", a, b + "/logs/"},
		{"?path_style=false", "", "http://localhost:1", "http://logs.localhost:1/"},
		{"", "http://me:hush@127.0.0.1:1", a, "AWS_ENDPOINT_URL_S3: want"},
		{"", "", "127.0.0.1:1", "AWS_ENDPOINT_URL: want"},
		{"", "", a + "/path", "want http://host:port"},
	} {
		env := map[string]string{
			"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret",
			"AWS_ENDPOINT_URL_S3": c.specific, "AWS_ENDPOINT_URL": c.general,
		}
		config, err := parseSpec("s3://logs"+c.query, func(name string) string { return env[name] })
		got := config.root
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || strings.Contains(got, "hush") {
			t.Errorf("%+v: parseSpec = %s", c, got)
		}
	}
}

func TestRedirectNamesTheRegion(t *testing.T) {
	b, _ := newScriptedBucket(t, respond(301, "", "X-Amz-Bucket-Region", "eu-west-1"))
	_, _, err := b.Get(t.Context(), "a", 0, -1)
	if err == nil || !strings.Contains(err.Error(), "region=eu-west-1") {
		t.Errorf("Get = %v, want an error with the bucket's region", err)
	}
}
