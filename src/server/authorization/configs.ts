/** Rows of the APIs that read and change configurations. */
import { configResourceTypes } from '../../metadata/index.ts'
import * as m from '../../protocol/index.ts'
import type { Access, Operation } from '../../security/acls/index.ts'
import type { Draft, Message } from '../../wire/index.ts'
import { inRequestOrder } from '../resource-order.ts'
import { row, split } from './row.ts'
import type { Asking, Row } from './row.ts'

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

interface ChangedResource extends Resource {
  readonly configs: readonly { readonly name: string }[]
}

/** The broker keys that decide who can log in, and under which name. */
const LOGIN_KEY =
  /(^|\.)(sasl\.(jaas|enabled)|ssl\.(truststore|ca|client|principal)|principal\.builder)\./

export const configRows: readonly Row[] = [
  row(m.DescribeConfigsRequest, m.DescribeConfigsResponse, async (request, { access }, serve) => {
    const [resources, refused] = split(
      request.resources,
      (resource) => check(access, 'DESCRIBE_CONFIGS', resource),
      (resource, refusal) => ({ ...resource, ...refusal, configs: [] }),
    )
    const { results } = await serve({ ...request, resources })
    return { results: [...results, ...refused] }
  }),
  altering(m.AlterConfigsRequest, m.AlterConfigsResponse, { removesOthers: true }),
  altering(m.IncrementalAlterConfigsRequest, m.IncrementalAlterConfigsResponse, {
    removesOthers: false,
  }),
]

function altering(
  request: Message<{ readonly resources: readonly ChangedResource[] }, never>,
  response: Message<unknown, Draft<typeof m.AlterConfigsResponse>>,
  { removesOthers }: { readonly removesOthers: boolean },
): Row {
  return row(request, response, async (asked, asking, serve) => {
    const [resources, refused] = split(
      asked.resources,
      (resource) =>
        check(asking.access, 'ALTER_CONFIGS', resource) ||
        checkLogins(asking, resource, removesOthers),
      (resource, refusal) => ({ ...resource, ...refusal }),
    )
    if (resources.length === 0) return { responses: refused }
    const { responses } = await serve({ ...asked, resources })
    return { responses: inRequestOrder(asked.resources, [...responses, ...refused]) }
  })
}

/**
 * Whoever can add a PLAIN user or a trusted CA can log in as a super user. So that takes the same
 * right as setting a SCRAM password. Apache Kafka asks only for ALTER_CONFIGS, but its running
 * brokers ignore a new JAAS entry.
 */
function checkLogins(
  { access, image }: Asking,
  { resourceType, resourceName, configs }: ChangedResource,
  removesOthers: boolean,
): number {
  if (resourceType !== configResourceTypes.BROKER) return 0
  const removed = removesOthers ? image().configs.of(resourceType, resourceName).keys() : []
  const keys = [...configs.map(({ name }) => name), ...removed]
  return keys.some((key) => LOGIN_KEY.test(key)) ? access.check('ALTER', 'CLUSTER') : 0
}

function check(
  access: Access,
  operation: Operation,
  { resourceType, resourceName }: Resource,
): number {
  const { TOPIC, GROUP } = configResourceTypes
  if (resourceType === TOPIC) return access.check(operation, 'TOPIC', resourceName)
  if (resourceType === GROUP) return access.check(operation, 'GROUP', resourceName)
  return access.check(operation, 'CLUSTER')
}
