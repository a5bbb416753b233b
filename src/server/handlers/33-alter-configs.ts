/**
 * AlterConfigs (33): replaces all dynamic configuration of a resource; the older form of
 * IncrementalAlterConfigs.
 */
import { AlterConfigsRequest, AlterConfigsResponse } from '../../protocol/index.ts'
import { controllerRequests, replaceConfigs } from '../../controller/index.ts'
import { splitForeign } from '../foreign-brokers.ts'
import { defineHandler } from '../handler.ts'
import type { NodeServices } from '../services.ts'
import { askWithSecurityCheck } from '../tls/checked-change.ts'

/** On a broker: refuses changes for other brokers and forwards the rest to the controller. */
export const alterConfigs = defineHandler(AlterConfigsRequest, AlterConfigsResponse, {
  async handle(services: NodeServices, request, context) {
    const { own, refused } = splitForeign(request.resources, services.nodeId)
    const passedOn = { ...request, resources: own }
    const { responses } = await askWithSecurityCheck(services, passedOn, {
      changesOf: ({ configs }, current) => replaceConfigs(current, configs),
      ask: (resources, validateOnly) =>
        services.controller.ask(
          controllerRequests.alterConfigs,
          { ...request, resources, validateOnly },
          context,
        ),
    })
    return { responses: [...refused, ...responses] }
  },
})
