/** The ways in which a node of three falls silent or is only slow, and what each may cost with default settings. */
import type { Sight } from './probe.ts'
import { NODE_IDS } from './stage.ts'
import type { Drop, Stage, Undo } from './stage.ts'

const SILENT_MS_MAX = 3_000
const SILENT_CONTROLLER_MS_MAX = 4_500
/** Only the leader sees such a fault, and nobody confirms its suspicion. */
const UNCONFIRMED_MS_MAX = 7_500
const RESTART_MS_MAX = 2_000
const FULL_DISK_MS_MAX = 2_000
/** A fault that nobody reacts to lasts longer than a broker's session of 9 s: the stall may begin only then. */
const UNNOTICED_MS = 12_000
/** Longer than `replica.lag.time.max.ms` and a half, the slowest of Apache Kafka's reactions. */
const FAULT_MS_MAX = 50_000
/** Acknowledgements are back when they have come for so long. */
const STEADY_MS = 1_000

/** Who plays which part in a round. */
export interface Cast {
  readonly victim: number
  readonly leader: number
  readonly controller: number
}

export interface Case {
  readonly name: string
  /** What the victim is for the partition. */
  readonly role: 'leader' | 'follower'
  /** Whether the victim is the active controller as well. */
  readonly isController: boolean
  /** Null: the nodes are only slow. Then nobody may be fenced, leave the in-sync set or stop leading. */
  readonly limit: { readonly silentMs: number; readonly stalls?: number } | null
  /** It needs the CPUs, or takes them: no other cluster may run meanwhile. */
  readonly runsAlone?: boolean
  /** Does the harm, and ends it. A fault without a length of its own lasts at least `holdMs`. */
  play(stage: Stage, cast: Cast, holdMs: number): Promise<void>
}

type Fault = (stage: Stage, cast: Cast) => Promise<Undo> | Undo

/** Resolves with true once the probe sees `isThere`, or with false `withinMs` after its mark. */
export async function until(
  stage: Stage,
  withinMs: number,
  isThere: (sight: Sight) => boolean,
): Promise<boolean> {
  for (;;) {
    const sight = await stage.probe.look()
    if (isThere(sight)) return true
    if (sight.elapsedMs > withinMs) return false
    await stage.sleep(100)
  }
}

/** The fault lasts until the cluster has dealt with it. */
function lasting(fault: Fault): Case['play'] {
  return async (stage, cast, holdMs) => {
    const undo = await fault(stage, cast)
    await stage.sleep(holdMs)
    await until(
      stage,
      FAULT_MS_MAX,
      ({ steadyMs, hasChanged, elapsedMs }) =>
        steadyMs >= STEADY_MS && (hasChanged || elapsedMs > UNNOTICED_MS),
    )
    await undo()
  }
}

function repeated(fault: Fault, times: number, forMs: number, restMs: number): Case['play'] {
  return async (stage, cast) => {
    for (let count = 0; count < times; count++) {
      const undo = await fault(stage, cast)
      await stage.sleep(forMs)
      await undo()
      await stage.sleep(restMs)
    }
  }
}

function outbound({ victim }: Cast, listener?: Drop['listener']): Drop[] {
  return NODE_IDS.filter((id) => id !== victim).map((to) => ({ from: victim, to, listener }))
}

function reversed(drops: readonly Drop[]): Drop[] {
  return drops.map((drop) => ({ ...drop, from: drop.to, to: drop.from }))
}

function bothWays(drops: readonly Drop[]): Drop[] {
  return [...drops, ...reversed(drops)]
}

const pause: Fault = (stage, { victim }) => stage.pause(victim)

/** Both still reach the controller. If one of them is the controller, only their brokers are cut apart. */
const cutPair: Fault = (stage, { victim, leader, controller }) => {
  const follower = NODE_IDS.find((id) => id !== leader && id !== controller) as number
  const pair = { from: leader, to: victim === leader ? follower : victim }
  const listener = victim === controller ? 'broker' : undefined
  return stage.drop(bothWays([{ ...pair, listener }]))
}

/** The controller's host has a replica too, which the victim then cannot reach either. */
const cutFromControllerHost: Fault = (stage, { victim, controller }) =>
  stage.drop(bothWays([{ from: victim, to: controller }]))

const SILENCES: Readonly<Record<string, Fault>> = {
  stopped: pause,
  'cut-off': (stage, cast) => stage.drop(bothWays(outbound(cast))),
  'cut-from-controllers': (stage, cast) => stage.drop(bothWays(outbound(cast, 'controller'))),
  'cannot-send': (stage, cast) => stage.drop(outbound(cast)),
  'cannot-receive': (stage, cast) => stage.drop(reversed(outbound(cast))),
}

type Part = Pick<Case, 'role' | 'isController'>
const LEADER: Part = { role: 'leader', isController: false }
const FOLLOWER: Part = { role: 'follower', isController: false }
const LEADING_CONTROLLER: Part = { role: 'leader', isController: true }
const FOLLOWING_CONTROLLER: Part = { role: 'follower', isController: true }
const PARTS = [LEADER, FOLLOWER, LEADING_CONTROLLER, FOLLOWING_CONTROLLER]

function casesOf(
  what: string,
  parts: readonly Part[],
  limit: Case['limit'],
  play: Case['play'],
): Case[] {
  return parts.map((part) => {
    const name = `${what}/${part.role}${part.isController ? '+controller' : ''}`
    return { name, ...part, limit, play }
  })
}

const SILENT = { silentMs: SILENT_MS_MAX }

export const CASES: readonly Case[] = [
  ...Object.entries(SILENCES).flatMap(([what, fault]) =>
    casesOf(what, PARTS, SILENT, lasting(fault)),
  ),
  ...casesOf(
    'cut-from-controller-host',
    [LEADER, FOLLOWER],
    SILENT,
    lasting(cutFromControllerHost),
  ),
  ...casesOf(
    'full-disk',
    PARTS,
    { silentMs: FULL_DISK_MS_MAX },
    lasting((stage, { victim }) => stage.fillDisk(victim)),
  ),
  ...casesOf(
    'cut-pair',
    [LEADER, LEADING_CONTROLLER, FOLLOWING_CONTROLLER],
    { silentMs: UNCONFIRMED_MS_MAX },
    lasting(cutPair),
  ),
  ...casesOf(
    'flapping',
    [LEADER, FOLLOWER],
    { ...SILENT, stalls: 1 },
    repeated(pause, 3, 4_000, 1_000),
  ),
  ...casesOf('slow/pauses', PARTS, null, repeated(pause, 2, 1_500, 2_000)),
  {
    name: 'slow/packet-loss',
    ...LEADER,
    limit: null,
    play: repeated((stage) => stage.losePackets(5), 1, 10_000, 0),
  },
  {
    name: 'slow/busy-machine',
    ...LEADER,
    limit: null,
    runsAlone: true,
    play: repeated((stage) => stage.loadMachine(), 1, 6_000, 0),
  },
  {
    name: 'restart-of-all',
    ...LEADER,
    limit: { silentMs: RESTART_MS_MAX },
    runsAlone: true,
    async play(stage) {
      const start = await stage.killAll()
      await stage.probe.mark()
      await start()
    },
  },
]

/** On real nodes, an election and the new controller's start take time that the simulator leaves out. */
export const REAL_CASES: readonly Case[] = CASES.map((scene) =>
  scene.isController && scene.limit?.silentMs === SILENT_MS_MAX
    ? { ...scene, limit: { ...scene.limit, silentMs: SILENT_CONTROLLER_MS_MAX } }
    : scene,
)
