package api

import (
	"context"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"

	"dongne/full/internal/serve"
	"dongne/full/internal/units"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"
)

// parseRequest builds a ledger request from the path, the If-Match header and the JSON body. It
// decodes the JSON into *body. The parameter key is the idempotency key, or "" if there is none. If
// the request is invalid, the returned error is the response to send to the client.
func parseRequest[B Body](
	r *http.Request, caller serve.Identity, key string, body *B,
) (ledger.Request, error) {
	target, err := parseTarget(r)
	if err != nil {
		return ledger.Request{}, err
	}
	if err := serve.Decode(r, body); err != nil {
		return ledger.Request{}, err
	}
	action, err := (*body).Action(target, "")
	if err != nil {
		return ledger.Request{}, err
	}
	req := ledger.Request{By: caller.User, Privileged: caller.May(ScopeWrite), Action: action}
	if key != "" {
		req.Key = ledger.NewKey(caller.User, key)
	}
	if err := checkIfMatchApplies(&req, target.Version); err != nil {
		return ledger.Request{}, err
	}
	return req, nil
}

// Target holds the parts of a request that come from its path and headers.
type Target struct {
	Account  string
	Transfer ledger.ID
	Version  uint32 // the account version that If-Match requires, or 0 for any version
}

// parseTarget reads the path and the If-Match header. A malformed transfer ID is reported as 404.
func parseTarget(r *http.Request) (Target, error) {
	target := Target{Account: r.PathValue("account")}
	if text := r.PathValue("transfer"); text != "" {
		id, ok := ledger.ParseTransfer(text)
		if !ok {
			return Target{}, serve.Problem(http.StatusNotFound, ledger.TransferUnknown.String(),
				"transfer not found: %q", text)
		}
		target.Transfer = id
	}
	version, err := parseIfMatch(r.Header)
	if err != nil {
		return Target{}, err
	}
	target.Version = version
	return target, nil
}

// checkControlCharacters rejects a request whose memo or reference contains a control character,
// because some webhook receivers cannot store such characters. Line breaks are allowed.
//
// It accepts a retry of a request that was recorded before this rule existed, so that the retry
// gets its original response. To recognize a retry, it reads the log. The returned error is
// therefore either a 400 response that names the field, or the error from reading the log.
func checkControlCharacters(
	ctx context.Context, n *node.Node, req *ledger.Request, prefix string,
) error {
	forbidden := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\r' }
	subject := req.Subject()
	var field string
	switch {
	case strings.ContainsFunc(subject.Memo, forbidden):
		field = "memo"
	case strings.ContainsFunc(subject.Reference, forbidden):
		field = "reference"
	default:
		return nil
	}
	used, err := n.KeyUsed(ctx, req)
	if err != nil {
		return err
	}
	if used {
		return nil
	}
	return invalidField(prefix+field, "must not contain control characters other than line breaks")
}

// checkIfMatchApplies returns an error if If-Match requires a version, but the request does not
// have exactly one account to compare that version with. A version of 0 means that no version is
// required.
func checkIfMatchApplies(req *ledger.Request, version uint32) error {
	if version == 0 {
		return nil
	}
	subject := req.Subject()
	payers := 0
	for _, leg := range subject.Legs {
		if leg.Amount < 0 {
			payers++
		}
	}
	actionHasVersion := subject.IfVersion == version // some actions do not support If-Match
	hasOneAccount := subject.Account != "" || payers == 1
	if actionHasVersion && hasOneAccount {
		return nil
	}
	return serve.Problem(http.StatusBadRequest, "if-match-invalid",
		"If-Match is supported only for updating an account, "+
			"and for creating a transfer with one paying account")
}

// parseIfMatch returns the account version that the If-Match header requires. It returns 0 if the
// header is absent or "*".
func parseIfMatch(h http.Header) (uint32, error) {
	values := h["If-Match"]
	if len(values) == 0 {
		return 0, nil
	}
	if len(values) == 1 {
		if values[0] == "*" {
			return 0, nil
		}
		if version, ok := parseETag(values[0]); ok {
			return version, nil
		}
	}
	return 0, serve.Problem(http.StatusBadRequest, "if-match-invalid",
		`If-Match must be * or a single account ETag in quotes, such as "v7"`)
}

// accountETag returns the ETag for an account's version, such as "v7" with the quotes.
func accountETag(account *ledger.Account) string {
	return `"v` + strconv.FormatUint(uint64(account.Version), 10) + `"`
}

// parseETag returns the version in an ETag from accountETag, or false for any other text.
func parseETag(etag string) (version uint32, ok bool) {
	digits, hasPrefix := strings.CutPrefix(etag, `"v`)
	digits, hasSuffix := strings.CutSuffix(digits, `"`)
	if !hasPrefix || !hasSuffix || strings.HasPrefix(digits, "0") {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 32)
	return uint32(n), err == nil
}

// clientHasETag reports whether the If-None-Match header matches the ETag.
func clientHasETag(h http.Header, etag string) bool {
	for candidate := range strings.SplitSeq(strings.Join(h["If-None-Match"], ","), ",") {
		candidate = strings.TrimSpace(candidate)
		if candidate == "*" || strings.TrimPrefix(candidate, "W/") == etag {
			return true
		}
	}
	return false
}

// prefers reports whether the Accept header names the media type, and gives JSON no higher weight.
// A wildcard counts only for JSON, which is the default. The most specific entry for a type
// decides, and the weight 0 rules it out (RFC 9110, section 12.5.1).
func prefers(h http.Header, mediaType string) bool {
	weights := map[string]float64{}
	for entry := range strings.SplitSeq(strings.Join(h["Accept"], ","), ",") {
		// If only a parameter is malformed, the name is still returned.
		name, parameters, _ := mime.ParseMediaType(entry)
		weight, err := strconv.ParseFloat(parameters["q"], 64)
		if err != nil {
			weight = 1
		}
		weights[name] = max(weights[name], weight)
	}
	wanted := weights[mediaType]
	for _, name := range []string{"application/json", "application/*", "*/*"} {
		if weight, found := weights[name]; found {
			return wanted > 0 && wanted >= weight
		}
	}
	return wanted > 0
}

const maxWaitParameter = 30 * time.Second

// parseWait parses the wait query parameter, which is how long a request may wait for an earlier
// one with the same idempotency key. It returns 0 if the parameter is absent.
func parseWait(r *http.Request) (time.Duration, error) {
	if r.URL.RawQuery == "" {
		return 0, nil
	}
	text := r.URL.Query().Get("wait")
	if text == "" {
		return 0, nil
	}
	wait, err := units.ParseDuration(text)
	if err != nil || wait < 0 || wait > maxWaitParameter {
		return 0, serve.Invalid("wait", "%q is not a duration of at most %v, such as 10s",
			text, maxWaitParameter)
	}
	return wait, nil
}
