/** The endpoints that list and change client quotas. */
import * as v from 'valibot'
import type { ClientQuotaEntity } from '#kafka/metadata'
import {
  alterQuotas,
  entityText,
  listQuotas,
  quotaEntity,
  quotaText,
  quotaValue,
} from '#client/quotas'
import type { QuotaRow } from '#client/quotas'
import type { QuotaForm, Views } from '../contract/index.ts'
import { BadRequest, firstOf, inOrder, listQuery, matches } from '../core/endpoint.ts'
import type { Context, Endpoint } from '../core/endpoint.ts'
import { needing } from './change.ts'
import type { PlannedChange } from './change.ts'

/** As Kafka's tools write it. */
const DEFAULT = '<default>'
const ALTER_CONFIGS = 'ALTER_CONFIGS on the cluster'

export const quotas: Endpoint<Views['quotas']> = {
  query: v.object(listQuery),
  everyMs: 1_000,
  async run({ client }, { search, limit, order }) {
    const all = await needing('DESCRIBE_CONFIGS on the cluster', listQuotas(client, [], false))
    const found = all
      .map(({ entity, key, value }) => ({
        entity: entityText(entity),
        user: nameIn(entity, 'user'),
        clientId: nameIn(entity, 'client-id'),
        ip: nameIn(entity, 'ip'),
        key,
        value: String(value),
      }))
      .filter(({ entity, key }) => matches(`${entity} ${key}`, search))
    const rows = inOrder(found, order, {
      entity: (it) => it.entity,
      key: (it) => it.key,
      value: (it) => Number(it.value),
    })
    return { ...firstOf(rows, limit), notes: [] }
  },
}

const text = v.string()
const query = v.object({ user: text, clientId: text, ip: text, key: text, value: text })

export const setQuota: PlannedChange<'setQuota'> = {
  query,
  async plan(context, form) {
    const warnings = form.user.startsWith('User:')
      ? [`Quotas name a user without 'User:', so this one applies to User:${form.user}`]
      : []
    return { lines: [`Would set ${await set(context, form, true)}`], warnings }
  },
  run: async (context, form) => ({ done: `Set ${await set(context, form, false)}` }),
}

export const removeQuota: PlannedChange<'removeQuota'> = {
  query,
  plan: async (context, form) => ({
    lines: [`Would remove ${await remove(context, form, true)}`],
    warnings: [],
  }),
  run: async (context, form) => ({ done: `Removed ${await remove(context, form, false)}` }),
}

async function set({ client }: Context, form: QuotaForm, validateOnly: boolean): Promise<string> {
  const { key } = form
  const quota: QuotaRow = { entity: entityOf(form), key, value: quotaValue(key, form.value.trim()) }
  await needing(ALTER_CONFIGS, alterQuotas(client, quota.entity, [quota], validateOnly))
  return quotaText(quota)
}

async function remove(
  { client }: Context,
  form: QuotaForm,
  validateOnly: boolean,
): Promise<string> {
  const entity = entityOf(form)
  const changes = [{ key: form.key, value: null }]
  await needing(ALTER_CONFIGS, alterQuotas(client, entity, changes, validateOnly))
  return `${form.key} for ${entityText(entity)}`
}

function entityOf({ user, clientId, ip }: QuotaForm): ClientQuotaEntity {
  const read = (name: string) => (name === DEFAULT ? null : name || undefined)
  const entity = quotaEntity({ user: read(user), 'client-id': read(clientId), ip: read(ip) })
  if (entity.length > 0) return entity
  throw new BadRequest('Name a user, a client id or both, or else an address')
}

function nameIn(entity: ClientQuotaEntity, type: string): string {
  const part = entity.find(({ entityType }) => entityType === type)
  return part === undefined ? '' : (part.entityName ?? DEFAULT)
}
