/**
 * ListConfigResources (74): lists the resources that have configs (KIP-1142). Version 0 lists only
 * client metrics subscriptions, which Highwater does not support.
 */
import type { Draft } from '#kafka/codec'
import { configResourceTypes } from '#kafka/metadata'
import { errorCodes, ListConfigResourcesApi } from '#kafka/protocol'
import type { ListConfigResourcesResponse } from '#kafka/protocol'
import { requireClusterAcl } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Broker } from '../services.ts'

type ConfigResource = Draft<typeof ListConfigResourcesResponse>['configResources'][number]

export const listConfigResources = defineHandler(ListConfigResourcesApi, {
  coalescesIdenticalRequests: true,
  estimateResponseElements: (broker) => broker.image().topics.size,
  authorize: requireClusterAcl('DESCRIBE_CONFIGS'),
  handle(broker, request, { apiVersion }) {
    const { resourceTypes } = request
    if (apiVersion === 0) return { errorCode: 0, configResources: [] }
    const knownTypes = new Set<number>(Object.values(configResourceTypes))
    const requestedTypes =
      resourceTypes.length === 0 ? [...knownTypes] : [...new Set(resourceTypes)]
    if (requestedTypes.some((type) => !knownTypes.has(type))) {
      return ListConfigResourcesApi.refuse(request, errorCodes.UNSUPPORTED_VERSION)
    }
    return {
      errorCode: 0,
      configResources: requestedTypes.flatMap((type) => resourcesOf(broker, type)),
    }
  },
})

function resourcesOf(broker: Broker, resourceType: number): ConfigResource[] {
  const { topics, cluster, configs } = broker.image()
  const toResources = (names: Iterable<string>): ConfigResource[] =>
    Array.from(names, (resourceName) => ({ resourceName, resourceType }))
  switch (resourceType) {
    case configResourceTypes.TOPIC:
      return toResources(Array.from(topics, ({ name }) => name))
    case configResourceTypes.BROKER:
    case configResourceTypes.BROKER_LOGGER:
      return toResources(cluster.aliveBrokers().map(({ id }) => String(id)))
    case configResourceTypes.GROUP: {
      const resources = Array.from(configs.resources(), ({ resource }) => resource)
      return toResources(
        resources.filter(({ type }) => type === resourceType).map(({ name }) => name),
      )
    }
    case configResourceTypes.CLIENT_METRICS:
    default:
      return []
  }
}
