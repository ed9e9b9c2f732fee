// Verifies access tokens with npm's jose, given only the issuer. It finds the keys through the
// discovery document, and caches them. Each input line is a token. Each output line is a JSON object
// with the claims, or {"error": code}.
//
//	node verify.mjs <issuer> <audience>

import { createInterface } from 'node:readline';
import { createRemoteJWKSet, jwtVerify } from 'jose';

const [issuer, audience] = process.argv.slice(2);
const discovery = await (await fetch(issuer + '/.well-known/openid-configuration')).json();
if (discovery.issuer !== issuer) throw new Error(`the issuer of ${issuer} is ${discovery.issuer}`);
// The cooldown, in ms, is shorter than the time between publishing a key and signing with it.
const keys = createRemoteJWKSet(new URL(discovery.jwks_uri), { cooldownDuration: 100 });

for await (const token of createInterface({ input: process.stdin })) {
  const result = await jwtVerify(token, keys, { issuer, audience, typ: 'at+jwt', algorithms: discovery.id_token_signing_alg_values_supported })
    .then(({ payload, protectedHeader }) => ({ kid: protectedHeader.kid, alg: protectedHeader.alg, claims: payload }), (error) => ({ error: error.code ?? String(error) }));
  console.log(JSON.stringify(result));
}
