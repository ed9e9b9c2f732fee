// Apps in which people log in at an issuer, each with a library that knows nothing of dongne. An app's first page sends the browser to the
// issuer; where that sends it back, the app shows as JSON what it has learned.
//
//	node apps.mjs <issuer> <passport's URL> <passport's secret>
//
// The only line of output is a JSON object: the names of the libraries, and where their apps are.

import { createServer } from 'node:http';
import * as openid from 'openid-client';
import * as oauth from 'oauth4webapi';
import express from 'express';
import session from 'express-session';
import passport from 'passport';
import OpenIDConnectStrategy from 'passport-openidconnect';
import { auth } from 'express-oauth2-jwt-bearer';

const [issuer, passportURL, passportSecret] = process.argv.slice(2);
const scope = 'openid profile email';

// app answers requests with what handle returns: an address to go to, or what there is to show.
function app(handle) {
  let own;
  return createServer(async (request, answer) => {
    const url = new URL(request.url, `http://${request.headers.host}`);
    try {
      own ??= await handle(url.origin);
      const said = url.pathname === '/back' ? await own.back(url) : await own.begin(url);
      if (said instanceof URL) answer.writeHead(302, { location: said.href }).end();
      else answer.end(JSON.stringify(said));
    } catch (error) {
      answer.writeHead(500).end(`${error.stack}\n${JSON.stringify(error.cause)}`);
    }
  });
}

// A public client: anything but its id proves nothing.
const openidClient = app(async (origin) => {
  const config = await openid.discovery(new URL(issuer), 'cli', undefined, openid.None(), { execute: [openid.allowInsecureRequests] });
  const checks = { pkceCodeVerifier: openid.randomPKCECodeVerifier(), expectedState: openid.randomState(), expectedNonce: openid.randomNonce() };
  return {
    begin: async (url) => openid.buildAuthorizationUrl(config, {
      redirect_uri: origin + '/back', scope, state: checks.expectedState, nonce: checks.expectedNonce, code_challenge_method: 'S256',
      code_challenge: await openid.calculatePKCECodeChallenge(checks.pkceCodeVerifier), ...Object.fromEntries(url.searchParams),
    }),
    back: async (url) => {
      const first = await openid.authorizationCodeGrant(config, url, checks);
      const next = await openid.refreshTokenGrant(config, first.refresh_token);
      const info = await openid.fetchUserInfo(config, next.access_token, first.claims().sub);
      return { claims: first.claims(), again: next.claims().sub, info, leave: openid.buildEndSessionUrl(config, { id_token_hint: first.id_token, post_logout_redirect_uri: passportURL + '/left' }).href };
    },
  };
});

const oauth4webapi = app(async (origin) => {
  const insecure = { [oauth.allowInsecureRequests]: true }, client = { client_id: 'own' };
  const documents = await Promise.all(['oidc', 'oauth2'].map(async (algorithm) =>
    oauth.processDiscoveryResponse(new URL(issuer), await oauth.discoveryRequest(new URL(issuer), { ...insecure, algorithm }))));
  const as = documents[1], verifier = oauth.generateRandomCodeVerifier(), state = oauth.generateRandomState(), nonce = oauth.generateRandomNonce();
  return {
    begin: async () => {
      const to = new URL(as.authorization_endpoint);
      to.search = new URLSearchParams({ client_id: client.client_id, response_type: 'code', redirect_uri: origin + '/back', scope, state, nonce,
        code_challenge: await oauth.calculatePKCECodeChallenge(verifier), code_challenge_method: 'S256' });
      return to;
    },
    back: async (url) => {
      const parameters = oauth.validateAuthResponse(as, client, url, state);
      const answer = await oauth.authorizationCodeGrantRequest(as, client, oauth.None(), parameters, origin + '/back', verifier, insecure);
      const tokens = await oauth.processAuthorizationCodeResponse(as, client, answer, { expectedNonce: nonce, requireIdToken: true });
      const asked = new Request(origin, { headers: { authorization: 'Bearer ' + tokens.access_token } });
      const access = await oauth.validateJwtAccessToken(as, asked, 'dongne', insecure);
      const served = await fetch(`http://127.0.0.1:${api.address().port}/`, { headers: asked.headers });
      return { claims: oauth.getValidatedIdTokenClaims(tokens), access, served: await served.text() };
    },
  };
});

const passportApp = express()
  .use(session({ secret: 'of this test', resave: false, saveUninitialized: true }), passport.initialize())
  .get('/', passport.authenticate('openidconnect'))
  .get('/back', passport.authenticate('openidconnect', { session: false }), (request, answer) => answer.json(request.user));
passport.use(new OpenIDConnectStrategy({
  issuer, authorizationURL: issuer + '/authorize', tokenURL: issuer + '/oauth2/token', userInfoURL: issuer + '/userinfo',
  clientID: 'passport', clientSecret: passportSecret, callbackURL: passportURL + '/back', scope: ['profile', 'email'],
}, (_, profile, done) => done(null, profile)));

// An API that takes access tokens of the issuer in the strict mode of RFC 9068.
const api = createServer(express().use(auth({ issuerBaseURL: issuer, audience: 'dongne', strict: true }))
  .get('/', (request, answer) => answer.send(request.auth.payload.sub)));

const apps = { 'openid-client': openidClient, oauth4webapi, passport: createServer(passportApp), api };
await Promise.all(Object.values(apps).map((server) => new Promise((done) => server.listen(0, '127.0.0.1', done))));
console.log(JSON.stringify(Object.fromEntries(Object.entries(apps).map(([name, server]) => [name, `http://127.0.0.1:${server.address().port}`]))));
process.stdin.resume().on('end', () => process.exit());
