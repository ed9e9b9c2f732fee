package aws

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

// ErrDenied means that the Security Token Service does not let this process assume its role.
// Retrying does not help until the role or its trust policy is changed.
var ErrDenied = errors.New("access denied")

// webIdentity exchanges a token for the keys of a role, with the action AssumeRoleWithWebIdentity of
// the Security Token Service (STS). The request is not signed, because the token authenticates it.
type webIdentity struct {
	endpoint, role, session string
	tokenFile               string // read for every request, because Kubernetes rotates it
}

func newWebIdentity(getenv func(string) string) (*Credentials, error) {
	endpoint, err := Endpoint(getenv, "STS")
	if err != nil {
		return nil, err
	}
	w := webIdentity{
		endpoint:  cmp.Or(endpoint, "https://sts."+Region(getenv)+".amazonaws.com"),
		role:      getenv("AWS_ROLE_ARN"),
		session:   cmp.Or(getenv("AWS_ROLE_SESSION_NAME"), "dongne"),
		tokenFile: getenv("AWS_WEB_IDENTITY_TOKEN_FILE"),
	}
	if w.role == "" {
		return nil, errors.New("AWS_WEB_IDENTITY_TOKEN_FILE requires AWS_ROLE_ARN")
	}
	return temporary(w.fetch), nil
}

func (w webIdentity) fetch(ctx context.Context) (keys Keys, expires time.Time, err error) {
	token, err := os.ReadFile(w.tokenFile)
	if err != nil {
		return keys, expires, fmt.Errorf("AWS_WEB_IDENTITY_TOKEN_FILE: %w", err)
	}
	form := url.Values{
		"Action":           {"AssumeRoleWithWebIdentity"},
		"Version":          {"2011-06-15"},
		"RoleArn":          {w.role},
		"RoleSessionName":  {w.session},
		"WebIdentityToken": {strings.TrimSpace(string(token))},
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, w.endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return keys, expires, err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	status, body, err := send(r)
	if err != nil {
		return keys, expires, err
	}
	if status != http.StatusOK {
		return keys, expires, w.responseError(status, body)
	}
	var response struct {
		Credentials struct {
			AccessKeyId, SecretAccessKey, SessionToken string
			Expiration                                 time.Time
		} `xml:"AssumeRoleWithWebIdentityResult>Credentials"`
	}
	if err := xml.Unmarshal(body, &response); err != nil {
		return keys, expires, fmt.Errorf("%s: decode the response: %w", w.endpoint, err)
	}
	c := response.Credentials
	return Keys{c.AccessKeyId, c.SecretAccessKey, c.SessionToken}, c.Expiration, nil
}

// responseError converts an error response from STS to an error. It omits the response's message,
// which might contain the token.
//
// Only AccessDenied is permanent. Other errors are worth a retry. For example, Kubernetes replaces
// an expired token, and the AWS SDK for Go retries even InvalidIdentityToken (see its
// credentials/stscreds/web_identity_provider.go).
func (w webIdentity) responseError(status int, body []byte) error {
	var response struct {
		Code string `xml:"Error>Code"`
	}
	xml.Unmarshal(body, &response) // if this fails, the error below still shows the status
	err := fmt.Errorf("%s returned %d %s", w.endpoint, status, response.Code)
	if response.Code == "AccessDenied" {
		return fmt.Errorf("%w: %w; check that the role %q (AWS_ROLE_ARN) exists, "+
			"and that its trust policy accepts the token", ErrDenied, err, w.role)
	}
	return err
}
