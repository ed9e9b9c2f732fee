// Runs apps that log users in with third-party OpenID Connect libraries. An app's first page
// redirects to the issuer, and its callback shows the result as JSON.
//
//	node apps.mjs ISSUER PASSPORT_URL PASSPORT_SECRET
//
// It prints one JSON object that maps each library's name to its app's URL.

import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import * as openid from 'openid-client';
import * as oauth from 'oauth4webapi';
import express from 'express';
import session from 'express-session';
import passport from 'passport';
import OpenIDConnectStrategy from 'passport-openidconnect';
import { auth } from 'express-oauth2-jwt-bearer';

const [issuer, passportURL, passportSecret] = process.argv.slice(2);
const scope = 'openid profile email';

// Returns a server for an app. On the first request, it calls configure with its origin to get two
// functions: loginURL returns the authorization URL, and callback returns the result of a login.
function createApp(configure) {
  let app;
  let postedResult;
  return createServer(async (request, response) => {
    const url = new URL(request.url, `http://${request.headers.host}`);
    try {
      app ??= await configure(url.origin);
      if (url.pathname === '/result') {
        response.end(JSON.stringify(postedResult));
      } else if (url.pathname !== '/back') {
        response.writeHead(302, { location: (await app.loginURL(url)).href }).end();
      } else if (request.method === 'GET') {
        response.end(JSON.stringify(await app.callback(url)));
      } else {
        const headers = { 'content-type': request.headers['content-type'] };
        const posted = new Request(url, { method: 'POST', headers, body: await text(request) });
        postedResult = await app.callback(posted).catch((error) => ({ error: error.error }));
        // This is another origin, so a form-action policy on auth's page could block the redirect.
        response.writeHead(303, { location: `http://localhost:${url.port}/result` }).end();
      }
    } catch (error) {
      response.writeHead(500).end(`${error.stack}\n${JSON.stringify(error.cause)}`);
    }
  });
}

// This app is a public client. It adds its first page's query to the authorization request.
const openidClient = createApp(async (origin) => {
  const config = await openid.discovery(new URL(issuer), 'cli', undefined, openid.None(), {
    execute: [openid.allowInsecureRequests],
  });
  const checks = {
    pkceCodeVerifier: openid.randomPKCECodeVerifier(),
    expectedState: openid.randomState(),
    expectedNonce: openid.randomNonce(),
  };
  return {
    async loginURL(url) {
      return openid.buildAuthorizationUrl(config, {
        redirect_uri: origin + '/back',
        scope,
        state: checks.expectedState,
        nonce: checks.expectedNonce,
        code_challenge_method: 'S256',
        code_challenge: await openid.calculatePKCECodeChallenge(checks.pkceCodeVerifier),
        ...Object.fromEntries(url.searchParams),
      });
    },
    async callback(request) {
      const first = await openid.authorizationCodeGrant(config, request, checks);
      const next = await openid.refreshTokenGrant(config, first.refresh_token);
      const info = await openid.fetchUserInfo(config, next.access_token, first.claims().sub);
      const logoutURL = openid.buildEndSessionUrl(config, {
        id_token_hint: first.id_token,
        post_logout_redirect_uri: passportURL + '/logged-out',
      });
      return { claims: first.claims(), refreshed: next.claims().sub, info, logoutURL };
    },
  };
});

// This app is a first-party client. It calls the API below with its access token.
const oauth4webapi = createApp(async (origin) => {
  const insecure = { [oauth.allowInsecureRequests]: true };
  const client = { client_id: 'own' };
  const redirectURI = origin + '/back';
  const discover = async (algorithm) => {
    const response = await oauth.discoveryRequest(new URL(issuer), { ...insecure, algorithm });
    return oauth.processDiscoveryResponse(new URL(issuer), response);
  };
  await discover('oidc');
  const server = await discover('oauth2');
  const verifier = oauth.generateRandomCodeVerifier();
  const state = oauth.generateRandomState();
  const nonce = oauth.generateRandomNonce();
  return {
    async loginURL() {
      const url = new URL(server.authorization_endpoint);
      url.search = new URLSearchParams({
        client_id: client.client_id,
        response_type: 'code',
        redirect_uri: redirectURI,
        scope,
        state,
        nonce,
        code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
        code_challenge_method: 'S256',
      });
      return url;
    },
    async callback(url) {
      const params = oauth.validateAuthResponse(server, client, url, state);
      const response = await oauth.authorizationCodeGrantRequest(
        server,
        client,
        oauth.None(),
        params,
        redirectURI,
        verifier,
        insecure,
      );
      const tokens = await oauth.processAuthorizationCodeResponse(server, client, response, {
        expectedNonce: nonce,
        requireIdToken: true,
      });
      const request = new Request(urlOf(api), {
        headers: { authorization: 'Bearer ' + tokens.access_token },
      });
      const access = await oauth.validateJwtAccessToken(server, request, 'dongne', insecure);
      const apiUser = await (await fetch(request)).text();
      return { claims: oauth.getValidatedIdTokenClaims(tokens), access, apiUser };
    },
  };
});

const passportOptions = {
  issuer,
  authorizationURL: issuer + '/authorize',
  tokenURL: issuer + '/oauth2/token',
  userInfoURL: issuer + '/userinfo',
  clientID: 'passport',
  clientSecret: passportSecret,
  callbackURL: passportURL + '/back',
  scope: ['profile', 'email'],
};
passport.use(new OpenIDConnectStrategy(passportOptions, (_, profile, done) => done(null, profile)));
const passportApp = express()
  .use(session({ secret: 'test secret', resave: false, saveUninitialized: true }))
  .use(passport.initialize())
  .get('/', passport.authenticate('openidconnect'))
  .get('/back', passport.authenticate('openidconnect', { session: false }), (request, response) =>
    response.json(request.user),
  );

// This API verifies access tokens strictly by RFC 9068, and returns their subject.
const api = createServer(
  express()
    .use(auth({ issuerBaseURL: issuer, audience: 'dongne', strict: true }))
    .get('/', (request, response) => response.send(request.auth.payload.sub)),
);

function urlOf(server) {
  return `http://127.0.0.1:${server.address().port}`;
}

const servers = {
  'openid-client': openidClient,
  oauth4webapi,
  passport: createServer(passportApp),
  api,
};
const urls = {};
for (const [name, server] of Object.entries(servers)) {
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  urls[name] = urlOf(server);
}
console.log(JSON.stringify(urls));
process.stdin.resume().on('end', () => process.exit());
