package node

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"dongne/full/auth/provider"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// checkIssuer fails if users have linked their accounts to a provider, and its issuer has changed
// since without the operator's confirmation. A subject identifies a person only together with its
// issuer (OpenID Connect Core, section 5.7), and links are stored under the provider's ID.
//
// The settings issuer-ID-1, issuer-ID-2 and so on list the provider's issuers, oldest first.
func (n *Node) checkIssuer(ctx context.Context, p *provider.Provider) error {
	userInfoURL, _, _ := strings.Cut(p.UserInfoURL, "?")
	issuer := cmp.Or(p.Issuer, userInfoURL) // a plain OAuth 2 provider has no issuer
	last, nextName, err := serve.LastSetting(ctx, n.store, "issuer-"+p.ID)
	if err != nil {
		return err
	}
	if last == issuer {
		return nil
	}
	hasLinks := false
	n.Read(func(s *realm.State) { hasLinks = s.HasIdentityOfKind(p.ID) })
	if hasLinks && last != "" && last != p.FormerIssuer {
		return fmt.Errorf("PROVIDERS: the users of %q are from %s, and not from %s; use a new id for "+
			`another server, or set "former_issuer": %q if every user keeps their subject`,
			p.ID, last, issuer, last)
	}
	stored, err := n.remember(ctx, nextName, issuer)
	if err == nil && stored != issuer {
		return fmt.Errorf("PROVIDERS: another process has started with the issuer %s for %q; "+
			"use the same settings for all processes", stored, p.ID)
	}
	return err
}
