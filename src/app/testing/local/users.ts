/**
 * Validates and stores the users and ACLs of a test cluster with the option `sasl` or `acls`, and
 * supplies the logins and the nodes' security settings.
 *
 * Brokers and the library log in as `admin`, a super user. No client can reach the controllers, so
 * their listener asks for no login, and its anonymous user is a super user too.
 */
import type { Io } from '#foundation/io'
import type { MetadataImage } from '#kafka/metadata'
import type { ClientSecurity } from '#kafka/rpc'
import { ANONYMOUS, readClientSecurity } from '#kafka/security'
import {
  CLUSTER_NAME,
  formatAcl,
  operations,
  operationsOf,
  patternTypes,
  permissionTypes,
  resourceTypes,
  WILDCARD,
} from '#kafka/security/acls'
import type { Acl } from '#kafka/security/acls'
import { formatJaas, jaasKeyOf, SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '#kafka/security/sasl'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { createAcls, setPassword } from '#client/security'
import type { ClusterOptions } from '../api/cluster.ts'
import type { Config } from '../api/observing.ts'
import type { AclRule, SaslMechanism } from '../api/security.ts'
import { check, checkFields, invalid, object, oneOf, text } from '../arguments.ts'
import type { Login } from '../client-settings.ts'

export const SASL_LISTENER = 'SASL_PLAINTEXT'
const ADMIN = 'admin'
const MECHANISMS = ['PLAIN', ...SCRAM_MECHANISMS.map(({ name }) => name)]
const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule'
const SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule'
const AUTHORIZER = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'

/** PLAIN separates the parts of a login with NUL. */
const printable = {
  wanted: 'a string that is not empty and has no control characters',
  test: (value: unknown) => typeof value === 'string' && /^\P{Cc}+$/u.test(value),
}

export class Users {
  readonly #mechanism: SaslMechanism
  readonly #passwords: ReadonlyMap<string, string>
  /** Null without an authorizer. */
  readonly #acls: readonly Acl[] | null

  /** Null if nobody has to log in. */
  static of({ sasl, acls = false }: ClusterOptions): Users | null {
    if (sasl === false && acls !== false)
      throw invalid("'sasl' with 'acls'", sasl, 'true or nothing, because ACLs are about users')
    return sasl || acls ? new Users({ ...(sasl && { sasl }), acls }) : null
  }

  private constructor({ sasl, acls }: ClusterOptions) {
    const given = typeof sasl === 'object' ? sasl : {}
    checkFields("the option 'sasl'", given, { mechanism: oneOf(...MECHANISMS), users: object })
    const rules = typeof acls === 'object' ? acls : []
    this.#mechanism = given.mechanism ?? 'PLAIN'
    this.#acls = acls === false ? null : rules.flatMap(aclsOf)
    const named = rules.map(({ user }) => user).filter((user) => user !== WILDCARD)
    if (named.includes(ADMIN))
      throw invalid("'user' in a rule of acls", ADMIN, 'another, because no ACL limits this one')
    this.#passwords = new Map([
      ...[ADMIN, ...named].map((name) => [name, `${name}-secret`] as const),
      ...Object.entries(given.users ?? {}),
    ])
    for (const [name, password] of this.#passwords) {
      check('the name of a user', name, printable)
      check(`the password of user '${name}'`, password, printable)
      if (`User:${name}` === ANONYMOUS || name === WILDCARD)
        throw invalid('the name of a user', name, 'one that Kafka does not reserve')
    }
  }

  login(username = ADMIN): Login {
    check('the user', username, oneOf(...this.#passwords.keys()))
    return { mechanism: this.#mechanism, username, password: this.#passwords.get(username) ?? '' }
  }

  /** What every node needs. */
  get nodeConfig(): Config {
    const users = Array.from(this.#passwords, ([name, it]) => [`user_${name}`, it] as const)
    const scram = formatJaas({ module: SCRAM_MODULE, options: new Map() })
    return {
      'listener.security.protocol.map': `CONTROLLER:PLAINTEXT,${SASL_LISTENER}:${SASL_LISTENER}`,
      'inter.broker.listener.name': SASL_LISTENER,
      'sasl.enabled.mechanisms': MECHANISMS.join(','),
      'sasl.mechanism.inter.broker.protocol': 'PLAIN',
      [jaasKeyOf(SASL_LISTENER, 'PLAIN')]: this.#adminJaas(users),
      ...Object.fromEntries(
        SCRAM_MECHANISMS.map(({ name }) => [jaasKeyOf(SASL_LISTENER, name), scram]),
      ),
      'authorizer.class.name': this.#acls === null ? '' : AUTHORIZER,
      'super.users': `User:${ADMIN};${ANONYMOUS}`,
    }
  }

  /** How the library's own clients log in. */
  adminSecurity(io: Io): ClientSecurity {
    const keys = new Map([
      ['security.protocol', SASL_LISTENER],
      ['sasl.mechanism', 'PLAIN'],
      ['sasl.jaas.config', this.#adminJaas([])],
    ])
    return readClientSecurity((key) => keys.get(key), io)
  }

  #adminJaas(more: readonly (readonly [string, string])[]): string {
    const { username, password } = this.login()
    const options = new Map([...Object.entries({ username, password }), ...more])
    return formatJaas({ module: PLAIN_MODULE, options })
  }

  /** Stores the SCRAM passwords and the ACLs in a new cluster. Throws KafkaError. */
  async store(client: ClusterClient): Promise<void> {
    for (const [name, password] of this.#passwords) {
      for (const mechanism of SCRAM_MECHANISMS)
        await setPassword(client, name, { mechanism, iterations: SCRAM_ITERATIONS_MIN }, password)
    }
    if (this.#acls === null || this.#acls.length === 0) return
    for (const result of await createAcls(client, this.#acls))
      checkError(result.errorCode, `create the ACL "${formatAcl(result)}"`, result.errorMessage)
  }

  areStoredIn({ scram, acls }: MetadataImage): boolean {
    return (
      [...scram].length >= this.#passwords.size * SCRAM_MECHANISMS.length &&
      acls.byId.size >= new Set(this.#acls?.map(formatAcl)).size
    )
  }
}

const RESOURCES = {
  topic: 'TOPIC',
  group: 'GROUP',
  transactionalId: 'TRANSACTIONAL_ID',
  cluster: 'CLUSTER',
} as const
const FIELDS = Object.keys(RESOURCES) as (keyof typeof RESOURCES)[]
const list = { wanted: "an array of operations, such as ['read']", test: Array.isArray }
const RULES = {
  user: text,
  topic: text,
  group: text,
  transactionalId: text,
  cluster: oneOf(true),
  allow: list,
  deny: list,
}

/** Turns the rules of the option `acls` into Kafka's ACLs. Pure. */
function aclsOf(rule: AclRule): Acl[] {
  checkFields('a rule of acls', rule, RULES)
  const { user, allow = [], deny = [] } = rule
  check("'user' in a rule of acls", user, text)
  const [field, second] = FIELDS.filter((it) => rule[it] !== undefined)
  if (field === undefined || second !== undefined)
    throw invalid('a rule of acls', rule, `exactly one of ${FIELDS.join(', ')}`)
  if (allow.length + deny.length === 0)
    throw invalid('a rule of acls', rule, 'an operation in allow or deny')
  const name = field === 'cluster' ? CLUSTER_NAME : (rule[field] ?? '')
  const isPrefix = name !== WILDCARD && name.endsWith(WILDCARD)
  const codes = new Map(
    (['ALL', ...operationsOf[RESOURCES[field]]] as const).map((operation) => [
      operation.toLowerCase().replaceAll('_', '-'),
      operations[operation],
    ]),
  )
  const acl = (word: string, permissionType: number): Acl => {
    const operation = codes.get(word)
    if (operation === undefined)
      throw invalid(`the operation on a ${field}`, word, `one of ${[...codes.keys()].join(', ')}`)
    return {
      resourceType: resourceTypes[RESOURCES[field]],
      resourceName: isPrefix ? name.slice(0, -1) : name,
      patternType: isPrefix ? patternTypes.PREFIXED : patternTypes.LITERAL,
      principal: `User:${user}`,
      host: WILDCARD,
      operation,
      permissionType,
    }
  }
  return [
    ...allow.map((word) => acl(word, permissionTypes.ALLOW)),
    ...deny.map((word) => acl(word, permissionTypes.DENY)),
  ]
}
