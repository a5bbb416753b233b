/**
 * AlterConfigs (33): replaces all dynamic configuration of a resource; the older form of
 * IncrementalAlterConfigs.
 */
import { AlterConfigsRequest, AlterConfigsResponse } from '../../protocol/index.ts'
import { controllerRequests, replaceConfigs } from '../../controller/index.ts'
import { changeConfigs, takesNotes } from '../config-changes.ts'
import { defineHandler } from '../handler.ts'
import type { NodeServices } from '../services.ts'

const FLEXIBLE_SINCE = 2

export const alterConfigs = defineHandler(AlterConfigsRequest, AlterConfigsResponse, {
  handle: (services: NodeServices, request, context) =>
    changeConfigs(services, request, {
      addsNotes: takesNotes(context, FLEXIBLE_SINCE),
      changesOf: ({ resourceType, configs }, current) =>
        replaceConfigs(resourceType, current, configs),
      ask: (resources, validateOnly) =>
        services.controller.ask(
          controllerRequests.alterConfigs,
          { ...request, resources, validateOnly },
          context,
        ),
    }),
})
