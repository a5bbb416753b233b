/**
 * The SCRAM exchange (RFC 5802), without channel binding. Each side proves that it knows the
 * password's keys by signing the messages so far.
 *
 *     client: n,,n=USER,r=NONCE        server: r=LONGER_NONCE,s=SALT,i=ITERATIONS
 *     client: c=biws,r=LONGER_NONCE,p=PROOF        server: v=SIGNATURE
 */
import { isUtf8 } from 'node:buffer'
import type { Entropy, Io } from '#foundation/io'
import type { ClientMechanism } from '#kafka/rpc'
import { decodeName, encodeName, isSameSecret, loginOf, refused } from './mechanism.ts'
import type { ServerStep } from './mechanism.ts'
import { allowsIterations, saltPassword, scramKeys, sign, storedKeyOf, xor } from './scram-keys.ts'
import type { ScramMechanism } from './scram-keys.ts'
import type { ScramUsers } from './scram-users.ts'

/** The server keeps and echoes parts of the first message, so its size must be small. */
const MESSAGE_BYTES_MAX = 4096
const NONCE_BYTES = 18

const NAME = String.raw`(?:[^\0=,]|=2C|=3D)+`
const EXTENSIONS = '(?:,[A-Za-z]+=[^,]*)*'
const BASE64 = '[A-Za-z0-9+/]*={0,2}'
const CLIENT_FIRST = new RegExp(`^(n,(?:a=(${NAME}))?,)(n=(${NAME}),r=([^,]+)(${EXTENSIONS}))$`)
const SERVER_FIRST = new RegExp(`^r=([^,]+),s=(${BASE64}),i=([0-9]+)${EXTENSIONS}$`)
const CLIENT_FINAL = new RegExp(`^(c=(${BASE64}),r=([^,]+)${EXTENSIONS}),p=(${BASE64})$`)

function parse(pattern: RegExp, message: Buffer): RegExpExecArray | null {
  const isReadable = message.length <= MESSAGE_BYTES_MAX && isUtf8(message)
  return isReadable ? pattern.exec(message.toString()) : null
}

function newNonce(entropy: Entropy): string {
  return entropy.randomBytes(NONCE_BYTES).toString('hex')
}

/** What the server remembers between the two rounds. */
interface FirstRound {
  readonly user: string
  readonly header: string
  readonly nonce: string
  readonly transcript: string
}

export function scramServer(
  mechanism: ScramMechanism,
  users: () => ScramUsers,
  entropy: Entropy,
): ServerStep {
  return (message) => {
    const match = parse(CLIENT_FIRST, message)
    if (match === null) return refused('the first SCRAM message is malformed')
    const [, header = '', actsAs, bare, name = '', clientNonce, extensions = ''] = match
    if (actsAs !== undefined && actsAs !== name) return refused('it asked to act as another user')
    if (/,tokenauth=true(,|$)/i.test(extensions))
      return refused('delegation tokens are not supported')
    const user = decodeName(name)
    const { salt, iterations } = users().credential(mechanism, user)
    const nonce = `${clientNonce}${newNonce(entropy)}`
    const reply = `r=${nonce},s=${salt.toString('base64')},i=${iterations}`
    const first = { user, header, nonce, transcript: `${bare},${reply}` }
    return {
      kind: 'challenge',
      reply: Buffer.from(reply),
      next: checkProof(mechanism, users, first),
    }
  }
}

function checkProof(
  mechanism: ScramMechanism,
  users: () => ScramUsers,
  first: FirstRound,
): ServerStep {
  return (message) => {
    const match = parse(CLIENT_FINAL, message)
    if (match === null) return refused('the final SCRAM message is malformed')
    const [, withoutProof, binding, nonce = '', proof = ''] = match
    // Older versions of librdkafka repeat their own nonce in front of the server's.
    if (!nonce.endsWith(first.nonce) || binding !== Buffer.from(first.header).toString('base64')) {
      return refused('the final SCRAM message does not match the first')
    }
    const { user } = first
    // Look the user up again: the credential may have been removed since the first round.
    const { storedKey, serverKey } = users().credential(mechanism, user)
    const transcript = `${first.transcript},${withoutProof}`
    const clientKey = xor(Buffer.from(proof, 'base64'), sign(mechanism, storedKey, transcript))
    if (!isSameSecret(storedKeyOf(mechanism, clientKey), storedKey)) {
      const isKnown = users().has(mechanism, user)
      return refused(
        isKnown
          ? `wrong password for user '${user}'`
          : `the user has no ${mechanism.name} credential`,
      )
    }
    const reply = Buffer.from(`v=${sign(mechanism, serverKey, transcript).toString('base64')}`)
    return { kind: 'accepted', reply, login: loginOf(user, mechanism.name) }
  }
}

export function scramClient(
  mechanism: ScramMechanism,
  user: string,
  password: string,
  io: Pick<Io, 'entropy' | 'pbkdf2'>,
): ClientMechanism {
  // All nodes send the same salt, so the slow part is computed once for all connections.
  let cached: { salt: string; iterations: number; value: Promise<Buffer> } | null = null
  const salted = (salt: string, iterations: number): Promise<Buffer> => {
    if (cached?.salt !== salt || cached.iterations !== iterations) {
      const parameters = { salt: Buffer.from(salt, 'base64'), iterations }
      cached = { salt, iterations, value: saltPassword(io, mechanism, password, parameters) }
    }
    return cached.value
  }
  return {
    mechanism: mechanism.name,
    async logIn(send) {
      const ownNonce = newNonce(io.entropy)
      const bare = `n=${encodeName(user)},r=${ownNonce}`
      const [challenge, nonce = '', salt = '', count] =
        parse(SERVER_FIRST, await send(Buffer.from(`n,,${bare}`))) ?? []
      if (!nonce.startsWith(ownNonce)) throw new Error("the server's SCRAM challenge is invalid")
      // Few iterations would help a false server to guess the password; many would stall us.
      if (!allowsIterations(Number(count)))
        throw new Error(`the server asks for ${count} iterations, which Kafka does not allow`)
      const keys = scramKeys(mechanism, await salted(salt, Number(count)))
      const withoutProof = `c=biws,r=${nonce}`
      const transcript = `${bare},${challenge},${withoutProof}`
      const proof = xor(keys.clientKey, sign(mechanism, keys.storedKey, transcript))
      const final = await send(Buffer.from(`${withoutProof},p=${proof.toString('base64')}`))
      const [signature = ''] = final.toString().split(',', 1)
      if (
        !isSameSecret(
          signature,
          `v=${sign(mechanism, keys.serverKey, transcript).toString('base64')}`,
        )
      ) {
        throw new Error("the server could not prove that it has the user's credential")
      }
    },
  }
}
