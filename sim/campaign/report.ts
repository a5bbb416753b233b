/** The texts of a campaign. */
import type { ProfileName } from '../simulations.ts'
import type { Played } from './journal.ts'
import { hasWholeNodes } from './subjects.ts'

/** The command also shrinks the seed, and prints its history. */
export function failureText({ profile, seed, commit, failure }: Played): string {
  return [
    `${profile}, seed ${seed}, at ${commit}: ${failure?.replaceAll('\n', '\n    ')}`,
    `  again: node sim/main.ts --profile ${profile} --seeds 1 --from ${seed}`,
  ].join('\n')
}

export function totalsText(profiles: readonly ProfileName[], played: readonly Played[]): string {
  const withNodes = (seeds: readonly Played[]) => seeds.filter((it) => hasWholeNodes(it.profile))
  const since = played.slice(played.findLastIndex(({ failure }) => failure !== null) + 1)
  const byProfile = Map.groupBy(played, ({ profile }) => profile)
  return [
    line('profile', 'seeds', 'failed', 'CPU s', 'a seed'),
    ...profiles.map((profile) => row(profile, byProfile.get(profile) ?? [])),
    row('with whole nodes', withNodes(played)),
    row('all', played),
    ...(since.length < played.length
      ? [
          `Since the last failure: ${since.length} seeds, ${withNodes(since).length} with whole nodes`,
        ]
      : []),
    `Played at ${[...new Set(played.map(({ commit }) => commit))].join(', ') || 'no commit'}`,
  ].join('\n')
}

function row(title: string, seeds: readonly Played[]): string {
  const failedCount = seeds.filter(({ failure }) => failure !== null).length
  const seconds = seeds.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / 1000
  const each = seconds / Math.max(1, seeds.length)
  return line(title, seeds.length, failedCount, seconds.toFixed(0), each.toFixed(2))
}

function line(title: string, ...cells: ReadonlyArray<string | number>): string {
  return title.padEnd(18) + cells.map((cell) => String(cell).padStart(8)).join('')
}
