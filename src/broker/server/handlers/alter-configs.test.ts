import { describe, expect, it, vi } from 'vitest'
import type { Draft } from '#kafka/codec'
import { BrokerSettings, emptyImage } from '#kafka/metadata'
import { errorName } from '#kafka/protocol'
import type { AlterConfigsResponse } from '#kafka/protocol'
import { controllerRequests } from '#broker/controller'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import { alterConfigs, incrementalAlterConfigs } from './alter-configs.ts'

const [TOPIC, BROKER] = [2, 4]

describe.each([
  ['AlterConfigs', alterConfigs, controllerRequests.alterConfigs],
  ['IncrementalAlterConfigs', incrementalAlterConfigs, controllerRequests.incrementalAlterConfigs],
])('%s on a broker', (_name, handler, controllerRequest) => {
  it('forwards changes to the controller, and refuses those for other brokers', async () => {
    const submit = vi.fn(
      (
        _what: unknown,
        { resources }: { resources: ReadonlyArray<{ resourceType: number; resourceName: string }> },
      ) =>
        Promise.resolve({
          responses: resources.map(({ resourceType, resourceName }) => {
            return { errorCode: 0, errorMessage: null, resourceType, resourceName }
          }),
        }),
    )
    const services = {
      nodeId: 1,
      controller: { submit },
      image: () => emptyImage,
      brokerSettings: () => new BrokerSettings(new Map()),
    } as unknown as Broker
    const names: Array<[number, string]> = [
      [TOPIC, '2'],
      [BROKER, ''],
      [BROKER, '1'],
      [BROKER, '2'],
      [BROKER, 'x'],
    ]
    const configs = [{ name: 'compression.type', value: 'gzip', configOperation: 0 }]
    const resources = names.map(([resourceType, resourceName]) => {
      return { resourceType, resourceName, configs }
    })
    const request = { resources, validateOnly: false }
    const { responses } = (await handler.handle(services, request, {} as RequestContext)) as Draft<
      typeof AlterConfigsResponse
    >
    expect(submit).toHaveBeenCalledOnce()
    const [what, forwarded] = submit.mock.calls[0] ?? []
    expect(what).toBe(controllerRequest)
    expect(forwarded).toEqual({ resources: resources.slice(0, 3), validateOnly: false })
    const codes = responses.map(({ resourceType, resourceName, errorCode }) => {
      return [`${resourceType}:${resourceName}`, errorName(errorCode)]
    })
    expect(Object.fromEntries(codes)).toEqual({
      '2:2': 'NONE',
      '4:': 'NONE',
      '4:1': 'NONE',
      '4:2': 'INVALID_REQUEST',
      '4:x': 'INVALID_REQUEST',
    })
  })
})
