package token

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"slices"
)

const (
	coordinateBytes     = 32 // for both P-256 and Ed25519
	es256SignatureBytes = 2 * coordinateBytes
	// maxKeyAttempts limits how many P-256 scalars Generate tries. Only one random scalar in 2^32
	// is out of range, so reaching the limit means that the random source is broken.
	maxKeyAttempts = 64
)

// Key is a public key. Callers must not modify it.
type Key struct {
	ID     string           // kid; for our own keys, the RFC 7638 thumbprint
	Alg    Alg              // determines the type of Public
	Public crypto.PublicKey // *ecdsa.PublicKey on P-256, ed25519.PublicKey, or *rsa.PublicKey for RS256
}

// NewKey returns a Key whose ID is its thumbprint. It fails unless public is an *ecdsa.PublicKey on
// P-256 or an ed25519.PublicKey, and is a valid point.
func NewKey(public crypto.PublicKey) (*Key, error) {
	k := &Key{Public: public}
	switch p := public.(type) {
	case *ecdsa.PublicKey:
		k.Alg = ES256
		if p == nil || p.Curve != elliptic.P256() {
			return nil, errors.New("token: the ECDSA key does not use the curve P-256")
		}
		if _, err := p.ECDH(); err != nil { // checks that the point is on the curve
			return nil, errors.New("token: the key is not a point on P-256")
		}
	case ed25519.PublicKey:
		k.Alg = EdDSA
		if !validEd25519(p) {
			return nil, errors.New("token: the key is not a valid Ed25519 point, or has small order")
		}
	default:
		return nil, fmt.Errorf("token: unsupported key type %T; want a key for %s or %s",
			public, ES256, EdDSA)
	}
	k.ID = k.thumbprint()
	return k, nil
}

// Equal reports whether k and other have the same ID, algorithm and public key.
func (k *Key) Equal(other *Key) bool {
	public, ok := k.Public.(interface{ Equal(crypto.PublicKey) bool })
	return k.ID == other.ID && k.Alg == other.Alg && ok && public.Equal(other.Public)
}

// thumbprint returns the SHA-256 thumbprint of RFC 7638, section 3. It hashes the required JWK
// members, sorted by name and without white space.
func (k *Key) thumbprint() string {
	x, y := k.coordinates()
	text := fmt.Sprintf(`{"crv":"Ed25519","kty":"OKP","x":"%s"}`, x)
	if k.Alg == ES256 {
		text = fmt.Sprintf(`{"crv":"P-256","kty":"EC","x":"%s","y":"%s"}`, x, y)
	}
	sum := sha256.Sum256([]byte(text))
	return base64url.EncodeToString(sum[:])
}

// coordinates returns the JWK members x and y. An Ed25519 key has no y.
func (k *Key) coordinates() (x, y string) {
	switch p := k.Public.(type) {
	case *ecdsa.PublicKey:
		point, err := p.Bytes() // uncompressed form: 0x04, x, y
		if err != nil {
			panic("token: invalid curve point: " + err.Error())
		}
		return base64url.EncodeToString(point[1 : 1+coordinateBytes]),
			base64url.EncodeToString(point[1+coordinateBytes:])
	case ed25519.PublicKey:
		return base64url.EncodeToString(p), ""
	}
	panic(fmt.Sprintf("token: unsupported key type %T", k.Public))
}

// verify checks a signature over text.
func (k *Key) verify(text string, signature []byte) error {
	switch p := k.Public.(type) {
	case *ecdsa.PublicKey:
		if len(signature) != es256SignatureBytes {
			return fmt.Errorf("%w: %d bytes, want %d", ErrSignature, len(signature), es256SignatureBytes)
		}
		digest := sha256.Sum256([]byte(text))
		r, s := signature[:coordinateBytes], signature[coordinateBytes:]
		// VerifyASN1 also checks that r and s are in [1, n-1].
		if k.Alg == ES256 && ecdsa.VerifyASN1(p, digest[:], encodeDER(r, s)) {
			return nil
		}
	case ed25519.PublicKey:
		if k.Alg == EdDSA && len(p) == ed25519.PublicKeySize && ed25519.Verify(p, []byte(text), signature) {
			return nil
		}
	case *rsa.PublicKey:
		digest := sha256.Sum256([]byte(text))
		if k.Alg == RS256 && rsa.VerifyPKCS1v15(p, crypto.SHA256, digest[:], signature) == nil {
			return nil
		}
	}
	return ErrSignature
}

// encodeDER encodes the two halves of an ECDSA signature, r and s, as the DER SEQUENCE of two
// INTEGERs that crypto/ecdsa expects.
func encodeDER(r, s []byte) []byte {
	// In DER, 0x30 is the tag of a SEQUENCE and 2 is the tag of an INTEGER. A length byte follows
	// each tag.
	out := make([]byte, 2, 2+2*(2+1+coordinateBytes))
	for _, n := range [...][]byte{r, s} {
		for len(n) > 1 && n[0] == 0 {
			n = n[1:]
		}
		if n[0] >= 0x80 {
			out = append(out, 2, byte(len(n)+1), 0) // a leading zero keeps the integer positive
		} else {
			out = append(out, 2, byte(len(n)))
		}
		out = append(out, n...)
	}
	out[0], out[1] = 0x30, byte(len(out)-2)
	return out
}

