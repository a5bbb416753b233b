import { execFileSync } from 'node:child_process'

/** The current commit, with `-dirty` if the work tree has changes. */
export function currentCommit(): string {
  try {
    const args = ['describe', '--always', '--dirty', '--exclude', '*']
    return execFileSync('git', args, {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim()
  } catch {
    return 'an unknown commit'
  }
}
