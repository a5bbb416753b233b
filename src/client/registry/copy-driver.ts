/**
 * Copies subjects from one schema registry to another, following a plan of `copy-plan.ts`. Only one
 * subject at a time is in the mode IMPORT.
 */
import { contentOf } from './copy-plan.ts'
import type { CopyPlan } from './copy-plan.ts'
import { nameOf } from './registry.ts'
import type { SchemaRegistry } from './registry.ts'
import { RegistryError } from './requests.ts'
import type { Version } from './shapes.ts'

/** After so many, the cause is hardly in the subjects. */
const REFUSALS_MAX = 10

export interface CopyHooks {
  /** Ends the copy after the request that is under way. */
  readonly signal: AbortSignal
  onStep(): void
  /** Something that the user must fix. The copy goes on with the other subjects. */
  onProblem(message: string): void
  warn(message: string): void
}

export interface Copied {
  imported: number
  deleted: number
  configured: number
}

interface Step {
  readonly subject: string | null
  readonly counter: keyof Copied
  run(): Promise<void>
}

/** Rejects with RegistryError if going on is useless. Even then, it first puts the mode back. */
export async function copySubjects(
  target: SchemaRegistry,
  plan: CopyPlan,
  hooks: CopyHooks,
): Promise<Copied> {
  const copied: Copied = { imported: 0, deleted: 0, configured: 0 }
  const refused = new Set<string | null>()
  const mode = new ImportMode(target, hooks)
  try {
    for (const step of stepsOf(target, plan, hooks)) {
      if (hooks.signal.aborted) break
      // Versions must not arrive out of order. But what has arrived must still be deleted.
      if (refused.has(step.subject) && step.counter !== 'deleted') continue
      try {
        await mode.moveTo(step.subject)
        await step.run()
        copied[step.counter] += 1
        hooks.onStep()
      } catch (error) {
        if (!isRefusal(error) || refused.size >= REFUSALS_MAX) throw error
        if (!refused.has(step.subject)) hooks.onProblem(error.message)
        refused.add(step.subject)
      }
    }
  } finally {
    await mode.moveTo(null)
  }
  return copied
}

function stepsOf(
  target: SchemaRegistry,
  { imports, deletions, configs }: CopyPlan,
  hooks: CopyHooks,
): Step[] {
  return [
    ...imports.map((it): Step => ({
      subject: it.subject,
      counter: 'imported',
      run: () => importVersion(target, it, hooks),
    })),
    ...deletions.map(({ subject, version }): Step => ({
      subject,
      counter: 'deleted',
      run: () => target.delete(subject, version),
    })),
    ...configs.map(({ subject, config }): Step => ({
      subject,
      counter: 'configured',
      run: () => target.setConfig(subject, config),
    })),
  ]
}

async function importVersion(
  target: SchemaRegistry,
  wanted: Version,
  hooks: CopyHooks,
): Promise<void> {
  const { subject, version, id, guid } = wanted
  const stored = await target.register(subject, { ...contentOf(wanted), id, version })
  const name = nameOf(subject, version)
  if (stored.id !== id)
    throw new RegistryError(
      `Cannot copy ${name}: the target has given it id ${stored.id} in place of ${id}`,
    )
  if (guid && stored.guid && stored.guid !== guid)
    hooks.warn(
      `The target has given ${name} another GUID, so it cannot decode records that name ${guid}`,
    )
}

function isRefusal(error: unknown): error is RegistryError {
  return error instanceof RegistryError && error.status !== null && error.code !== 'UNREACHABLE'
}

/** Holds one subject in the mode IMPORT, which also lifts READONLY, and remembers its own mode. */
class ImportMode {
  readonly #target: SchemaRegistry
  readonly #hooks: CopyHooks
  #held: { readonly subject: string; readonly before: string | null } | null = null

  constructor(target: SchemaRegistry, hooks: CopyHooks) {
    this.#target = target
    this.#hooks = hooks
  }

  /** Null only puts the mode back, and never rejects with RegistryError. */
  async moveTo(subject: string | null): Promise<void> {
    if (subject === this.#held?.subject) return
    await this.#putBack()
    if (subject === null) return
    const before = await this.#target.mode(subject)
    // A request that gets no answer may still have set it.
    this.#held = { subject, before }
    if (before === 'IMPORT')
      return this.#hooks.warn(
        `Subject '${subject}' was in the mode IMPORT already, and stays in it`,
      )
    try {
      await this.#target.setMode(subject, 'IMPORT')
    } catch (error) {
      if (isRefusal(error)) this.#held = null
      throw error
    }
  }

  async #putBack(): Promise<void> {
    const held = this.#held
    this.#held = null
    if (held === null || held.before === 'IMPORT') return
    try {
      await this.#target.setMode(held.subject, held.before)
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      const path = `/mode/${encodeURIComponent(held.subject)}`
      const request = held.before === null ? `DELETE ${path}` : `PUT ${path} with ${held.before}`
      this.#hooks.onProblem(
        `${error.message}. While it is IMPORT, producers cannot register: send ${request}`,
      )
    }
  }
}
