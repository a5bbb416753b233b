import { pbkdf2Sync } from 'node:crypto'
import { expect, test, vi } from 'vitest'
import { nodeEntropy as entropy, nodeIo } from '#foundation/io'
import { ScramEditor, ScramImage } from '../../metadata/image/credentials.ts'
import { readScramArgument } from './scram-argument.ts'
import { saltPassword, SCRAM_MECHANISMS, scramKeys, sign, xor } from './scram-keys.ts'
import { ScramPasswords, ScramUsers } from './scram-users.ts'
import { scramClient, scramServer } from './scram.ts'

const [SHA_256] = SCRAM_MECHANISMS
const SALT = 'W22ZaJ0SNY7soEsUEjb6gQ=='
const salted = await saltPassword({}, SHA_256, 'pencil', {
  salt: Buffer.from(SALT, 'base64'),
  iterations: 4096,
})
const keys = scramKeys(SHA_256, salted)
const proofOf = (transcript: string): string =>
  xor(keys.clientKey, sign(SHA_256, keys.storedKey, transcript)).toString('base64')

async function usersOf(argument: string): Promise<ScramUsers> {
  const credential = await readScramArgument(argument, { entropy })
  if (typeof credential === 'string') throw new Error(credential)
  const editor = new ScramEditor(ScramImage.empty)
  editor.set(credential)
  return new ScramUsers(editor.finish(), 'cluster')
}
const users = await usersOf(
  `SCRAM-SHA-256=[name=user,salt="${SALT}",saltedpassword=${salted.toString('base64')}]`,
)

test('the keys give the proof and the signature of the example in RFC 7677', () => {
  const nonce = 'rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0'
  const transcript = `n=user,r=rOprNGfwEbeRWgbNEkqO,r=${nonce},s=${SALT},i=4096,c=biws,r=${nonce}`
  expect(proofOf(transcript)).toBe('dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=')
  expect(sign(SHA_256, keys.serverKey, transcript).toString('base64')).toBe(
    '6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=',
  )
})

test.each([
  ['n,,', '', 'c=biws,r=NONCE', 'accepted'],
  ['n,,', ',x=y', 'c=biws,r=abcNONCE', 'accepted'],
  ['n,a=user,', '', `c=${btoa('n,a=user,')},r=NONCE`, 'accepted'],
  ['n,a=root,', '', `c=${btoa('n,a=root,')},r=NONCE`, 'refused'],
  ['n,a=user,', '', 'c=biws,r=NONCE', 'refused'],
  ['y,,', '', 'c=eSws,r=NONCE', 'refused'],
  ['n,,', '', 'c=biws,r=abc', 'refused'],
  ['n,,', ',tokenauth=true', 'c=biws,r=NONCE', 'refused'],
])(
  'with the right password, header %j, extension %j and %j: %s',
  async (header, extension, pattern, kind) => {
    const bare = `n=user,r=abc${extension}`
    let verdict = await scramServer(SHA_256, () => users, entropy)(Buffer.from(header + bare))
    if (verdict.kind === 'challenge') {
      const challenge = verdict.reply.toString()
      const final = pattern.replace('NONCE', challenge.slice(2, challenge.indexOf(',')))
      verdict = await verdict.next(
        Buffer.from(`${final},p=${proofOf(`${bare},${challenge},${final}`)}`),
      )
    }
    expect(verdict.kind).toBe(kind)
  },
)

test.each([
  ['r=other,s=AAAA,i=4096', 'challenge is invalid'],
  ['r=NONCEx,s=AAAA,i=1', '1 iterations'],
  ['r=NONCEx,s=AAAA,i=4096', 'could not prove'],
])('the client refuses a false server that sends %s', async (challenge, reason) => {
  const login = scramClient(SHA_256, 'user', 'pencil', { entropy }).logIn(async (message) => {
    const nonce = /^n,.*,r=(.*)/.exec(message.toString())?.[1]
    return Buffer.from(nonce === undefined ? 'v=AAAA' : challenge.replace('NONCE', nonce))
  })
  await expect(login).rejects.toThrow(reason)
})

test('a clear-text password is cached only while it is right', async () => {
  const pbkdf2 = vi.fn(nodeIo().pbkdf2)
  const passwords = new ScramPasswords({ entropy, pbkdf2 })
  await passwords.check(users, 'user', 'pencil', '::1')
  expect(await passwords.check(users, 'user', 'pencil', '::1')).toMatchObject({
    principal: 'User:user',
  })
  expect(pbkdf2).toHaveBeenCalledTimes(1)
  expect(await passwords.check(users, 'user', 'pen', '::1')).toBeNull()
  expect(await passwords.check(users, 'other', 'pencil', '::1')).toBeNull()
  const changed = await usersOf('SCRAM-SHA-512=[name=user,password=pen]')
  expect(await passwords.check(changed, 'user', 'pencil', '::1')).toBeNull()
  expect(await passwords.check(changed, 'user', 'pen', '::1')).toMatchObject({
    authMethod: 'SCRAM-SHA-512',
  })
})

test('wrong passwords from one address leave room for the logins of others', async () => {
  const passwords = new ScramPasswords({ entropy, pbkdf2: () => Promise.resolve(salted) })
  const guess = () => passwords.check(users, 'other', 'wrong', '192.0.2.1')
  const guesses = Array.from({ length: 100 }, guess)
  expect(await passwords.check(users, 'user', 'pencil', '192.0.2.2')).toMatchObject({
    principal: 'User:user',
  })
  expect(await Promise.all(guesses)).toEqual([...Array(32).fill(null), ...Array(68).fill('busy')])
  expect(await guess()).toBeNull()
})

test.each([
  ['password=canary', 'name is missing'],
  ['name=a,password=x,canary', 'comma'],
  ['name=a,password=canary,iterations=1', 'iterations must be'],
  ['name=a,saltedpassword=canary', 'both salt and'],
  ['name=a,salt=AAAA,saltedpassword=canary', '32 bytes'],
])('--add-scram refuses [%s] without quoting it', async (list, reason) => {
  const problem = await readScramArgument(`SCRAM-SHA-256=[${list}]`, { entropy })
  expect(problem).toContain(reason)
  expect(problem).not.toContain('canary')
})

test('a configured password counts until the metadata has a credential of its user', () => {
  const passwords = new Map(Object.entries({ user: 'old', guest: 'word' }))
  const both = new ScramUsers(users.image, 'cluster', passwords)
  expect(both.credential(SHA_256, 'user').storedKey).toEqual(keys.storedKey)
  expect(SCRAM_MECHANISMS.map((it) => both.has(it, 'user'))).toEqual([true, false])
  const { salt, iterations, storedKey } = both.credential(SHA_256, 'guest')
  const wanted = scramKeys(SHA_256, pbkdf2Sync('word', salt, iterations, 32, 'sha256'))
  expect(storedKey).toEqual(wanted.storedKey)
})
