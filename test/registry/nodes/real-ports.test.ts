/**
 * Logins at the registry that need real TLS or a signed token.
 *
 * @module-tag ci
 */
import { copyFileSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import type { RequestOptions } from 'node:https'
import { join } from 'node:path'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { expect, onTestFinished, test } from 'vitest'
import { startInProcess } from '../../harness/in-process-node.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { issue, storeFiles } from '../../harness/tls/pki.ts'
import { app, ca, otherCa, server, startSsl, stranger } from '../../security/tls/nodes.fixture.ts'

const HTTPS = {
  'schema.registry.listener': 'https://127.0.0.1:0',
  'http.listener': 'https://127.0.0.1:0',
  'connection.failed.authentication.delay.ms': '0',
}

/** Null if the connection fails. */
async function statusOf(url: string, options: RequestOptions = {}): Promise<number | null> {
  const response = await new Promise<IncomingMessage | null>((resolve) => {
    get(url, { ca: ca.certificate, agent: false, ...options }, resolve).on('error', () =>
      resolve(null),
    )
  })
  return response?.resume().statusCode ?? null
}

test('a node that requires client certificates asks for one at the registry too', async () => {
  const node = await startSsl({ ...HTTPS, 'ssl.client.auth': 'required' })
  const url = `${node.schemaRegistryUrl}/subjects`
  expect(await statusOf(url, { key: app.key, cert: app.certificate })).toBe(200)
  expect(await statusOf(url)).toBe(401)
  expect(await statusOf(url, { key: stranger.key, cert: stranger.certificate })).toBeOneOf([
    401,
    null,
  ])
})

test('a renewed certificate reaches both the registry and the HTTP port', async () => {
  const stores = storeFiles(server, ca, otherCa)
  const node = await startSsl({ ...HTTPS, ...stores })
  const urls = [`${node.schemaRegistryUrl}/subjects`, `${node.httpUrl}/health/live`]
  const statuses = (trusted: string) => Promise.all(urls.map((it) => statusOf(it, { ca: trusted })))
  expect(await statuses(ca.certificate)).toEqual([200, 200])
  const key = 'ssl.keystore.location'
  copyFileSync(storeFiles(issue(otherCa, 'CN=node'))[key] ?? '', stores[key] ?? '')
  await expect.poll(() => statuses(otherCa.certificate)).toEqual([200, 200])
})

test("a token's user gets in, with that user's permissions", async () => {
  const [trusted, other] = [await generateKeyPair('ES256'), await generateKeyPair('ES256')]
  const keys = join(temporaryFolder('oauth'), 'keys')
  writeFileSync(keys, JSON.stringify({ keys: [await exportJWK(trusted.publicKey)] }))
  const node = await startInProcess({
    listeners: 'IN://127.0.0.1:0',
    'listener.security.protocol.map': 'IN:SASL_PLAINTEXT',
    'inter.broker.listener.name': 'IN',
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'listener.name.in.oauthbearer.sasl.jaas.config': 'OAuthBearerLoginModule required;',
    'sasl.oauthbearer.jwks.endpoint.url': `file:${keys}`,
    'sasl.oauthbearer.expected.issuer': 'us',
    'sasl.oauthbearer.expected.audience': 'kafka',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ada',
    'schema.registry.listener': '127.0.0.1:0',
    'connection.failed.authentication.delay.ms': '0',
  })
  onTestFinished(() => node.stop())
  const statusFor = async (sub: string, { privateKey } = trusted, expiry = '1h') => {
    const token = await new SignJWT({ sub, iss: 'us', aud: 'kafka' })
      .setProtectedHeader({ alg: 'ES256' })
      .setIssuedAt()
      .setExpirationTime(expiry)
      .sign(privateKey)
    const headers = { authorization: `Bearer ${token}` }
    const response = await fetch(`${node.schemaRegistryUrl}/subjects/a/versions`, { headers })
    expect(`${await response.text()} ${node.log.join()}`).not.toContain(token)
    return response.status
  }
  expect(await statusFor('ada')).toBe(404)
  expect(await statusFor('bob')).toBe(403)
  expect(await statusFor('ada', other)).toBe(401)
  expect(await statusFor('ada', trusted, '1h ago')).toBe(401)
})
