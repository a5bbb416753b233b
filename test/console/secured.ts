/**
 * One node with an authorizer, SCRAM users and a schema registry, for the checks of permissions.
 *
 * Its plaintext listener admits `User:ANONYMOUS` as a super user, so `site.kafka`, `site.cli` and
 * the other methods of {@link Site} may do everything. Only the tabs are logged in.
 *
 * | | is there | `guest` may |
 * |---|---|---|
 * | the cluster | | describe it, which the console needs |
 * | `orders`, `billing` | as after {@link Site.fill} | read the topic and its settings, describe the group |
 * | `secret-payroll`, `secret-audit` | a topic with 3 records, and a group that has read 1 | nothing |
 */
import assert from 'node:assert/strict'
import type { Browser } from 'playwright-core'
import { operations, patternTypes, permissionTypes, resourceTypes } from '#kafka/security/acls'
import type { Acl, Operation, ResourceType } from '#kafka/security/acls'
import { SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '#kafka/security/sasl'
import { createAcls, setPassword } from '#client/security'
import { eventually } from '../harness/eventually.ts'
import { freePorts } from '../harness/processes.ts'
import { Tab } from './browser.ts'
import { Site, withClient } from './site.ts'

/** An operation, a type of resource and its name, as in `READ TOPIC orders`. */
type Permission = `${Operation} ${ResourceType} ${string}`

const CONSOLE_PERMISSION: Permission = 'DESCRIBE CLUSTER kafka-cluster'
const GUEST_PERMISSIONS: readonly Permission[] = [
  'READ TOPIC orders',
  'DESCRIBE_CONFIGS TOPIC orders',
  'DESCRIBE GROUP billing',
]

export class Secured {
  readonly site: Site
  /** The listener that wants a SCRAM login. */
  readonly saslPort: number
  readonly registryUrl: string
  readonly #browser: Browser
  readonly #tabs = new Map<string, Tab>()

  private constructor(site: Site, saslPort: number, registryPort: number, browser: Browser) {
    this.site = site
    this.saslPort = saslPort
    this.registryUrl = `http://127.0.0.1:${registryPort}`
    this.#browser = browser
  }

  static async start(browser: Browser): Promise<Secured> {
    const [saslPort = 0, registryPort = 0] = await freePorts(2)
    const site = await Site.start(1, (_, planned) => ({
      listeners: `${planned.get('listeners')},SASL_PLAINTEXT://127.0.0.1:${saslPort}`,
      'listener.security.protocol.map': `${planned.get('listener.security.protocol.map')},SASL_PLAINTEXT:SASL_PLAINTEXT`,
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512',
      'listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config': 'ScramLoginModule required;',
      'listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config': 'ScramLoginModule required;',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS;User:admin',
      'schema.registry.listener': `127.0.0.1:${registryPort}`,
      // So that a check can make a transaction hang.
      'transaction.partition.verification.enable': 'false',
      'connection.failed.authentication.delay.ms': '0',
    }))
    await site.fill()
    await site.create('secret-payroll')
    await site.send('secret-payroll', [{ value: 'a' }, { value: 'b' }, { value: 'c' }])
    await site.commit('secret-audit', 'secret-payroll', 1)
    const secured = new Secured(site, saslPort, registryPort, browser)
    await secured.addUser('admin', [])
    await secured.addUser('guest', GUEST_PERMISSIONS)
    return secured
  }

  /** Creates a user who has these permissions and may describe the cluster, and opens a tab with that login. */
  async addUser(name: string, permissions: readonly Permission[]): Promise<Tab> {
    const password = `password of ${name}`
    const acls = [CONSOLE_PERMISSION, ...permissions].map((permission) => aclOf(name, permission))
    await withClient(this.site.cluster.node(1).port, async (client) => {
      await createAcls(client, acls)
      for (const mechanism of SCRAM_MECHANISMS)
        await setPassword(client, name, { mechanism, iterations: SCRAM_ITERATIONS_MIN }, password)
    })
    const headers = { Authorization: `Basic ${btoa(`${name}:${password}`)}` }
    await eventually(`the login of ${name}`, async () => {
      assert.equal((await fetch(this.site.origin(), { headers })).status, 200)
      return true
    })
    const tab = await Tab.open(this.#browser, this.site.origin())
    await tab.page.setExtraHTTPHeaders(headers)
    this.#tabs.set(name, tab)
    return tab
  }

  tabOf(name: string): Tab {
    return this.#tabs.get(name) ?? assert.fail(`there is no user ${name}`)
  }

  get tabs(): Tab[] {
    return [...this.#tabs.values()]
  }
}

function aclOf(user: string, permission: Permission): Acl {
  const [operation, type, resourceName] = permission.split(' ') as [Operation, ResourceType, string]
  return {
    principal: `User:${user}`,
    host: '*',
    permissionType: permissionTypes.ALLOW,
    operation: operations[operation],
    resourceType: resourceTypes[type],
    resourceName,
    patternType: patternTypes.LITERAL,
  }
}
