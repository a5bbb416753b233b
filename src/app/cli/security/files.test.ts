/** The files that hold secrets, in the forms in which people have them. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { afterAll, describe, expect, it } from 'vitest'
import { nodeEntropy } from '#foundation/io'
import { readCommandConfig } from './command-config.ts'
import { readPassword } from './password.ts'

const root = mkdtempSync(join(tmpdir(), 'highwater-files-'))
afterAll(() => rmSync(root, { recursive: true }))

function saved(content: string | Buffer, name = 'client.properties'): string {
  writeFileSync(join(root, name), content)
  return join(root, name)
}

/** The first message that a client with this file sends to log in. */
async function loginOf(text: string): Promise<string> {
  let sent = ''
  await readCommandConfig(saved(text)).security.sasl?.logIn(async (bytes) => {
    sent = bytes.toString()
    return Buffer.alloc(0)
  })
  return sent
}

describe('a client file', () => {
  const kcat = 'security.protocol=sasl_plaintext\nsasl.mechanisms=PLAIN\nsasl.username=me\n'
  const java = 'security.protocol : SASL_PLAINTEXT \nsasl.mechanism PLAIN\n! a comment\n'

  it.each([
    ['backslashes', String.raw`sasl.password=a\b\\c\unique`, String.raw`a\b\\c\unique`],
    ['a last backslash', 'sasl.password=a\\\nacks=all', 'a\\'],
    ['a comment that ends in a backslash', '# C:\\\nsasl.password=a', 'a'],
    ['the two escapes that kcat knows', String.raw`sasl.password=a\:b\=c`, 'a:b=c'],
    ['blanks around a value', '  sasl.password= a b \t\r\n', 'a b'],
    ['a # in a value', 'sasl.password=a #b', 'a #b'],
    [
      'a later entry under another name',
      'sasl.mechanism=GSSAPI\nsasl.mechanisms=plain\nsasl.password=a',
      'a',
    ],
  ])('of kcat may have %s', async (_, lines, password) => {
    expect(await loginOf(kcat + lines)).toBe(`\0me\0${password}`)
  })

  it("of Java keeps Java's escapes and continued lines", async () => {
    const jaas = String.raw`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
      username="m\u00e9" password="a\\\\b";`
    expect(await loginOf(java + jaas)).toBe('\0mé\0a\\b')
  })

  it("with only shared keys follows kcat's rules if its name says so", () => {
    const text = 'security.protocol=ssl\nssl.keystore.location=C:\\certs\\me.p12'
    expect(() => readCommandConfig(saved(text, 'kcat.conf'))).toThrow('C:\\certs\\me.p12')
    expect(() => readCommandConfig(saved(text))).toThrow('C:certsme.p12')
  })

  it("may use librdkafka's name for the servers", () => {
    expect(readCommandConfig(saved('metadata.broker.list=a:1')).bootstrap).toBe('a:1')
  })

  it("may name a directory of CAs, and use librdkafka's words for true", () => {
    const directory = join(root, 'certs')
    mkdirSync(directory)
    const file = saved(
      `security.protocol=ssl\nssl.ca.location=${directory}\nenable.ssl.certificate.verification=1`,
    )
    saved(rootCertificates[0] ?? '', 'certs/not-linked.pem')
    expect(() => readCommandConfig(file)).toThrow('openssl rehash')
    saved(rootCertificates[1] ?? '', 'certs/0a1b2c3d.0')
    expect(readCommandConfig(file).security.tls?.trusted).toHaveLength(1)
  })

  it("may hold librdkafka's SASL extensions", async () => {
    const token = `sasl.oauthbearer.token.endpoint.url=file://${saved('abc', 'token')}`
    const text = `${kcat}sasl.mechanisms=OAUTHBEARER\n${token}\nsasl.oauthbearer.extensions=a=1, b=2`
    expect(await loginOf(text)).toContain('Bearer abc\x01a=1\x01b=2\x01')
  })

  it.each([
    'security.protocol=SSL\nssl.truststore.location=C:\\\nssl.truststore.password=canary',
    'bootstrap.servers=a:1,\\\nssl.key.password=canary',
    'security.protocol=SASL_SSL sasl.password=canary',
  ])('that joins a secret to another value is refused without it: %j', (text) => {
    expect(() => readCommandConfig(saved(text))).toThrow(/^(?!.*canary).*holds another setting/)
  })
})

describe('a password file', () => {
  const read = (content: string | Buffer): Promise<string> =>
    readPassword({ passwordFile: saved(content) }, nodeEntropy)

  it.each(['a b', 'a b\n\n', '\ufeffa b\r\n\r\n', 'a b\n \t\n', 'a b\r'])(
    'may be %j',
    async (text) => {
      expect(await read(text)).toBe('a b')
    },
  )

  it.each(['', '\n\n', 'a\n\nb\n'])('must not be %j', async (text) => {
    await expect(read(text)).rejects.toThrow('one line')
  })

  it('in another encoding is refused without a part of the password', async () => {
    await expect(read(Buffer.from('canaryé', 'latin1'))).rejects.toThrow(
      /^(?!.*(canary|e9)).*no UTF-8/,
    )
  })
})
