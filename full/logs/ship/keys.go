package ship

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"

	"dongne/full/internal/serve"
)

const minKeyBytes = 16

// Keys are secrets that permit sending lines and nothing else. They are for shippers that cannot
// refresh tokens. The zero value has no keys.
type Keys struct{ sums [][sha256.Size]byte }

// ParseKeys reads the keys of INGEST_KEYS, which are separated by commas.
func ParseKeys(list string) (Keys, error) {
	var k Keys
	for i, key := range strings.Split(list, ",") {
		key = strings.TrimSpace(key)
		if key == "" {
			continue
		}
		if len(key) < minKeyBytes {
			return Keys{}, fmt.Errorf("INGEST_KEYS: key %d has %d bytes; want at least %d",
				i+1, len(key), minKeyBytes)
		}
		k.sums = append(k.sums, sha256.Sum256([]byte(key)))
	}
	return k, nil
}

// contains reports whether secret is a key. It takes the same time for all secrets of the same length.
func (k Keys) contains(secret string) bool {
	sum, found := sha256.Sum256([]byte(secret)), 0
	for i := range k.sums {
		found |= subtle.ConstantTimeCompare(k.sums[i][:], sum[:])
	}
	return found == 1
}

// matchesHeader reports whether an Authorization header contains a key. The key can be a Bearer
// token, an ApiKey or a Basic password. Elastic's shippers use the scheme ApiKey, and send "id:key"
// in base64.
func (k Keys) matchesHeader(authorization string) bool {
	scheme, secret, _ := strings.Cut(authorization, " ")
	scheme, secret = strings.ToLower(scheme), strings.TrimSpace(secret)
	if scheme != "basic" && k.contains(secret) {
		return true
	}
	pair, err := base64.StdEncoding.DecodeString(secret)
	_, password, _ := strings.Cut(string(pair), ":")
	return err == nil && scheme != "bearer" && k.contains(password)
}

// authorize checks that the caller may send lines. Open mode allows anonymous callers.
func (h *handlers) authorize(w http.ResponseWriter, r *http.Request) error {
	authorization := r.Header.Get("Authorization")
	if authorization != "" && h.keys.matchesHeader(authorization) {
		return nil
	}
	if len(r.Header["X-User"]) == 0 {
		// In open mode, X-User identifies the caller, so give anonymous shippers a name. The
		// header is ignored if the service requires tokens.
		r.Header.Set("X-User", "shipper")
	}
	_, err := serve.Scope(r, writeScope)
	scheme, _, _ := strings.Cut(authorization, " ")
	if err != nil && authorization != "" && !strings.EqualFold(scheme, "bearer") {
		w.Header().Set("WWW-Authenticate", `Basic realm="logs"`)
		return serve.Problem(http.StatusUnauthorized, "key-unknown",
			"the key is not listed in INGEST_KEYS")
	}
	return err
}
