/**
 * Orders the results of AlterConfigs and IncrementalAlterConfigs. Apache Kafka returns them in
 * request order (ConfigAdminManager), so a client may match them by position.
 */

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

export function resourceKeyOf({ resourceType, resourceName }: Resource): string {
  return `${resourceType}/${resourceName}`
}

/** One response for each entry of the request, in its order. */
export function inRequestOrder<Response extends Resource>(
  requested: readonly Resource[],
  responses: readonly Response[],
): Response[] {
  const byKey = new Map(responses.map((response) => [resourceKeyOf(response), response]))
  return requested.flatMap((resource) => byKey.get(resourceKeyOf(resource)) ?? [])
}
