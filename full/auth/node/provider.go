package node

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/url"
	"time"

	"dongne/full/auth/provider"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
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
// code that is valid only together with the challenge. An attacker therefore cannot log a victim in
// to the attacker's account by sending them a callback link, because the victim lacks the
// challenge.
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

// StartSocialLogin starts a login at the provider with the given ID. The page must be a result of
// ParseReturnPage. StartSocialLogin fails with ErrNoProvider, ErrProvider, a *ThrottledError or a
// storage error.
func (n *Node) StartSocialLogin(
	ctx context.Context, id string, page ReturnPage, from Requester,
) (SocialLogin, error) {
	p := n.findProvider(id)
	if p == nil {
		return SocialLogin{}, ErrNoProvider
	}
	secret := n.newSecret()
	hash := realm.HashOf(secret)
	// A social login has no recipient address, so it is throttled under the ID of its code.
	if err := n.admitCode(codeThrottleKey("", hash), from); err != nil {
		return SocialLogin{}, err
	}
	flow := provider.Flow{
		State:    encodeBase64(hash[:]),
		Nonce:    n.newSecret(),
		Verifier: n.newSecret(),
		Redirect: n.config.Issuer + "/login/callback",
	}
	n.logSocialLogin(id, page, flow.Redirect)
	loginURL, err := p.LoginURL(ctx, flow)
	if err != nil {
		n.config.Logger.Warn("social login failed", "provider", id, "error", err.Error())
		return SocialLogin{}, ErrProvider
	}
	pending := pendingLogin{Provider: id, ReturnPage: page, Flow: flow}
	_, err = n.Do(ctx, &realm.AddCode{ID: hash, Sealed: n.sealJSON(pendingLoginLabel, pending)})
	challenge := Challenge{Secret: secret, Expires: int(realm.ProviderLife / time.Second)}
	return SocialLogin{Challenge: challenge, URL: loginURL}, err
}

// logSocialLogin logs the redirect URI of a new login. A provider that rejects the URI never calls
// back, so this line is the operator's only clue. It is a warning if the return page suggests that
// ISSUER is not auth's public URL.
func (n *Node) logSocialLogin(id string, page ReturnPage, redirectURI string) {
	log := n.config.Logger.With("provider", id, "redirect_uri", redirectURI)
	issuer := n.issuerURL()
	pageURL := n.returnURL(page)
	unreachable := serve.IsLocalHost(issuer.Host) && !serve.IsLocalHost(pageURL.Host)
	if unreachable || issuer.Scheme != pageURL.Scheme {
		log.Warn("the redirect URI may be wrong; set ISSUER to auth's public URL", "page", pageURL.String())
		return
	}
	log.Info("social login started")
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

	// ConfirmHost is the host of URL. It is set only if URL has a code and its host differs from
	// ISSUER's. The user must then confirm that they want to continue to this host. Without that
	// step, an attacker could start a login, send the provider's link to a victim, and read the
	// victim's code with a script on that host.
	ConfirmHost string
}

// FinishSocialLogin handles the parameters of a provider's callback. If the user or the provider
// rejected the login, the result's URL reports that. Only storage errors are returned as errors.
func (n *Node) FinishSocialLogin(ctx context.Context, params url.Values) (SocialLoginResult, error) {
	if err := n.CatchUp(ctx); err != nil {
		return SocialLoginResult{}, err
	}
	id, pending := n.findPendingLogin(params.Get("state"))
	page := n.returnURL(pending.ReturnPage)
	p := n.findProvider(pending.Provider)
	if p == nil {
		return SocialLoginResult{URL: page.String() + "#refused=login-code-wrong"}, nil
	}
	login, err := p.HandleCallback(ctx, pending.Flow, params)
	if err != nil {
		n.config.Logger.Warn("social login failed", "provider", p.ID, "error", err.Error())
		return SocialLoginResult{URL: page.String() + "#refused=provider-refused"}, nil
	}

	identity := realm.Identity(p.ID + ":" + login.Subject)
	profile := n.fetchProfile(ctx, p, login, identity)
	code := n.newSecret()
	_, err = n.Do(ctx, &realm.AddCode{
		ID:        id,
		Identity:  identity,
		Code:      providerProof(id, code).Code,
		Sealed:    n.sealJSON(profileLabel, profile),
		MustExist: true,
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

// findPendingLogin returns the login that an OAuth "state" parameter identifies, and the ID of that
// login's code. It returns a zero login if the state is unknown, has expired or was already used.
func (n *Node) findPendingLogin(state string) (realm.Hash, pendingLogin) {
	decoded, err := base64.RawURLEncoding.DecodeString(state)
	if err != nil || len(decoded) != len(realm.Hash{}) {
		return realm.Hash{}, pendingLogin{}
	}
	id := realm.Hash(decoded)
	var sealed []byte
	n.Read(func(s *realm.State) { sealed, _ = s.PendingCode(id) })
	return id, openSealed[pendingLogin](n, pendingLoginLabel, sealed)
}

// fetchProfile returns the provider's profile of a new user. It clears any name, e-mail address or
// username that is not valid for an account. It returns an empty profile if the identity already
// has an account.
func (n *Node) fetchProfile(
	ctx context.Context, p *provider.Provider, login provider.Login, identity realm.Identity,
) provider.Profile {
	exists := false
	n.Read(func(s *realm.State) { _, exists = s.UserByIdentity(identity) })
	if exists {
		return provider.Profile{}
	}
	profile, err := p.CompleteProfile(ctx, login)
	if err != nil {
		// The ID token has proved who the user is, and they can edit their profile later.
		n.config.Logger.Warn("cannot use the provider's userinfo; continuing with the ID token's claims",
			"provider", p.ID, "error", err.Error())
	}
	if checkName(profile.Name) != nil {
		profile.Name = ""
	}
	if checkEmail(profile.Email) != nil {
		profile.Email = ""
		profile.EmailVerified = false
	}
	profile.Username = n.usernameAsLogin(profile.Username)
	return profile
}

// usernameAsLogin returns a provider's username as a login, or "" if it is not a valid login. It
// also returns "" for an e-mail address or a phone number, because taking such a login would keep
// the real owner of the address from logging in with it.
func (n *Node) usernameAsLogin(username string) string {
	login, err := realm.NormalizeLogin(username)
	if err != nil {
		return ""
	}
	if _, err := realm.ParseAddress(login, n.config.Country); err == nil {
		return ""
	}
	return login
}

// verifiedEmail returns the profile's e-mail address as an identity, or "" if it is not verified.
func verifiedEmail(profile provider.Profile) realm.Identity {
	address, err := realm.ParseAddress(profile.Email, "")
	if err != nil || !profile.EmailVerified || address.Kind() != realm.Mail {
		return ""
	}
	return address
}

// providerProof returns the proof for a code from FinishSocialLogin. Other codes are short, so they
// are hashed together with their secret challenge to prevent brute-forcing. The provider's callback
// has only the challenge's hash, which is the given ID, so this code is hashed together with that
// ID instead. That is safe, because this code has at least 128 random bits.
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
