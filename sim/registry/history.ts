/**
 * Checks that each subject is linearizable (Herlihy and Wing, 1990): its answers are those of the
 * model, if each request takes effect at one moment between its start and its end. So a version has
 * one schema, every node knows what is acknowledged, nothing deleted returns, and the level holds.
 */
import { Violation } from '../violation.ts'
import { isChange, NEW_SUBJECT, step } from './model.ts'
import type { Request, Subject } from './model.ts'

export interface Call {
  readonly subject: string
  readonly request: Request
  readonly nodeId: number
  readonly startMs: number
  /** When it can have no more effect. */
  endMs: number
  /** Null if the node has died or given up. A change may have been made anyway. */
  answer: string | null
}

/** One way in which the calls so far may have happened. */
interface Course {
  readonly state: Subject
  /** The open calls that have had their moment. */
  readonly done: ReadonlySet<Call>
}

export class History {
  readonly calls: Call[] = []
  /** With the time at which the node gave up. */
  readonly #unsure = new Map<Call, number>()

  begin(subject: string, request: Request, nodeId: number, startMs: number): Call {
    const call = { subject, request, nodeId, startMs, endMs: Infinity, answer: null }
    this.calls.push(call)
    return call
  }

  end(call: Call, answer: string | null, nowMs: number): void {
    if (answer === null) return void this.#unsure.set(call, nowMs)
    Object.assign(call, { answer, endMs: nowMs })
    if (call.request.kind !== 'setLevel') return
    // The log has grown, so a batch that is still on its way has lost its place.
    for (const [earlier, gaveUpMs] of this.#unsure) {
      if (gaveUpMs >= call.startMs) continue
      earlier.endMs = nowMs
      this.#unsure.delete(earlier)
    }
  }

  /** The changes that may still take effect. The work of the check grows with their factorial. */
  openChanges(subject: string): number {
    return this.calls.filter(
      (it) => it.endMs === Infinity && it.subject === subject && isChange(it.request),
    ).length
  }

  /** Throws Violation. */
  check(): void {
    for (const calls of Map.groupBy(this.calls, ({ subject }) => subject).values()) {
      checkSubject(calls)
    }
  }
}

function checkSubject(calls: readonly Call[]): void {
  let courses: Course[] = [{ state: NEW_SUBJECT, done: new Set() }]
  const ended = calls.filter(({ endMs }) => endMs < Infinity).sort((a, b) => a.endMs - b.endMs)
  const waiting = new Set(calls)
  for (const call of ended) {
    const open = [...waiting].filter(({ startMs }) => startMs <= call.endMs)
    const all = sequelsOf(courses, open)
    courses = all
      .filter(({ done }) => done.has(call) || call.answer === null)
      .map(({ state, done }) => ({ state, done: new Set([...done].filter((it) => it !== call)) }))
    if (courses.length === 0) throw impossible(call, all)
    waiting.delete(call)
  }
}

/** All courses that follow if any of the open calls have their moment, in any order. */
function sequelsOf(courses: readonly Course[], open: readonly Call[]): Course[] {
  const keyOf = ({ state, done }: Course): string =>
    JSON.stringify([state, open.map((call) => Number(done.has(call)))])
  const found = new Map<string, Course>()
  const add = (state: Subject, done: Iterable<Call>): void => {
    // A call that changes nothing may as well take the first moment that fits its answer.
    const fitting = open.filter((call) => {
      if (hasRegistered(call)) return false
      const [answer, next] = step(state, call.request)
      return next === undefined && call.answer === answer
    })
    const course = { state, done: new Set([...done, ...fitting]) }
    found.set(keyOf(course), course)
  }
  for (const { state, done } of courses) add(state, done)
  for (const { state, done } of found.values()) {
    for (const call of open.filter((it) => !done.has(it))) {
      const [answer, next] = step(state, call.request)
      if (next === undefined && !hasRegistered(call)) continue
      if ((call.answer ?? answer) === answer) add(next ?? state, [...done, call])
    }
  }
  return [...found.values()]
}

/**
 * Only here does the answer not tell whether the call has changed anything. It may have found its
 * version, or have made it again after a permanent deletion.
 */
function hasRegistered({ request, answer }: Call): boolean {
  return request.kind === 'register' && answer?.startsWith('v') === true
}

function impossible(call: Call, courses: readonly Course[]): Violation {
  const { subject, request, nodeId, startMs, endMs, answer } = call
  const possible = new Set(courses.map(({ state }) => step(state, request)[0]))
  return new Violation(
    'wrong answer',
    `node ${nodeId} has answered ${JSON.stringify(request)} on ${subject} (${startMs.toFixed(1)} to ${endMs.toFixed(1)} ms) with ${answer}, wanted ${[...possible].join(' or ')}`,
  )
}