// decodeDER converts a DER signature from crypto/ecdsa to r followed by s, each padded to
// coordinateBytes.
func decodeDER(der []byte) []byte {
	out := make([]byte, es256SignatureBytes)
	// Skip the tag and length of the SEQUENCE, and then read two INTEGERs. Each consists of a tag,
	// a length byte (rest[1]) and the value. end is the offset in out at which the value must end.
	for rest, end := der[2:], coordinateBytes; end <= es256SignatureBytes; end += coordinateBytes {
		n := rest[2 : 2+rest[1]]
		rest = rest[2+rest[1]:]
		if len(n) > coordinateBytes {
			n = n[1:] // drop the leading zero that kept the integer positive
		}
		copy(out[end-len(n):end], n)
	}
	return out
}

// Private is a private key. It is safe for concurrent use.
type Private struct {
	key    *Key
	signer crypto.Signer // *ecdsa.PrivateKey or ed25519.PrivateKey
}

// Generate creates a key from the bytes in random. The same bytes always produce the same key. It
// fails if reading fails or alg is not ES256 or EdDSA.
func Generate(alg Alg, random io.Reader) (*Private, error) {
	for range maxKeyAttempts {
		seed := make([]byte, coordinateBytes)
		if _, err := io.ReadFull(random, seed); err != nil {
			return nil, fmt.Errorf("token: generate key: %w", err)
		}
		switch alg {
		case EdDSA:
			return newPrivate(ed25519.NewKeyFromSeed(seed))
		case ES256:
			// Discard a candidate that is out of range (FIPS 186-5, appendix A.2.2).
			if k, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), seed); err == nil {
				return newPrivate(k)
			}
		default:
			return nil, fmt.Errorf("token: unsupported algorithm %q", alg)
		}
	}
	return nil, errors.New("token: generate key: the random source produced no valid key")
}

func newPrivate(signer crypto.Signer) (*Private, error) {
	key, err := NewKey(signer.Public())
	if err != nil {
		return nil, err
	}
	return &Private{key, signer}, nil
}

// Key returns the public key.
func (p *Private) Key() *Key { return p.key }

// Marshal returns the key in the DER encoding of PKCS #8.
func (p *Private) Marshal() ([]byte, error) { return x509.MarshalPKCS8PrivateKey(p.signer) }

// ParsePrivate parses a key in the format of [Private.Marshal].
func ParsePrivate(der []byte) (*Private, error) {
	parsed, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("token: private key: %w", err)
	}
	signer, ok := parsed.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("token: unsupported private key type %T", parsed)
	}
	return newPrivate(signer)
}

// sign returns the deterministic signature of text.
func (p *Private) sign(text string) ([]byte, error) {
	if k, ok := p.signer.(ed25519.PrivateKey); ok {
		return ed25519.Sign(k, []byte(text)), nil
	}
	digest := sha256.Sum256([]byte(text))
	der, err := p.signer.Sign(nil, digest[:], crypto.SHA256) // a nil reader selects RFC 6979
	if err != nil {
		return nil, fmt.Errorf("token: sign: %w", err)
	}
	return decodeDER(der), nil
}

// The field prime p and the curve constant d of edwards25519, in decimal (RFC 7748, section 4.1).
const (
	fieldPrimeDecimal = "57896044618658097711785492504343953926634992332820282019728792003956564819949"
	curveDDecimal     = "37095705934669439343138083508754565189542113879843219016388785533085940283555"
)

// validEd25519 reports whether public is the canonical encoding of an edwards25519 point whose
// order is not 1, 2, 4 or 8. A key with such a small order has signatures that are valid for any
// message, and crypto/ed25519 does not reject it.
func validEd25519(public []byte) bool {
	if len(public) != ed25519.PublicKeySize {
		return false
	}
	p, _ := new(big.Int).SetString(fieldPrimeDecimal, 10)
	d, _ := new(big.Int).SetString(curveDDecimal, 10)
	one := big.NewInt(1)
	mod := func(n *big.Int) *big.Int { return n.Mod(n, p) }
	// The divisor b is never 0 in the calls below, because -1/d is not a square modulo p.
	divide := func(a, b *big.Int) *big.Int {
		return mod(a.Mul(a, new(big.Int).ModInverse(mod(b), p)))
	}

	bytes := slices.Clone(public)
	slices.Reverse(bytes)
	bytes[0] &= 0x7f // clear the sign bit of x
	y := new(big.Int).SetBytes(bytes)
	if y.Cmp(p) >= 0 {
		return false
	}
	// The curve is -x² + y² = 1 + d x² y². The remaining checks need only x², not x.
	square := func(n *big.Int) *big.Int { return mod(new(big.Int).Mul(n, n)) }
	xSquared := func(yy *big.Int) *big.Int {
		return divide(new(big.Int).Sub(yy, one), new(big.Int).Add(one, new(big.Int).Mul(d, yy)))
	}
	yy := square(y)
	xx := xSquared(yy)
	// The point is on the curve only if x² has a square root.
	if big.Jacobi(xx, p) < 0 {
		return false
	}
	for range 3 { // double the point: y = (y² + x²) / (1 - d x² y²)
		dxxyy := mod(new(big.Int).Mul(d, new(big.Int).Mul(xx, yy)))
		y = divide(new(big.Int).Add(yy, xx), new(big.Int).Sub(one, dxxyy))
		yy = square(y)
		xx = xSquared(yy)
	}
	return y.Cmp(one) != 0 // the order is small if 8 times the point is the neutral element (y = 1)
}
