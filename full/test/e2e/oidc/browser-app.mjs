// An app that runs only in the browser, with oidc-client-ts. Open it with ?issuer=URL. It logs in,
// calls every endpoint that allows CORS, and shows the results as JSON.

const query = new URLSearchParams(location.search);
if (query.has('issuer')) sessionStorage.issuer = query.get('issuer');
const { issuer } = sessionStorage;

const manager = new window.oidc.UserManager({
  authority: issuer,
  client_id: 'browser-app',
  redirect_uri: location.origin + location.pathname,
  scope: 'openid profile',
  loadUserInfo: true,
  automaticSilentRenew: false,
});

async function finishLogin() {
  const { profile } = await manager.signinRedirectCallback();
  const keys = await manager.metadataService.getSigningKeys();
  const refreshed = await manager.signinSilent();
  await manager.revokeTokens(['refresh_token']);
  const headers = { authorization: 'Bearer ' + refreshed.access_token };
  const revoked = await fetch(issuer + '/userinfo', { headers });
  // RFC 8414 puts the issuer's path after the well-known prefix.
  const { origin, pathname } = new URL(issuer);
  const path = pathname.replace(/\/$/, '');
  const metadata = await fetch(`${origin}/.well-known/oauth-authorization-server${path}`);
  return {
    user: profile.preferred_username,
    hasKeys: keys.length > 0,
    afterRevocation: revoked.status,
    metadata: metadata.status,
  };
}

try {
  if (query.has('issuer')) await manager.signinRedirect();
  else document.body.textContent = JSON.stringify(await finishLogin());
} catch (error) {
  document.body.textContent = error.stack;
}
