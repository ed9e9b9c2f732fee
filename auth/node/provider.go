package node

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/url"
	"time"

	"dongne/auth/provider"
	"dongne/auth/realm"
)

// Errors of social login.
var (
	// ErrNoProvider means that PROVIDERS has no provider with the requested ID.
	ErrNoProvider = errors.New("the login provider is not configured")
	// ErrProvider means that the provider's endpoints could not be discovered.
	ErrProvider = errors.New("the login provider is unavailable or sent an invalid response")
)

// The labels of the values that a social login encrypts. They are part of the stored format.
const (
	pendingLoginLabel = "away"
	profileLabel      = "profile"
)

// A SocialLogin is a login that was started at a provider. The user opens URL, and returns with a
// code that is valid only together with the challenge. A link from another user's login therefore
// cannot log anyone in.
type SocialLogin struct {
	Challenge
	URL string `json:"url"`
}

// pendingLogin is stored while the user is at the provider.
type pendingLogin struct {
	Provider string
	ReturnPage
	Flow provider.Flow
}

// profile is the provider's description of a user. It is stored until the code is redeemed.
type profile struct {
	Name          string
	Email         string
	EmailVerified bool `json:"Proven"`
}

// verifiedEmail returns the e-mail address as an identity, or "" if it is not verified.
func (p profile) verifiedEmail() realm.Identity {
	address, err := realm.ReadAddress(p.Email, "")
	if err != nil || !p.EmailVerified || address.Kind() != realm.Mail {
		return ""
	}
	return address
}

// StartSocialLogin starts a login at the provider with this ID. The page must be a result of
// ParseReturnPage. It fails with ErrNoProvider, ErrProvider, a *Throttled or an error of the log.
func (n *Node) StartSocialLogin(
	ctx context.Context, id string, page ReturnPage, from From,
) (SocialLogin, error) {
	p := n.findProvider(id)
	if p == nil {
		return SocialLogin{}, ErrNoProvider
	}
	secret := n.newSecret()
	hash := realm.HashOf(secret)
	if err := n.admitCode(askedFor("", hash), from); err != nil {
		return SocialLogin{}, err
	}
	flow := provider.Flow{
		State:    encodeBase64(hash[:]),
		Nonce:    n.newSecret(),
		Verifier: n.newSecret(),
		Redirect: n.config.Issuer + "/login/callback",
	}
	loginURL, err := p.Begin(ctx, flow)
	if err != nil {
		n.config.Logger.Warn("social login failed", "provider", id, "error", err.Error())
		return SocialLogin{}, ErrProvider
	}
	sealed := n.sealJSON(pendingLoginLabel, pendingLogin{id, page, flow})
	_, err = n.Do(ctx, &realm.AddCode{ID: hash, Sealed: sealed})
	return SocialLogin{Challenge{secret, int(realm.ProviderLife / time.Second)}, loginURL}, err
}

// findProvider returns the provider with this ID, or nil.
func (n *Node) findProvider(id string) *provider.Provider {
	for _, p := range n.config.Providers {
		if p.ID == id {
			return p
		}
	}
	return nil
}

// A SocialLoginResult says where the browser goes after the provider's callback.
type SocialLoginResult struct {
	// URL is the page that started the login. Its fragment has either a code for LogInByCode or
	// AddIdentity, or the reason why the login failed.
	URL string

	// ConfirmHost is set if URL has a code and is on another host than ISSUER. The user must then
	// confirm that they want to continue to this host: its scripts can read the code, and anyone can
	// start a login and send the provider's link to a victim.
	ConfirmHost string
}

// FinishSocialLogin handles the parameters of a provider's callback. A login that the user or the
// provider rejects is a result, and only errors of the log are returned as errors.
func (n *Node) FinishSocialLogin(ctx context.Context, params url.Values) (SocialLoginResult, error) {
	if err := n.Fresh(ctx); err != nil {
		return SocialLoginResult{}, err
	}
	id, login := n.findPendingLogin(params.Get("state"))
	page := n.returnURL(login.ReturnPage)
	p := n.findProvider(login.Provider)
	if p == nil {
		return SocialLoginResult{URL: page.String() + "#refused=login-code-wrong"}, nil
	}
	refused := SocialLoginResult{URL: page.String() + "#refused=provider-refused"}
	issuer := params.Get("iss") // RFC 9207
	if params.Get("code") == "" || issuer != "" && !p.Is(issuer) {
		return refused, nil
	}
	person, err := p.Finish(ctx, login.Flow, params.Get("code"))
	if err != nil {
		n.config.Logger.Warn("social login failed", "provider", p.ID, "error", err.Error())
		return refused, nil
	}

	code := n.newSecret()
	_, err = n.Do(ctx, &realm.AddCode{
		ID:       id,
		Identity: realm.Identity(p.ID + ":" + person.Subject),
		Code:     providerProof(id, code).Code,
		Sealed:   n.sealJSON(profileLabel, profileOf(person)),
		Second:   true,
	})
	if err != nil {
		return SocialLoginResult{}, err
	}
	result := SocialLoginResult{URL: page.String() + "#code=" + url.QueryEscape(code)}
	if !n.isIssuerHost(page.Hostname()) {
		result.ConfirmHost = page.Host
	}
	return result, nil
}

// findPendingLogin returns the login that a state parameter identifies, and the ID of its code.
// It returns a zero login if the state is unknown, has expired or was already used.
func (n *Node) findPendingLogin(state string) (realm.Hash, pendingLogin) {
	decoded, err := base64.RawURLEncoding.DecodeString(state)
	if err != nil || len(decoded) != len(realm.Hash{}) {
		return realm.Hash{}, pendingLogin{}
	}
	id := realm.Hash(decoded)
	var sealed []byte
	n.Read(func(s *realm.State) { sealed, _ = s.Waiting(id) })
	return id, openSealed[pendingLogin](n, pendingLoginLabel, sealed)
}

// profileOf returns the person's profile without the values that an account cannot have.
func profileOf(person provider.Person) profile {
	var p profile
	if checkName(person.Name) == nil {
		p.Name = person.Name
	}
	if checkEmail(person.Email) == nil {
		p.Email = person.Email
		p.EmailVerified = person.EmailProven
	}
	return p
}

// providerProof returns the proof for a code from FinishSocialLogin. Such a code has 128 random
// bits, so its hash does not need the challenge, which the callback does not know.
func providerProof(id realm.Hash, code string) realm.Proof {
	return realm.Proof{ID: id, Code: realm.CodeHash(encodeBase64(id[:]), code)}
}

// sealJSON encodes v as JSON and encrypts it.
func (n *Node) sealJSON(label string, v any) []byte {
	return n.sealer.seal(label, must(json.Marshal(v)))
}

// openSealed decrypts and decodes a result of sealJSON. It returns the zero value if sealed is
// empty or was encrypted with another label.
func openSealed[T any](n *Node, label string, sealed []byte) T {
	var v T
	if text, err := n.sealer.open(label, sealed); err == nil {
		_ = json.Unmarshal(text, &v) // sealJSON wrote valid JSON
	}
	return v
}
