// Package aws provides credentials and request signing for the S3 and DynamoDB clients.
//
// [Environment] returns the [Credentials] that the variables in [Vars] select: static keys, a web
// identity, or a container credentials endpoint. Temporary credentials are refreshed before they
// expire. [Sign] signs a request with Signature Version 4.
package aws

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Keys are the credentials of a client.
type Keys struct {
	ID, Secret string
	Session    string // the session token of temporary keys; otherwise empty
}

// Sign adds the headers of AWS Signature Version 4 to a request. bodySum must be the result of Sum
// for the request's body. The signature covers the method, the path, the query, bodySum, and all
// headers that are set so far. See
// https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html.
func Sign(request *http.Request, k Keys, region, service, bodySum string, now time.Time) {
	timestamp := now.UTC().Format("20060102T150405Z")
	scope := timestamp[:8] + "/" + region + "/" + service + "/aws4_request"
	request.Header.Set("X-Amz-Date", timestamp)
	if k.Session != "" {
		request.Header.Set("X-Amz-Security-Token", k.Session)
	}
	headers := map[string]string{"host": request.URL.Host}
	for name, values := range request.Header {
		headers[strings.ToLower(name)] = strings.TrimSpace(values[0])
	}
	names := slices.Sorted(maps.Keys(headers))
	canonicalRequest := request.Method + "\n" + request.URL.EscapedPath() + "\n" + request.URL.RawQuery + "\n"
	for _, name := range names {
		canonicalRequest += name + ":" + headers[name] + "\n"
	}
	signedHeaders := strings.Join(names, ";")
	canonicalRequest += "\n" + signedHeaders + "\n" + bodySum

	key := []byte("AWS4" + k.Secret)
	for _, part := range strings.Split(scope, "/") {
		key = hmacSHA256(key, part)
	}
	stringToSign := "AWS4-HMAC-SHA256\n" + timestamp + "\n" + scope + "\n" + Sum([]byte(canonicalRequest))
	signature := hex.EncodeToString(hmacSHA256(key, stringToSign))
	request.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential="+k.ID+"/"+scope+
		",SignedHeaders="+signedHeaders+",Signature="+signature)
}

func hmacSHA256(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// Sum returns the SHA-256 of data in hex.
func Sum(data []byte) string {
	s := sha256.Sum256(data)
	return hex.EncodeToString(s[:])
}
