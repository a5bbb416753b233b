import { Option } from 'commander'

export type Balance = 'count' | 'bytes'

export function balanceOption(): Option {
  return new Option(
    '--balance <what>',
    'what brokers should hold evenly; with bytes, nearly empty partitions are still spread by count',
  )
    .choices(['count', 'bytes'] satisfies Balance[])
    .default('count')
}
