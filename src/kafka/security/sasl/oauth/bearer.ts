/** The OAUTHBEARER exchange (RFC 7628): `n,[a=USER],^Aauth=Bearer TOKEN^A[key=value^A...]^A`. */
import type { ClientMechanism } from '#kafka/rpc'
import { decodeName, NO_BYTES, refused } from '../mechanism.ts'
import type { ServerStep } from '../mechanism.ts'
import type { TokenCheck } from './token-check.ts'
import type { TokenSource } from './token-source.ts'

const SEPARATOR = '\x01'
const FIELDS_MAX = 100
const INVALID_TOKEN = Buffer.from('{"status":"invalid_token"}')

/** Extensions (KIP-342) are accepted and not used. */
export function bearerServer(check: TokenCheck): ServerStep {
  return async (message) => {
    const text = message.toString()
    const [first = '', ...fields] = text.split(SEPARATOR, FIELDS_MAX)
    const header = /^n,(?:a=([^,]*))?,$/.exec(first)
    const auth = fields.find((field) => field.startsWith('auth=')) ?? ''
    const token = /^auth=bearer +(\S+)$/i.exec(auth)?.[1]
    if (header === null || token === undefined || !text.endsWith(SEPARATOR + SEPARATOR)) {
      return refused('the OAUTHBEARER message is malformed')
    }
    const verdict = await check(token)
    if (verdict.kind === 'refused') return { ...verdict, reply: INVALID_TOKEN }
    const actsAs = decodeName(header[1] ?? '')
    if (
      verdict.kind === 'accepted' &&
      actsAs !== '' &&
      `User:${actsAs}` !== verdict.login.principal
    ) {
      return refused('it asked to act as another user than its token names')
    }
    return verdict
  }
}

/** @param extensions each as `key=value` */
export function bearerClient(tokens: TokenSource, extensions: readonly string[]): ClientMechanism {
  return {
    mechanism: 'OAUTHBEARER',
    keepFresh: async () => {
      await tokens.keepFresh?.()
    },
    async logIn(send) {
      const fields = ['n,,', `auth=Bearer ${await tokens()}`, ...extensions, SEPARATOR]
      const reply = await send(Buffer.from(fields.join(SEPARATOR)))
      if (reply.equals(NO_BYTES)) return
      tokens.onRefused?.()
      // The server sends its error code after the client has acknowledged the refusal.
      await send(Buffer.from(SEPARATOR))
      throw new Error('the server refused the token')
    },
  }
}
