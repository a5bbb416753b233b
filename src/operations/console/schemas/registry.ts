/**
 * Chooses the console's schema registry: an external registry if one is configured, or else the
 * node's own registry. The registry's credentials are never sent to the page.
 */
import { present } from '#foundation/base'
import type { FetchJson } from '#foundation/io'
import { topicOfSubject } from '#broker/http'
import { registryAccess, SchemaRegistry } from '#client/registry'
import { TIMEOUT_MS } from '../core/cluster.ts'
import { BadRequest } from '../core/endpoint.ts'
import type { Context } from '../core/endpoint.ts'
import type { AskGate } from '../core/gate-questions.ts'

/** A new client for each call: the page keeps what it gets, and a reload asks the registry again. */
export function registryOf(context: Context): SchemaRegistry {
  const { setup, io } = context.cluster
  const { session, registryUrl, registryLogin } = setup
  if (!session.hasRegistry) {
    throw new BadRequest(
      'Cannot read schemas: neither schema.registry.listener nor console.schema.registry.url is set',
    )
  }
  const isOwn = registryUrl === null
  return new SchemaRegistry({
    access: isOwn ? [{ url: '', authorization: null }] : registryAccess(registryUrl, registryLogin),
    fetchJson: isOwn ? fetchThrough(gateOf(context)) : io.fetchJson,
    timeoutMs: TIMEOUT_MS,
    loginAdvice:
      'set console.schema.registry.basic.auth.user.info or console.schema.registry.bearer.auth.token',
  })
}

/**
 * An outside registry knows only the console's login, and its subjects reveal the names of topics.
 * So the console applies the rule that the node's own registry has.
 */
export async function visibleOf(context: Context, subjects: string[]): Promise<string[]> {
  const isFiltered = context.cluster.setup.registryUrl === null
  return isFiltered ? subjects : gateOf(context)({ kind: 'visible', subjects })
}

/** Like {@link registryOf}, but rejects with BadRequest if the user may not see the subject. */
export async function registryFor(context: Context, subject: string): Promise<SchemaRegistry> {
  if ((await visibleOf(context, [subject])).length > 0) return registryOf(context)
  throw new BadRequest(
    `Cannot show subject '${subject}': it needs DESCRIBE on the topic '${topicOfSubject(subject)}'`,
  )
}

function gateOf({ askGate }: Context): AskGate {
  return present(askGate, 'A call about schemas may ask the gate')
}

/** The registry keeps its own time limit. */
function fetchThrough(askGate: AskGate): FetchJson {
  return async (target) => {
    const { status, body } = await askGate({ kind: 'registry', target })
    const text = typeof body === 'string' ? body : new TextDecoder().decode(body)
    const answer: unknown = JSON.parse(text)
    if (status === 200) return answer
    throw Object.assign(new Error(`it answered with status ${status}`), { status, answer })
  }
}
