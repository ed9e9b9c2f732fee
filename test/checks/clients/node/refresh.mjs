// Usage: node refresh.mjs URL REFRESH_TOKEN
// Refreshes as a public client, and prints the user. Then it logs out, and prints both errors.
import * as client from 'openid-client';

const [issuer, refreshToken] = process.argv.slice(2);
const config = new client.Configuration(
  { issuer, token_endpoint: issuer + '/oauth2/token', userinfo_endpoint: issuer + '/userinfo' },
  'app',
);
client.allowInsecureRequests(config);

const tokens = await client.refreshTokenGrant(config, refreshToken);
const getUser = () => client.fetchUserInfo(config, tokens.access_token, client.skipSubjectCheck);
console.log((await getUser()).sub);

const logout = new URL(issuer + '/logout');
await client.fetchProtectedResource(config, tokens.access_token, logout, 'POST');
await getUser().catch((e) => console.log(e.cause[0].parameters.error));
await client.refreshTokenGrant(config, tokens.refresh_token).catch((e) => console.log(e.error));
