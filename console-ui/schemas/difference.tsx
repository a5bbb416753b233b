/** The difference between two versions of a subject. */
import { useMemo, useState } from 'preact/hooks'
import type { SubjectVersion } from '../state/contract.ts'
import { count, number } from '../state/format.ts'
import { compare, withContext } from './compare.ts'
import type { Line } from './compare.ts'
import { readable } from './readable.ts'

const ROWS_AT_ONCE = 1_000
const SIGNS = { same: '', added: '+', removed: '−' }

export function Difference({ from, to }: { from: SubjectVersion; to: SubjectVersion }) {
  const [text, references] = useMemo(
    () => [
      compare(readable(from).split('\n'), readable(to).split('\n')),
      compare(referenceLines(from), referenceLines(to)),
    ],
    [from, to],
  )
  const countOf = (kind: Line['kind']) => text.lines.filter((it) => it.kind === kind).length
  const [added, removed] = [countOf('added'), countOf('removed')]
  const hasOtherReferences = references.lines.some(({ kind }) => kind !== 'same')
  return (
    <section>
      <h2>
        From version {from.version} to version {to.version}
      </h2>
      <p role="status">
        {added + removed === 0
          ? 'The text is the same.'
          : `${count(added, 'line')} added (+), ${number(removed)} removed (−).`}
        {text.isCoarse &&
          ' The changes are too many to match, so all from the first to the last counts as replaced.'}
        {hasOtherReferences && ' The references differ.'}
      </p>
      {added + removed > 0 && <Lines label="Changed lines" lines={text.lines} />}
      {hasOtherReferences && <Lines label="Changed references" lines={references.lines} />}
    </section>
  )
}

function referenceLines({ references }: SubjectVersion): string[] {
  return references.map((it) => `${it.name}: ${it.subject}, version ${it.version}`)
}

function Lines({ label, lines }: { label: string; lines: readonly Line[] }) {
  const rows = useMemo(() => withContext(lines), [lines])
  const [limit, setLimit] = useState(ROWS_AT_ONCE)
  return (
    <>
      <table class="difference" aria-label={label}>
        <thead>
          <tr>
            <th scope="col" class="number">
              From
            </th>
            <th scope="col" class="number">
              To
            </th>
            <th scope="col">
              <span class="unseen">Change</span>
            </th>
            <th scope="col">{label}</th>
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, limit).map((row) => (
            <Row row={row} />
          ))}
        </tbody>
      </table>
      {rows.length > limit && (
        <p class="soft">
          {number(limit)} of {number(rows.length)} shown.{' '}
          <button class="link" onClick={() => setLimit(limit + ROWS_AT_ONCE)}>
            Show more
          </button>
        </p>
      )}
    </>
  )
}

function Row({ row }: { row: Line | number }) {
  if (typeof row === 'number') {
    return (
      <tr class="soft">
        <td colSpan={3} />
        <td>… {count(row, 'unchanged line')}</td>
      </tr>
    )
  }
  const { kind, before, after, text } = row
  return (
    <tr class={kind}>
      <td class="number soft">{before}</td>
      <td class="number soft">{after}</td>
      <td>
        {kind !== 'same' && (
          <span role="img" aria-label={kind}>
            {SIGNS[kind]}
          </span>
        )}
      </td>
      <td>{text}</td>
    </tr>
  )
}
