/**
 * ListConfigResources (74): what has a configuration (KIP-1142). Version 0 knew only client
 * metrics, of which there are none here.
 */
import { configResourceTypes } from '../../metadata/index.ts'
import { errorCodes, ListConfigResourcesApi } from '../../protocol/index.ts'
import type { ListConfigResourcesResponse } from '../../protocol/index.ts'
import type { Draft } from '../../wire/index.ts'
import { defineHandler } from '../handler.ts'
import { onCluster } from '../rights.ts'
import type { Broker } from '../services.ts'

type Listed = Draft<typeof ListConfigResourcesResponse>['configResources'][number]

export const listConfigResources = defineHandler(ListConfigResourcesApi, {
  sharesResponses: true,
  responseElements: (broker) => broker.image().topics.size,
  rights: onCluster('DESCRIBE_CONFIGS'),
  handle(broker, request, { apiVersion }) {
    const { resourceTypes } = request
    if (apiVersion === 0) return { errorCode: 0, configResources: [] }
    const known = new Set<number>(Object.values(configResourceTypes))
    const wanted = resourceTypes.length === 0 ? [...known] : [...new Set(resourceTypes)]
    if (wanted.some((type) => !known.has(type))) {
      return ListConfigResourcesApi.refuse(request, errorCodes.UNSUPPORTED_VERSION)
    }
    return { errorCode: 0, configResources: wanted.flatMap((type) => resourcesOf(broker, type)) }
  },
})

function resourcesOf(broker: Broker, resourceType: number): Listed[] {
  const { topics, cluster, configs } = broker.image()
  const named = (names: Iterable<string>): Listed[] =>
    Array.from(names, (resourceName) => ({ resourceName, resourceType }))
  switch (resourceType) {
    case configResourceTypes.TOPIC:
      return named(Array.from(topics, ({ name }) => name))
    case configResourceTypes.BROKER:
    case configResourceTypes.BROKER_LOGGER:
      return named(cluster.aliveBrokers().map(({ id }) => String(id)))
    case configResourceTypes.GROUP: {
      const resources = Array.from(configs.resources(), ({ resource }) => resource)
      return named(resources.filter(({ type }) => type === resourceType).map(({ name }) => name))
    }
    case configResourceTypes.CLIENT_METRICS:
    default:
      return []
  }
}
