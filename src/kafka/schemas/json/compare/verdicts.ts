/**
 * Finds the incompatibilities between two JSON Schemas, by applying the compatibility rules to each
 * relevant pair of subschemas.
 *
 * Schemas can be recursive, so a pair counts as compatible until a rule refuses it. The pairs that
 * have relied on it are then judged again. A refusal is never taken back, so this comes to an end.
 */
import { present } from '#foundation/base'
import { Effort } from '../../format.ts'
import type { Comparison, Incompatibility } from '../../format.ts'
import { shortened } from '../excerpt.ts'
import type { Subschema } from '../shape.ts'
import { Patterns } from './patterns.ts'
import type { Finding, Judge, RejectedValue } from './rule.ts'
import { applyRules } from './rules.ts'
import { ValueIds } from './values.ts'

const REPORTED_MAX = 20
/** Deeper pairs wait in a queue, so that no chain of `$ref`s overflows the stack. */
const STACK_DEPTH_MAX = 32
/** Bounds the memory that the pairs take. */
const STEPS_PER_PAIR = 5

interface Pair {
  readonly writer: Subschema
  readonly reader: Subschema
  findings: readonly Finding[]
  /** The pairs that were told that this one is compatible. */
  readonly relying: Pair[]
}

export function findIncompatibilities(
  next: Subschema,
  old: Subschema,
  comparison: Comparison,
): Incompatibility[] {
  const verdicts = new Verdicts(comparison)
  const [writer, reader] = verdicts.isBackward ? [old, next] : [next, old]
  verdicts.decide(writer, reader)
  return report(verdicts, verdicts.findingsOf(writer, reader))
}

class Verdicts implements Judge {
  readonly isBackward: boolean
  readonly isLenient: boolean
  readonly effort = new Effort()
  readonly values = new ValueIds()
  readonly patterns = new Patterns(this.effort)
  readonly #pairs = new Map<Subschema, Map<Subschema, Pair>>()
  readonly #waiting = new Set<Pair>()
  readonly #stack: Pair[] = []

  constructor({ direction, isLenient }: Comparison) {
    this.isBackward = direction === 'backward'
    this.isLenient = isLenient
  }

  decide(writer: Subschema, reader: Subschema): void {
    this.accepts(writer, reader)
    for (const pair of this.#waiting) {
      this.#waiting.delete(pair)
      this.#judge(pair)
    }
  }

  accepts(writer: Subschema, reader: Subschema): boolean {
    this.effort.spend()
    const pair = this.#pairs.get(writer)?.get(reader) ?? this.#addPair(writer, reader)
    if (pair.findings.length > 0) return false
    const asking = this.#stack.at(-1)
    if (asking !== undefined) pair.relying.push(asking)
    return true
  }

  findingsOf(writer: Subschema, reader: Subschema): readonly Finding[] {
    return present(this.#pairs.get(writer)?.get(reader), 'a rule names a pair unasked').findings
  }

  #addPair(writer: Subschema, reader: Subschema): Pair {
    this.effort.spend(STEPS_PER_PAIR)
    const pair: Pair = { writer, reader, findings: [], relying: [] }
    const byReader = this.#pairs.get(writer) ?? new Map<Subschema, Pair>()
    this.#pairs.set(writer, byReader.set(reader, pair))
    if (this.#stack.length < STACK_DEPTH_MAX) this.#judge(pair)
    else this.#waiting.add(pair)
    return pair
  }

  #judge(pair: Pair): void {
    this.#stack.push(pair)
    pair.findings = [...applyRules(this, pair.writer, pair.reader)]
    this.#stack.pop()
    if (pair.findings.length === 0) return
    for (const relying of pair.relying.splice(0)) this.#waiting.add(relying)
  }
}

/** Goes breadth first, so a definition that is used in many places is named once, by its shortest path. */
function report(verdicts: Verdicts, findings: readonly Finding[]): Incompatibility[] {
  const reached = new Map<readonly Finding[], { path: string; kind?: string | undefined }>([
    [findings, { path: '' }],
  ])
  const precise: Incompatibility[] = []
  let vague: (() => Incompatibility) | undefined
  for (const [some, outer] of reached) {
    for (const finding of some) {
      const path = outer.path + (finding.step ?? '')
      // Confluent names the outermost combination that has changed, and we add the cause within it.
      const kind = outer.kind ?? ('kind' in finding ? finding.kind : undefined)
      if (finding.within !== undefined) {
        const [writer, reader] = finding.within
        const inner = verdicts.findingsOf(writer, reader)
        if (!reached.has(inner)) reached.set(inner, { path, kind })
      }
      if (!('words' in finding)) continue
      if (finding.within !== undefined) vague ??= () => inWords(finding, path, kind)
      else if (precise.push(inWords(finding, path, kind)) === REPORTED_MAX) return precise
    }
  }
  // In a recursive schema, the guesses at a cause can lead in a circle.
  return precise.length === 0 && vague !== undefined ? [vague()] : precise
}

function inWords(refusal: RejectedValue, path: string, kind = refusal.kind): Incompatibility {
  return { kind, path: shortened(path.replace(/^\./, '')) || '(root)', ...refusal.words() }
}
