/** Rows of the APIs that read and change configurations. */
import { configResourceTypes } from '../../metadata/index.ts'
import * as m from '../../protocol/index.ts'
import type { Access, Operation } from '../../security/acls/index.ts'
import type { Draft, Message } from '../../wire/index.ts'
import { inRequestOrder } from '../resource-order.ts'
import { row, split } from './row.ts'
import type { Row } from './row.ts'

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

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
  altering(m.AlterConfigsRequest, m.AlterConfigsResponse),
  altering(m.IncrementalAlterConfigsRequest, m.IncrementalAlterConfigsResponse),
]

function altering(
  request: Message<{ readonly resources: readonly Resource[] }, never>,
  response: Message<unknown, Draft<typeof m.AlterConfigsResponse>>,
): Row {
  return row(request, response, async (asked, { access }, serve) => {
    const [resources, refused] = split(
      asked.resources,
      (resource) => check(access, 'ALTER_CONFIGS', resource),
      (resource, refusal) => ({ ...resource, ...refusal }),
    )
    if (resources.length === 0) return { responses: refused }
    const { responses } = await serve({ ...asked, resources })
    return { responses: inRequestOrder(asked.resources, [...responses, ...refused]) }
  })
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
