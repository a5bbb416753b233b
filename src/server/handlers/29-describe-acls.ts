/** DescribeAcls (29): the ACLs that match a filter, grouped by resource pattern (KIP-140). */
import { patternKey } from '../../metadata/index.ts'
import { DescribeAclsRequest, DescribeAclsResponse, errorCodes } from '../../protocol/index.ts'
import { candidatesOf, filterProblem, matchesFilter } from '../../security/acls/index.ts'
import type { Acl } from '../../security/acls/index.ts'
import { Pace } from '../connections/turns.ts'
import { defineHandler } from '../handler.ts'
import type { NodeServices } from '../services.ts'

type Resource = Pick<Acl, 'resourceType' | 'patternType' | 'resourceName'> & { acls: Acl[] }

export const describeAcls = defineHandler(DescribeAclsRequest, DescribeAclsResponse, {
  answersAtLength: true,
  async handle(services: NodeServices, filter, { turns }) {
    if (services.authorizer === null) {
      const errorMessage = 'This node has no authorizer: set authorizer.class.name on every node'
      return { errorCode: errorCodes.SECURITY_DISABLED, errorMessage, resources: [] }
    }
    const errorMessage = filterProblem(filter)
    if (errorMessage !== null) {
      return { errorCode: errorCodes.INVALID_REQUEST, errorMessage, resources: [] }
    }
    const resources = new Map<string, Resource>()
    await new Pace(turns).map(candidatesOf(services.image().acls, filter), (acl) => {
      if (!matchesFilter(acl, filter)) return
      const { resourceType, patternType, resourceName } = acl
      const key = patternKey(resourceType, patternType, resourceName)
      const resource = resources.get(key) ?? { resourceType, patternType, resourceName, acls: [] }
      resource.acls.push(acl)
      resources.set(key, resource)
    })
    return { errorCode: errorCodes.NONE, errorMessage, resources: [...resources.values()] }
  },
})
