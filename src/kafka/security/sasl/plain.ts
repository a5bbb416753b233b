/** PLAIN (RFC 4616): the client sends `authorization id NUL user NUL password`. */
import type { ClientMechanism } from '#kafka/rpc'
import { isSameSecret, loginOf, NO_BYTES, refused } from './mechanism.ts'
import type { ServerStep } from './mechanism.ts'

/** Passwords by user name. */
export type PlainUsers = ReadonlyMap<string, string>

export function isPlainPassword(users: PlainUsers, user: string, password: string): boolean {
  // An unknown user takes as long as a known one. An empty password never matches.
  return isSameSecret(users.get(user) ?? '', password) && password !== ''
}

export function plainServer(users: PlainUsers): ServerStep {
  return (message) => {
    const parts = message.toString().split('\0', 4)
    const [actsAs, user = '', password = ''] = parts
    if (parts.length !== 3 || user === '') return refused('the PLAIN message is malformed')
    if (!isPlainPassword(users, user, password)) {
      return refused(users.has(user) ? `wrong password for user '${user}'` : 'unknown user')
    }
    if (actsAs !== '' && actsAs !== user) return refused(`'${user}' asked to act as another user`)
    return { kind: 'accepted', reply: NO_BYTES, login: loginOf(user, 'PLAIN') }
  }
}

export function plainClient(user: string, password: string): ClientMechanism {
  return {
    mechanism: 'PLAIN',
    async logIn(send) {
      await send(Buffer.from(`\0${user}\0${password}`))
    },
  }
}
