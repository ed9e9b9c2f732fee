package token

import (
	"errors"
	"testing"
)

// An act claim must never be ignored, or the token would look like one that the user sent directly.
func TestActClaimIsReadOrRejected(t *testing.T) {
	const prefix = `{"iss":"i","aud":"a","sub":"s","jti":"j","iat":1,"exp":2,`
	c, err := readClaims(prefix + `"act":{"iss":"other","sub":"shop","act":{"sub":"earlier"}}}`)
	if err != nil || c.Actor != "shop" {
		t.Errorf("readClaims = %+v, %v; want the actor shop", c, err)
	}
	for _, act := range []string{`"act":{}`, `"act":null`, `"act":"shop"`, `"act":{"sub":""}`,
		`"act":{"sub":"a\n"}`, `"act":{"Sub":"shop"}`, `"Act":{"sub":"shop"}`} {
		if c, err := readClaims(prefix + act + "}"); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: readClaims = %+v, %v; want ErrMalformed", act, c, err)
		}
	}
}
