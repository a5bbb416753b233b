/**
 * Elects one leader among any number of processes, with a state machine on a cluster.
 *
 * The leader commits heartbeats. A follower that sees none for a while commits a claim, which names the last heartbeat that it saw. `apply` grants
 * the claim only if there has been no later one. All processes apply the claims in the same order, so each term has exactly one leader.
 * Clocks decide only when somebody claims, and never who wins.
 *
 * A leader that was paused may act before it learns of its successor. So pass the term along with whatever the leader does, and let the receiver
 * refuse a lower term than it has seen: a fencing token.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { LogError, openStateMachine } from 'highwater/log/replicated'

/**
 * @typedef {{ leader: string | null, term: number, beats: number }} State `beats` counts the heartbeats and granted claims
 * @typedef {{ from: string, beats: number }} Beat a heartbeat of the leader, or a claim of another process
 * @typedef {object} ElectionOptions
 * @property {string[]} brokers
 * @property {string} id of this process. No other may have it, not even after a restart
 * @property {number} [silenceMs] after so long without a heartbeat, a follower claims
 */

/**
 * Takes part in the election for as long as the caller iterates, and yields each leader that it learns of.
 *
 * @param {string} name
 * @param {ElectionOptions} options
 * @returns {AsyncGenerator<{ leader: string, term: number }>}
 */
export async function* leadersOf(name, { brokers, id, silenceMs = 2000 }) {
  const election = await openStateMachine(name, {
    brokers,
    version: 1,
    /** @returns {State} */
    initial: () => ({ leader: null, term: 0, beats: 0 }),
    apply,
  })
  try {
    for (let knownTerm = 0; ;) {
      const { leader, term, beats } = election.state
      if (leader !== null && term > knownTerm) yield { leader, term }
      knownTerm = term
      if (leader === id) await sleep(silenceMs / 4)
      else if (leader !== null) await nextBeat(election, beats, silenceMs)
      if (election.state.beats === beats)
        await election.commit({ from: id, beats }).catch(unlessPassing)
    }
  } finally {
    await election.close()
  }
}

/**
 * @param {State} state
 * @param {Beat} beat
 */
function apply(state, { from, beats }) {
  if (beats !== state.beats) return
  state.beats += 1
  if (from !== state.leader) state.term += 1
  state.leader = from
}

/**
 * Resolves at the next heartbeat, or after the time.
 *
 * @param {import('highwater/log/replicated').StateMachine<State, Beat>} election
 * @param {number} beats
 * @param {number} timeoutMs
 */
function nextBeat(election, beats, timeoutMs) {
  const signal = AbortSignal.timeout(timeoutMs)
  return election.waitFor((state) => state.beats > beats, { signal }).catch(unlessPassing)
}

/**
 * After these errors the state tells what has happened. A beat that arrives late or twice changes nothing.
 *
 * @param {unknown} error
 */
function unlessPassing(error) {
  const passing = ['ABORTED', 'UNAVAILABLE', 'OUT_OF_RANGE']
  if (!(error instanceof LogError && passing.includes(error.code))) throw error
}
