import { vi } from 'vitest'
import { highwaterApis } from '../protocol/extensions/index.ts'
import { NodeConnection } from './node-connection.ts'

/** Runs `work` as if no node listed Highwater's own APIs, so that they travel as in version 0.1. */
export async function inOlderForms<T>(work: () => Promise<T>): Promise<T> {
  const { prototype } = NodeConnection
  const listed = Reflect.get(prototype, 'versionOf')
  const spy = vi.spyOn(prototype, 'versionOf')
  spy.mockImplementation(function (this: NodeConnection, request, max) {
    return highwaterApis.has(request.key ?? -1) ? null : listed.call(this, request, max)
  })
  try {
    return await work()
  } finally {
    spy.mockRestore()
  }
}
