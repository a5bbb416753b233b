/**
 * The endpoints for SCRAM users. A password appears only in the body of the request that sets it,
 * and in the `secrets` of the response.
 */
import * as v from 'valibot'
import { someOf } from '#foundation/base'
import type { Acl } from '#kafka/security/acls'
import {
  aclsIfAny,
  aclTexts,
  CA_FILE,
  clientSettings,
  createAllAcls,
  credentialsOf,
  deleteCredential,
  findScramListener,
  generatePassword,
  groupHints,
  leftBehind,
  listUsers,
  newCredentials,
  NO_SCRAM_LISTENER,
  planAclCreation,
  planPasswordChange,
  planUserCreation,
  planUserDeletion,
  serviceAcls,
  storePassword,
} from '#client/security'
import type { Credential } from '#client/security'
import type { AccessDone, PermissionsForm, Views } from '../contract/index.ts'
import { after, BadRequest, firstOf, inOrder, listQuery, matches } from '../core/endpoint.ts'
import type { Context, Endpoint } from '../core/endpoint.ts'
import { ALTER_CLUSTER, authorOf, listOf, needing } from './change.ts'
import type { PlannedChange } from './change.ts'
import { NO_AUTHORIZER, setupOf } from './setup.ts'

export const users: Endpoint<Views['users']> = {
  query: v.object(listQuery),
  everyMs: 1_000,
  async run({ cluster, client }, { search, limit, order }) {
    const [all, acls, setup] = await Promise.all([
      listUsers(client),
      aclsIfAny(client),
      setupOf(cluster),
    ])
    const byPrincipal = Map.groupBy(acls ?? [], ({ principal }) => principal)
    const rows = Array.from(all, ([name, credentials]) => ({
      name,
      mechanisms: namesOf(credentials).join(', '),
      acls: byPrincipal.get(`User:${name}`)?.length ?? 0,
      isSuperUser: setup.superUsers?.has(`User:${name}`) === true,
    }))
      .filter(({ name }) => matches(name, search))
      .sort((a, b) => a.name.localeCompare(b.name))
    return {
      ...firstOf(inOrder(rows, order, { name: (it) => it.name, acls: (it) => it.acls }), limit),
      hasAuthorizer: acls !== null,
      notes: [
        ...(setup.listener === 'none' ? [NO_SCRAM_LISTENER] : []),
        ...(acls === null ? [NO_AUTHORIZER] : []),
      ],
    }
  },
}

const name = v.pipe(v.string(), v.nonEmpty('wanted the name of a user'))
/** The messages replace those that would quote the value. */
const password = v.pipe(v.string('wanted a text'), v.regex(/^[^\r\n]*$/, 'wanted one line'))
const permissions = {
  name,
  produce: v.string(),
  consume: v.string(),
  groups: v.string(),
  transactionalIds: v.string(),
}

export const createUser: PlannedChange<'createUser'> = {
  query: v.object({ ...permissions, password }),
  async plan(context, form) {
    await newCredentials(context.client, form.name)
    return planUserCreation(context.client, form.name, aclsOf(form), authorOf(context))
  },
  async run(context, form) {
    const acls = aclsOf(form)
    const credentials = await newCredentials(context.client, form.name)
    await needing(ALTER_CLUSTER, createAllAcls(context.client, acls))
    const done = [`Created user '${form.name}'`, ...added(acls)].join('. ')
    return after(added(acls), store(context, form, credentials, done, acls))
  },
}

export const grant: PlannedChange<'grant'> = {
  query: v.object(permissions),
  plan: (context, form) => planAclCreation(context.client, someAclsOf(form), authorOf(context)),
  async run({ client }, form) {
    const acls = someAclsOf(form)
    await needing(ALTER_CLUSTER, createAllAcls(client, acls))
    return { done: added(acls).join() }
  },
}

export const setPassword: PlannedChange<'setPassword'> = {
  query: v.object({ name, password }),
  async plan(context, form) {
    await credentialsOf(context.client, form.name, 'update')
    return planPasswordChange(context.client, form.name, authorOf(context))
  },
  async run(context, form) {
    const known = await credentialsOf(context.client, form.name, 'update')
    return store(context, form, known, `Changed the password of user '${form.name}'`)
  },
}

export const deleteUser: PlannedChange<'deleteUser'> = {
  query: v.object({ name }),
  async plan(context, form) {
    const credentials = await credentialsOf(context.client, form.name, 'delete')
    return planUserDeletion(context.client, form.name, credentials, authorOf(context))
  },
  async run({ client }, form) {
    const credentials = await credentialsOf(client, form.name, 'delete')
    const remaining = await leftBehind(client, form.name)
    const steps: string[] = []
    for (const { mechanism } of credentials) {
      await after(steps, needing(ALTER_CLUSTER, deleteCredential(client, form.name, mechanism)))
      steps.push(`Deleted the ${mechanism.name} password of user '${form.name}'`)
    }
    return { done: someOf([`Deleted user '${form.name}'`, ...remaining], '. ') }
  },
}

async function store(
  { client }: Context,
  form: { name: string; password: string },
  credentials: readonly Credential[],
  done: string,
  acls: readonly Acl[] = [],
): Promise<AccessDone> {
  const login = { name: form.name, password: form.password || generatePassword(client.io.entropy) }
  // Nothing may fail after the password is stored, or nobody would see it.
  const listener = await findScramListener(client)
  const stored = await needing(ALTER_CLUSTER, storePassword(client, login, credentials))
  const settings = clientSettings(listener, { ...login, mechanisms: stored.mechanisms, acls })
  const secrets: AccessDone['secrets'] = [
    ['Password', login.password],
    ['Java clients and the command line', settings.java],
    ['librdkafka and its clients', settings.librdkafka],
  ]
  if (settings.ca !== null) secrets.push([`${CA_FILE}, for librdkafka`, settings.ca])
  const title = ['kafkajs, for new Kafka(…)', ...groupHints(acls, 'groupId')].join('. ')
  secrets.push([title, settings.kafkajs])
  return { done: stored.problem === null ? done : `${done}. ${stored.problem}`, secrets }
}

function aclsOf(form: PermissionsForm): Acl[] {
  return serviceAcls(form.name, {
    produce: listOf(form.produce),
    consume: listOf(form.consume),
    groups: listOf(form.groups),
    transactionalIds: listOf(form.transactionalIds),
  })
}

function someAclsOf(form: PermissionsForm): Acl[] {
  const acls = aclsOf(form)
  if (acls.length > 0) return acls
  throw new BadRequest('Name a topic, a group or a transactional id')
}

function added(acls: readonly Acl[]): string[] {
  return acls.length === 0 ? [] : [`Added: ${someOf(aclTexts(acls), '; ')}`]
}

function namesOf(credentials: readonly Credential[]): string[] {
  return credentials.map(({ mechanism }) => mechanism.name).sort()
}
