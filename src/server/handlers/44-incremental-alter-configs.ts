/**
 * IncrementalAlterConfigs (44): sets, deletes, appends to or subtracts from single keys (KIP-339).
 */
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../protocol/index.ts'
import { controllerRequests, editConfigs } from '../../controller/index.ts'
import { changeConfigs, takesNotes } from '../config-changes.ts'
import { defineHandler } from '../handler.ts'
import type { NodeServices } from '../services.ts'

const FLEXIBLE_SINCE = 1

export const incrementalAlterConfigs = defineHandler(
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
  {
    handle: (services: NodeServices, request, context) =>
      changeConfigs(services, request, {
        addsNotes: takesNotes(context, FLEXIBLE_SINCE),
        changesOf: ({ resourceType, configs }, current) =>
          editConfigs(resourceType, current, configs),
        ask: (resources, validateOnly) =>
          services.controller.ask(
            controllerRequests.incrementalAlterConfigs,
            { ...request, resources, validateOnly },
            context,
          ),
      }),
  },
)
