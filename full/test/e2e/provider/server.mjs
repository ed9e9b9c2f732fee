// Runs oidc-provider on a free loopback port, with its default client authentication
// (client_secret_basic) and its default of returning the profile only from userinfo. Its development
// pages accept any login and password.
//
// Usage: node server.mjs REDIRECT_URI CLIENT_SECRET. It prints its issuer, and exits when its
// standard input closes.
import { once } from 'node:events';
import { createServer } from 'node:http';
import Provider from 'oidc-provider';

const [redirectURI, secret] = process.argv.slice(2);
const server = createServer().listen(0, '127.0.0.1');
await once(server, 'listening');
const issuer = `http://127.0.0.1:${server.address().port}`;

const client = { client_secret: secret, redirect_uris: [redirectURI] };
const provider = new Provider(issuer, {
  clients: [
    { ...client, client_id: 'default' },
    {
      ...client,
      client_id: 'signed',
      response_modes: ['form_post'],
      userinfo_signed_response_alg: 'RS256',
    },
  ],
  features: { jwtUserinfo: { enabled: true } },
  claims: {
    email: ['email', 'email_verified'],
    profile: ['given_name', 'family_name', 'preferred_username'],
  },
  findAccount: (_, login) => ({
    accountId: login,
    claims: () => ({
      sub: login,
      given_name: login,
      family_name: 'Lee',
      preferred_username: `${login}.Lee`,
      email: `${login}@example.com`,
      email_verified: true,
    }),
  }),
});

// The development pages import a font from the internet, which a test must not request.
provider.use(async (context, next) => {
  await next();
  if (typeof context.body === 'string') context.body = context.body.replace(/@import url.*/g, '');
});

server.on('request', provider.callback());
console.log(`issuer ${issuer}`);
process.stdin.resume().on('end', () => process.exit());
