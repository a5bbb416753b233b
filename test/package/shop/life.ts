/** Leads a shop through events, and checks it after each. */
import assert from 'node:assert/strict'

import { Prng } from '#foundation/base'
import { WARNING } from '../deployment.ts'
import { Buyers } from './buyers.ts'
import { EVENTS } from './events.ts'
import type { EventName, LifeEvent, World } from './events.ts'
import { Site, V4 } from './site.ts'

/** Every event, in an order that is possible. A cluster that was restored onto one machine may grow again. */
export function eventsOf(seed: number): EventName[] {
  const prng = new Prng(seed)
  const left = new Set(Object.keys(EVENTS) as EventName[])
  const names: EventName[] = []
  for (let machines = 0; left.size > 0;) {
    const possible = [...left].filter((name) => EVENTS[name].from.includes(machines))
    const name: EventName = possible.length > 0 ? prng.pick(possible) : 'grow'
    left.delete(name)
    names.push(name)
    machines = EVENTS[name].to ?? machines
  }
  return names
}

/**
 * Throws when the shop breaks its word, and also if the checks miss an order that is lost on purpose
 * at the end. The life goes on after `onWarning`, which gets those of planned events.
 */
export async function live(
  seed: number,
  names: readonly string[],
  onWarning: (line: string) => void,
): Promise<void> {
  for (const name of names)
    assert(
      name in EVENTS,
      `Cannot run the event '${name}': allowed are ${Object.keys(EVENTS).join()}`,
    )
  const site = await Site.create()
  const buyers = new Buyers(site)
  const seenCounts = new Map<string, number>()
  const newWarnings = (): string[] =>
    site.outputs.flatMap(({ name, of }, index) =>
      (['stdout', 'stderr'] as const).flatMap((stream) => {
        const lines = of[stream].match(WARNING) ?? []
        const seenCount = seenCounts.get(stream + index)
        seenCounts.set(stream + index, lines.length)
        return lines.slice(seenCount).map((line) => `${name}: ${line.trim().slice(0, 600)}`)
      }),
    )
  const heldWarnings: string[] = []
  const allowWarnings = (pattern: RegExp): void =>
    void heldWarnings.push(...newWarnings().filter((line) => !pattern.test(line)))
  const world = { site, buyers, prng: new Prng(seed), allowWarnings }

  const happen = async (name: string, { run, from, isAccident, announced }: LifeEvent) => {
    console.log(
      `${new Date().toISOString()} seed ${seed}, ${buyers.confirmed.size} orders: ${name}`,
    )
    assert(from.includes(site.machines.length), `'${name}' needs ${from.join(' or ')} machines`)
    try {
      await run(world)
      await buyers.check()
    } catch (cause) {
      const lines = [`'${name}' has failed in ${site.path()}`, ...newWarnings().slice(-8)]
      const shop = site.instance?.child
      if (shop?.running === false) lines.push(`The shop has ${shop.lastWords()}`)
      throw new Error(lines.join('\n'), { cause })
    }
    for (const line of [...heldWarnings.splice(0), ...newWarnings(), ...buyers.failures.splice(0)])
      if (!isAccident && !announced?.test(line)) onWarning(`${name}: ${line}`)
  }

  try {
    await happen('start', { run: () => site.deploy(), from: [0] })
    for (const name of names) await happen(name, EVENTS[name as EventName])
    await loseAnOrder(world)
    await assert.rejects(buyers.check(), /Confirmed orders are lost: order-1\./)
  } finally {
    await Promise.all([buyers.stop(), site.close()])
  }
}

async function loseAnOrder({ site }: World): Promise<void> {
  const migrate = "(state) => (delete state.orders['order-1'], state)"
  site.addRelease('faulty', `{ ...v3, version: 5, previous: ${V4}, migrate: ${migrate} }`)
  await site.deploy('faulty')
  await site.ask('/admin/upgrade', {})
}
