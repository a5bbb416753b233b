/** A small OAuth provider on loopback: it serves its public key and one signed token. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'

import type { Settings } from '../../harness/broker.ts'

export interface IdentityProvider {
  readonly token: string
  readonly tokenUrl: string
  /** Makes a node trust this provider. */
  readonly nodeSettings: Settings
  close(): void
}

export async function startIdentityProvider(user: string): Promise<IdentityProvider> {
  const { publicKey, privateKey } = await generateKeyPair('ES256')
  const claims = { sub: user, iss: 'provider', aud: 'kafka' }
  const token = await new SignJWT(claims)
    .setProtectedHeader({ alg: 'ES256', kid: 'only' })
    .setIssuedAt()
    .setExpirationTime('1h')
    .sign(privateKey)
  const keys = [{ ...(await exportJWK(publicKey)), kid: 'only' }]
  const server = createServer((request, response) => {
    response.setHeader('content-type', 'application/json')
    response.end(JSON.stringify(request.url === '/keys' ? { keys } : { access_token: token }))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return {
    token,
    tokenUrl: `${url}/token`,
    nodeSettings: {
      'sasl.oauthbearer.jwks.endpoint.url': `${url}/keys`,
      'sasl.oauthbearer.expected.issuer': claims.iss,
      'sasl.oauthbearer.expected.audience': claims.aud,
    },
    close: () => void server.close(),
  }
}
