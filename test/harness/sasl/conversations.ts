/** What a SASL listener answers to each order of requests. Highwater and Apache Kafka must both agree. */
import { codeOf } from './raw-client.ts'
import type { RawClient, Result } from './raw-client.ts'

type Step = (client: RawClient) => Promise<Result>

/** For a listener with this lower-case name. */
export function conversationSettings(listener: string): Record<string, string> {
  const prefix = `listener.name.${listener}`
  return {
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
    [`${prefix}.plain.connections.max.reauth.ms`]: '600000',
    [`${prefix}.plain.sasl.jaas.config`]:
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_ada=canary user_bob=canary;',
    [`${prefix}.scram-sha-256.sasl.jaas.config`]:
      'org.apache.kafka.common.security.scram.ScramLoginModule required;',
  }
}

const versions: Step = (client) => client.versions()
const metadata: Step = (client) => client.metadata()
const handshake =
  (mechanism?: string, version?: number): Step =>
  (client) =>
    client.handshake(mechanism, version)
const say =
  (text: string): Step =>
  async (client) =>
    codeOf(await client.authenticate(text))
const bare =
  (text: string, length?: number): Step =>
  async (client) =>
    (await client.bare(text, length))?.length ?? 'closed'
const ADA = '\0ada\0canary'
const login = [handshake(), say(ADA)]

/** Each ends with a Metadata request, whose result is 3 if the connection is served. */
export const conversations: ReadonlyArray<readonly [name: string, steps: Step[], results: string]> =
  [
    ['the usual login', [versions, ...login, versions], '0 0 0 0 3'],
    ['a request before the handshake', [], 'closed'],
    ['SaslAuthenticate before the handshake', [say(ADA)], 'closed closed'],
    ['ApiVersions twice', [versions, versions], '0 closed closed'],
    ['an oversized frame', [handshake(), bare('x', 524_289)], '0 closed closed'],
    ['a frame without a header', [bare('x')], 'closed closed'],
    ['a mechanism in lower case', [handshake('plain')], '33 closed'],
    ['Metadata after the handshake', [handshake(), metadata], '0 34 closed'],
    ['ApiVersions after the handshake', [handshake(), versions], '0 34 closed'],
    ['a wrong password', [handshake(), say('\0ada\0no'), say(ADA)], '0 58 closed closed'],
    ['an unknown user without a password', [handshake(), say('\0eve\0')], '0 58 closed'],
    ['a fourth part in PLAIN', [handshake(), say(`${ADA}\0x`)], '0 58 closed'],
    ['acting as oneself', [handshake(), say(`ada${ADA}`)], '0 0 3'],
    ['acting as another user', [handshake(), say(`bob${ADA}`)], '0 58 closed'],
    ['handshake version 0', [handshake('PLAIN', 0), bare(ADA)], '0 0 3'],
    [
      'handshake version 0, wrong password',
      [handshake('PLAIN', 0), bare('\0ada\0no')],
      '0 closed closed',
    ],
    ['SaslAuthenticate after the login', [...login, say(ADA)], '0 0 34 3'],
    ['re-authentication', [...login, ...login], '0 0 0 0 3'],
    [
      're-authentication as another user',
      [...login, handshake(), say('\0bob\0canary')],
      '0 0 0 58 closed',
    ],
    [
      're-authentication by another mechanism',
      [...login, handshake('SCRAM-SHA-256')],
      '0 0 0 closed',
    ],
    ['a request during re-authentication', [...login, handshake(), metadata], '0 0 0 34 closed'],
  ]

export async function converse(client: RawClient, steps: readonly Step[]): Promise<string> {
  const results: Result[] = []
  for (const step of [...steps, metadata]) results.push(await step(client))
  client.connection.destroy()
  return results.join(' ')
}
