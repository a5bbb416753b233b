/**
 * IncrementalAlterConfigs (44): sets, deletes, appends to or subtracts from single keys (KIP-339).
 */
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../protocol/index.ts'
import { controllerRequests, editConfigs } from '../../controller/index.ts'
import { splitForeign } from '../foreign-brokers.ts'
import { defineHandler } from '../handler.ts'
import type { NodeServices } from '../services.ts'
import { askWithSecurityCheck } from '../tls/checked-change.ts'

/** On a broker: refuses changes for other brokers and forwards the rest to the controller. */
export const incrementalAlterConfigs = defineHandler(
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
  {
    async handle(services: NodeServices, request, context) {
      const { own, refused } = splitForeign(request.resources, services.nodeId)
      const passedOn = { ...request, resources: own }
      const { responses } = await askWithSecurityCheck(services, passedOn, {
        changesOf: ({ resourceType, configs }, current) =>
          editConfigs(resourceType, current, configs),
        ask: (resources, validateOnly) =>
          services.controller.ask(
            controllerRequests.incrementalAlterConfigs,
            { ...request, resources, validateOnly },
            context,
          ),
      })
      return { responses: [...refused, ...responses] }
    },
  },
)
