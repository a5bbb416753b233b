/**
 * A decision table maps facts, which are true or false, to an outcome. Each row has one cell for
 * each fact: `Y` (true), `N` (false) or `-` (either). Exactly one row must match any combination of
 * facts, so the order of the rows means nothing. Pure.
 */
import { present } from '#foundation/base'

export interface DecisionTable<Fact extends string, Outcome extends string> {
  readonly facts: readonly Fact[]
  readonly rows: ReadonlyArray<Row<Outcome>>
  decide(values: Readonly<Record<Fact, boolean>>): Outcome
}

interface Row<Outcome> {
  /** One character for each fact. */
  readonly cells: string
  readonly outcome: Outcome
}

/** @param rows the cells of each row, aligned with any number of spaces, and its outcome */
export function decisionTable<const Fact extends string, const Outcome extends string>(
  facts: readonly Fact[],
  rows: ReadonlyArray<readonly [cells: string, outcome: Outcome]>,
): DecisionTable<Fact, Outcome> {
  const parsed = rows.map(([cells, outcome]) => ({ cells: cells.replaceAll(' ', ''), outcome }))
  return {
    facts,
    rows: parsed,
    decide(values) {
      const row = parsed.find(({ cells }) =>
        facts.every((fact, column) => cells[column] !== (values[fact] ? 'N' : 'Y')),
      )
      return present(row, 'a decision table has a row for each combination of facts').outcome
    },
  }
}
