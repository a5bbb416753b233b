import { expect, test } from 'vitest'
import { ownName } from './own-name.ts'

/** Runs `ownName` for the machine `kafka-1` with these forward and reverse DNS tables. */
function names(
  addresses: Record<string, string[]>,
  reverse: Record<string, string>,
): Promise<string> {
  const lookup = (name: string, { all }: { all?: boolean }): Promise<unknown> => {
    const found = (addresses[name] ?? []).map((address) => ({ address, family: 4 }))
    if (found.length === 0) return Promise.reject(new Error(`getaddrinfo ENOTFOUND ${name}`))
    return Promise.resolve(all === true ? found : found[0])
  }
  const lookupService = (address: string): Promise<unknown> => {
    const hostname = reverse[address]
    if (hostname === undefined) return Promise.reject(new Error('getnameinfo ENOTFOUND'))
    return Promise.resolve({ hostname, service: '' })
  }
  return ownName('kafka-1', { lookup, lookupService } as never)
}

test('is the first name of the address, as in Java', async () => {
  const both = { 'kafka-1': ['10.0.0.7'], 'kafka-1.example.org': ['10.0.0.8', '10.0.0.7'] }
  expect(await names(both, { '10.0.0.7': 'kafka-1.example.org' })).toBe('kafka-1.example.org')
})

test('is the address where no name leads back to it', async () => {
  expect(await names({ 'kafka-1': ['10.0.0.7'] }, {})).toBe('10.0.0.7')
  const other = { 'kafka-1': ['10.0.0.7'], gateway: ['10.0.0.1'] }
  expect(await names(other, { '10.0.0.7': 'gateway' })).toBe('10.0.0.7')
})

test('is refused where the name has no address', async () => {
  await expect(names({}, {})).rejects.toThrow(
    "Cannot find the address of this machine's own name kafka-1: getaddrinfo ENOTFOUND kafka-1",
  )
})
