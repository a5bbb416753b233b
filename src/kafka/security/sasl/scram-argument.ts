/** Reads the value of `format --add-scram` (KIP-900; ScramParser in Apache Kafka). */
import type { Io } from '#foundation/io'
import type { ScramCredential } from '#kafka/metadata'
import {
  allowsIterations,
  saltPassword,
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  SCRAM_SALT_BYTES,
  scramCredential,
  scramMechanism,
} from './scram-keys.ts'

const KEYS = ['name', 'password', 'iterations', 'salt', 'saltedpassword']

/** Returns the credential, or what is wrong. The message never quotes the text. */
export async function readScramArgument(
  text: string,
  io: Pick<Io, 'entropy' | 'pbkdf2'>,
): Promise<ScramCredential | string> {
  const [, mechanismName = '', list = ''] = /^([^=]*)=\[(.*)\]$/s.exec(text.trim()) ?? []
  const mechanism = scramMechanism(mechanismName)
  if (mechanism === undefined)
    return 'wanted SCRAM-SHA-256=[name=USER,password=PASSWORD], or the same with SCRAM-SHA-512'
  const values = new Map<string, string>()
  for (const item of list.split(',')) {
    const [, key = '', value = ''] = /^\s*(\w+)=(.*)$/s.exec(item) ?? []
    if (!KEYS.includes(key))
      return `wanted key=value with the keys ${KEYS.join(', ')}. A value cannot contain a comma`
    const unquoted = value.replace(/^"(.*)"$/s, '$1')
    if (unquoted === '') return `${key} is empty`
    if (key.startsWith('salt') && !/^[A-Za-z0-9+/]{2,}={0,2}$/.test(unquoted))
      return `${key} is not base64`
    values.set(key, unquoted)
  }
  const [name, password, count, givenSalt, givenSalted] = KEYS.map((key) => values.get(key))
  if (name === undefined) return 'name is missing'
  const iterations = Number(count ?? SCRAM_ITERATIONS_MIN)
  if (!allowsIterations(iterations))
    return `iterations must be ${SCRAM_ITERATIONS_MIN} to ${SCRAM_ITERATIONS_MAX}`
  const salt =
    givenSalt === undefined
      ? io.entropy.randomBytes(SCRAM_SALT_BYTES)
      : Buffer.from(givenSalt, 'base64')
  const user = { name, salt, iterations }
  if (password !== undefined && givenSalted === undefined) {
    return scramCredential(mechanism, user, await saltPassword(io, mechanism, password, user))
  }
  if (password !== undefined || givenSalted === undefined || givenSalt === undefined) {
    return 'wanted either password, or both salt and saltedpassword'
  }
  const salted = Buffer.from(givenSalted, 'base64')
  if (salted.length !== mechanism.keyBytes)
    return `saltedpassword must have ${mechanism.keyBytes} bytes`
  return scramCredential(mechanism, user, salted)
}
