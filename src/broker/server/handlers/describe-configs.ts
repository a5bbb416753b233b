/**
 * DescribeConfigs (32): the configs of a resource with their values, sources, synonyms and
 * documentation (KIP-226, KIP-569).
 */
import { Yielder } from '#foundation/io'
import type { Decoded, Draft } from '#kafka/codec'
import {
  configResourceTypes,
  defaultMinIsrOfTopic,
  describeBrokerConfigs,
  describeDefaultBrokerConfigs,
  describeGroupConfigs,
  describeTopicConfigs,
} from '#kafka/metadata'
import type { DescribedConfig } from '#kafka/metadata'
import { DescribeConfigsApi, errorCodes, errorMessage } from '#kafka/protocol'
import type { DescribeConfigsRequest, DescribeConfigsResponse } from '#kafka/protocol'
import type { Access, Operation } from '#kafka/security/acls'
import { settingsForNewTopics, topicNameProblem } from '#broker/controller'
import { serveAuthorizedItems } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import { describeLoggers } from '../loggers.ts'
import { resourceKeyOf } from '../resource-order.ts'
import { sumOf, TOPIC_CONFIG_ELEMENTS } from '../response-sizes.ts'
import type { NodeServices } from '../services.ts'

type Request = Decoded<typeof DescribeConfigsRequest>
type Resource = Request['resources'][number]
type Result = Draft<typeof DescribeConfigsResponse>['results'][number]

/** The estimated array elements in the response for all configs of one broker. */
const BROKER_CONFIG_ELEMENTS = 500

export const describeConfigs = defineHandler(DescribeConfigsApi, {
  coalescesIdenticalRequests: true,
  estimateResponseElements: (_services: NodeServices, { resources }) =>
    sumOf(resources, estimateElements),
  authorize: (request, authContext) =>
    serveAuthorizedItems(request, authContext, ['resources', 'results'], (resource) =>
      authorizeConfigResource(authContext.access, 'DESCRIBE_CONFIGS', resource),
    ),
  async handle(services: NodeServices, request, { scheduler }) {
    // Deduplicate the resources, keeping the last entry of each, because a result is hundreds of
    // times larger than its entry in the request.
    const resources = new Map(
      request.resources.map((resource) => [resourceKeyOf(resource), resource]),
    ).values()
    const yielder = new Yielder(scheduler)
    return {
      results: await yielder.map([...resources], (resource) =>
        describe(services, request, resource),
      ),
    }
  },
})

function estimateElements({ resourceType, configurationKeys }: Resource): number {
  const { BROKER, BROKER_LOGGER } = configResourceTypes
  const isBrokerResource = resourceType === BROKER || resourceType === BROKER_LOGGER
  const allKeysEstimate = isBrokerResource ? BROKER_CONFIG_ELEMENTS : TOPIC_CONFIG_ELEMENTS
  // One element for the resource, and two for each key: its entry and a synonym.
  return configurationKeys?.length
    ? Math.min(allKeysEstimate, 1 + 2 * configurationKeys.length)
    : allKeysEstimate
}

/**
 * Topic and group configs are authorized on that topic or group, and all other configs on the
 * cluster. Returns 0 or the error code.
 */
export function authorizeConfigResource(
  access: Access,
  operation: Operation,
  { resourceType, resourceName }: Pick<Resource, 'resourceType' | 'resourceName'>,
): number {
  const { TOPIC, GROUP } = configResourceTypes
  if (resourceType === TOPIC) return access.check(operation, 'TOPIC', resourceName)
  if (resourceType === GROUP) return access.check(operation, 'GROUP', resourceName)
  return access.check(operation, 'CLUSTER')
}

function describe(services: NodeServices, request: Request, resource: Resource): Result {
  const { resourceType, resourceName } = resource
  const rows = configRowsOrError(services, resource)
  if (typeof rows === 'number') {
    return {
      errorCode: rows,
      errorMessage: errorMessage(rows),
      resourceType,
      resourceName,
      configs: [],
    }
  }
  const configs = rows
    .map((row) => configOf(row, request))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  return { errorCode: 0, errorMessage: null, resourceType, resourceName, configs }
}

/** Returns the config entries of a resource, or an error code. */
function configRowsOrError(
  services: NodeServices,
  { resourceType, resourceName, configurationKeys }: Resource,
): DescribedConfig[] | number {
  const image = services.image()
  // As in Kafka (ConfigHelper), an empty list means all keys, like null.
  const names = configurationKeys?.length === 0 ? null : configurationKeys
  switch (resourceType) {
    case configResourceTypes.TOPIC: {
      if (topicNameProblem(resourceName) !== null) return errorCodes.INVALID_TOPIC_EXCEPTION
      const topic = image.topics.byName(resourceName)
      if (topic === undefined) return errorCodes.UNKNOWN_TOPIC_OR_PARTITION
      return describeTopicConfigs(
        image.configs.ofTopic(resourceName),
        services.brokerSettings(),
        names,
        defaultMinIsrOfTopic(topic.partitions),
      )
    }
    case configResourceTypes.BROKER:
      if (resourceName === '')
        return describeDefaultBrokerConfigs(image.configs.ofDefaultBroker(), names)
      if (resourceName !== String(services.nodeId)) return errorCodes.INVALID_REQUEST
      return describeBrokerConfigs(
        settingsForNewTopics(
          image.cluster,
          services.brokerSettings(),
          services.quorum.voters.length,
        ),
        names,
      )
    case configResourceTypes.BROKER_LOGGER:
      if (resourceName !== String(services.nodeId)) return errorCodes.INVALID_REQUEST
      return describeLoggers(services, names)
    case configResourceTypes.GROUP: {
      if (resourceName === '') return errorCodes.INVALID_REQUEST
      const overrides = image.configs.of(resourceType, resourceName)
      return describeGroupConfigs(overrides, services.brokerSettings(), names)
    }
    default:
      return errorCodes.INVALID_REQUEST
  }
}

function configOf(row: DescribedConfig, request: Request): Result['configs'][number] {
  return {
    name: row.name,
    value: row.value,
    readOnly: row.readOnly,
    configSource: row.source,
    isSensitive: row.sensitive,
    synonyms: request.includeSynonyms ? [...row.synonyms] : [],
    configType: row.type,
    documentation: request.includeDocumentation ? row.documentation : null,
  }
}
