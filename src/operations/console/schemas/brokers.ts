/** Finds the brokers that serve a schema registry, for a console whose own node has no registry. */
import * as v from 'valibot'
import type { Questions } from '../contract/index.ts'
import { missingTexts } from '../core/cluster.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { describeBrokers } from '../views/settings.ts'

export const registryBrokers: Endpoint<Questions['registryBrokers']> = {
  query: v.object({}),
  async run(context) {
    const { answers, missing } = await describeBrokers(context)
    const { brokers } = await context.cluster.nodes.get()
    const rows = brokers.flatMap(({ id, host }) => {
      const valueOf = (key: string) =>
        answers.get(id)?.find(({ name }) => name === key)?.value ?? ''
      if (!valueOf('schema.registry.listener') && !valueOf('console.schema.registry.url')) return []
      const isOff = valueOf('console.access') === 'off'
      return { nodeId: id, host, httpListener: isOff ? '' : valueOf('http.listener') }
    })
    return { rows, unknown: missingTexts(missing) }
  },
}
