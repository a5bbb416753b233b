/** Who may change the dynamic settings that decide who logs in. */
import { expect, test } from 'vitest'
import { ask, errorsIn, grant } from '../harness/permissions/requests.ts'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'

const JAAS = 'listener.name.users.plain.sasl.jaas.config'
const USERS = 'PlainLoginModule required user_alice="secret" user_ANONYMOUS="mine";'
const CLUSTER_AUTHORIZATION_FAILED = 31

test('ALTER_CONFIGS alone cannot add a user, trust a CA, or remove such a setting', async () => {
  const world = new SecuredWorld()
  await world.run(async () => {
    await world.start(1)
    const [admin, alice] = [await world.admin(), await world.user('alice')]
    const allow = (need: string) => ask(admin, 'CreateAcls', { creations: [grant('alice', need)] })
    const set = async (api: string, name: string, value: string): Promise<number[]> => {
      const configs = [{ name, value, configOperation: 0 }]
      const resources = [{ resourceType: 4, resourceName: '1', configs }]
      return errorsIn(await ask(alice, api, { resources, validateOnly: false }))
    }
    await allow('ALTER_CONFIGS CLUSTER')
    for (const api of ['AlterConfigs', 'IncrementalAlterConfigs']) {
      expect(await set(api, 'log.retention.ms', '60000')).toEqual([])
      for (const [name, value] of [
        [JAAS, USERS],
        ['sasl.enabled.mechanisms', 'PLAIN'],
        ['listener.name.users.ssl.truststore.location', '/mine.pem'],
        ['listener.name.users.ssl.client.auth', 'none'],
      ] as const) {
        expect(await set(api, name, value), name).toEqual([CLUSTER_AUTHORIZATION_FAILED])
      }
    }
    const configs = [{ name: JAAS, value: USERS, configOperation: 0 }]
    const resources = [{ resourceType: 4, resourceName: '1', configs }]
    await ask(admin, 'IncrementalAlterConfigs', { resources, validateOnly: false })
    // AlterConfigs removes every key that it does not name.
    expect(await set('AlterConfigs', 'log.retention.ms', '1')).toEqual([
      CLUSTER_AUTHORIZATION_FAILED,
    ])
    expect(await set('IncrementalAlterConfigs', 'log.retention.ms', '1')).toEqual([])
    await allow('ALTER CLUSTER')
    expect(await set('IncrementalAlterConfigs', JAAS, USERS)).toEqual([])
  })
})
