/** Figures as text. Null always reads "unknown", never 0. */
import { formatSize } from '../../src/foundation/base/readable.ts'
import type { RecordLossView } from './contract.ts'

const numbers = new Intl.NumberFormat('en-US', { maximumFractionDigits: 1 })
const lists = new Intl.ListFormat('en-GB')

export function number(value: number | null): string {
  return value === null ? 'unknown' : numbers.format(value)
}

/** `1 topic`, `2,000 topics` */
export function count(value: number, one: string, many = `${one}s`): string {
  return `${number(value)} ${value === 1 ? one : many}`
}

export function size(bytes: number | null): string {
  return bytes === null ? 'unknown' : formatSize(bytes)
}

export function duration(ms: number): string {
  if (ms < 1_000) return `${number(ms)} ms`
  if (ms < 120_000) return `${number(ms / 1_000)} s`
  return ms < 7_200_000 ? `${Math.floor(ms / 60_000)} min` : `${number(ms / 3_600_000)} h`
}

export function loss({ records, atWorst }: RecordLossView): string {
  if (atWorst === 0) return 'none'
  return records === atWorst ? number(records) : `${number(records)} to ${number(atWorst)}`
}

/** `Node 2 is down`, `Nodes 2 and 3 are down` */
export function downText(nodes: readonly number[]): string {
  return nodes.length === 1
    ? `Node ${nodes[0]} is down`
    : `Nodes ${lists.format(nodes.map(String))} are down`
}

export function domainName(domain: string): string {
  return domain === '(all)' ? 'all nodes' : domain
}
