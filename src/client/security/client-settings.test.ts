import { expect, test } from 'vitest'
import { parseProperties } from '#kafka/security'
import { readClientSasl } from '#kafka/security/sasl'
import { clientSettings } from './client-settings.ts'
import { serviceAcls } from './rules.ts'

const listener = {
  servers: ['a:1', 'b:2'],
  protocol: 'SASL_SSL',
  mechanisms: ['SCRAM-SHA-256'],
  trusted: ['one\ntwo\n'],
}

const groups = ['a\ngroup.id=b', 'c*']
const acls = serviceAcls('a', { produce: [], consume: ['t'], groups, transactionalIds: [] })

test.each(['plain', ' "a" \\n\\ ;=#', 'é€😀\t'])(
  'a client reads back the password %j',
  async (password) => {
    const login = { name: 'a"b', password, acls, mechanisms: ['SCRAM-SHA-256', 'SCRAM-SHA-512'] }
    const { java } = clientSettings(listener, login)
    expect(java).toMatch(/^[ -~\n]+$/)
    const read = parseProperties(java)
    expect(java).toContain('# Or set group.id to a name that starts with "c".')
    expect(read.has('group.id')).toBe(false)
    const sasl = readClientSasl((key) => read.get(key), {} as never)
    expect(sasl.mechanism).toBe('SCRAM-SHA-256')
    expect(await sasl.httpAuthorization()).toBe(
      `Basic ${Buffer.from(`a"b:${password}`).toString('base64')}`,
    )
    expect(read.get('ssl.truststore.certificates')).toBe('one\ntwo\n')
  },
)

test.each([
  ['SASL_SSL', ['pem'], undefined, /algorithm=https\n# Save ca.pem.*\nssl.ca.location=ca.pem\n$/],
  ['SASL_SSL', ['pem'], '/etc/ca', /algorithm=https\nssl.ca.location=\/etc\/ca\n$/],
  ['SASL_SSL', null, undefined, /algorithm=https\n# If a private CA.*\n#ssl.ca.location=ca.pem\n$/],
  ['SASL_PLAINTEXT', null, undefined, /sasl.password=p\n$/],
])('librdkafka learns what to trust: %s, %j, %s', (protocol, trusted, caPath, ending) => {
  const login = { name: 'a', password: 'p', acls: [], mechanisms: ['SCRAM-SHA-256'] }
  const { librdkafka } = clientSettings({ ...listener, protocol, trusted }, login, caPath)
  expect(librdkafka).toMatch(ending)
})
