package token

import (
	"errors"
	"testing"
)

// TestActor: an act claim is read or rejected, but never ignored.
func TestActor(t *testing.T) {
	const rest = `{"iss":"i","aud":"a","sub":"s","jti":"j","iat":1,"exp":2,`
	c, err := readClaims(rest + `"act":{"iss":"other","sub":"shop","act":{"sub":"earlier"}}}`)
	if err != nil || c.Actor != "shop" {
		t.Errorf("readClaims = %+v, %v; want the actor shop", c, err)
	}
	for _, act := range []string{`"act":{}`, `"act":null`, `"act":"shop"`, `"act":{"sub":""}`,
		`"act":{"sub":"a\n"}`, `"act":{"Sub":"shop"}`, `"Act":{"sub":"shop"}`} {
		if c, err := readClaims(rest + act + "}"); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: readClaims = %+v, %v; want ErrMalformed", act, c, err)
		}
	}
}
