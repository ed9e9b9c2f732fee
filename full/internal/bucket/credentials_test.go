package bucket

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/aws"
)

// The bucket must sign its requests with the keys from the container credentials endpoint. One test
// server acts both as that endpoint (at /v1) and as S3.
func TestContainerCredentials(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/v1" && r.Header.Get("Authorization") == "hush":
			fmt.Fprintf(w, `{"AccessKeyId":"given","SecretAccessKey":"s","Token":"t","Expiration":%q}`,
				time.Now().Add(time.Hour).Format(time.RFC3339))
		case strings.Contains(r.Header.Get("Authorization"), "Credential=given/") &&
			r.Header.Get("X-Amz-Security-Token") == "t":
			w.Header().Set("ETag", `"new"`)
		default:
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer server.Close()
	b := mustOpen(t, "s3://logs?endpoint="+server.URL, "", func(name string) string {
		return map[string]string{
			"AWS_CONTAINER_CREDENTIALS_FULL_URI": server.URL + "/v1",
			"AWS_CONTAINER_AUTHORIZATION_TOKEN":  "hush",
		}[name]
	})
	if tag, err := b.Put(t.Context(), "a", []byte("x"), When{}); tag != `"new"` || err != nil {
		t.Errorf("Put = %s, %v; want the tag \"new\"", tag, err)
	}
}

func TestDeniedRoleIsNotRetried(t *testing.T) {
	if isTemporary(fmt.Errorf("cannot get credentials: %w", aws.ErrDenied)) {
		t.Error("isTemporary(aws.ErrDenied) = true, want false")
	}
}
