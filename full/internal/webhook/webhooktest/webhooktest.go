// Package webhooktest verifies webhook signatures in tests, the way a receiver would.
package webhooktest

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
)

// Verify returns an error unless the request has a valid signature for secret. It is implemented
// from the specification, independently of package webhook.
func Verify(secret string, h http.Header, body []byte) error {
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	if err != nil {
		return err
	}
	var content bytes.Buffer
	fmt.Fprintf(&content, "%s.%s.%s", h.Get("webhook-id"), h.Get("webhook-timestamp"), body)
	mac := hmac.New(sha256.New, key)
	mac.Write(content.Bytes())
	want := mac.Sum(nil)
	for signature := range strings.SplitSeq(h.Get("webhook-signature"), " ") {
		version, text, _ := strings.Cut(signature, ",")
		got, err := base64.StdEncoding.DecodeString(text)
		if version == "v1" && err == nil && hmac.Equal(got, want) {
			return nil
		}
	}
	return fmt.Errorf("none of the signatures %q is valid for %q",
		h.Get("webhook-signature"), content.String())
}
