/** The measured steps of the record, and their replay in slow motion. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { WalkedRecord } from '../state/contract.ts'
import { duration } from '../state/format.ts'
import { useKeys } from '../state/keys.ts'
import { setParams, useNumberParam } from '../state/route.ts'
import { tell } from './story.ts'

const STEP_MS = 2_500

export interface Replay {
  /** The step that is shown, counted from 1; null shows the cluster as it is now. */
  readonly step: number | null
  readonly isPlaying: boolean
  readonly show: (step: number | null, plays?: boolean) => void
}

/** A new record starts the replay by itself. After the last step the picture is live again. */
export function useReplay(record: WalkedRecord | null): Replay {
  const total = record?.steps.length ?? 0
  const asked = useNumberParam('step')
  const step = asked !== null && asked >= 1 && asked <= total ? asked : null
  const [plays, setPlays] = useState(false)
  const show = (next: number | null, goesOn = false): void => {
    setParams({ step: next !== null && next <= total ? Math.max(next, 1) : null })
    setPlays(goesOn)
  }
  const known = useRef(record?.sentAtMs)
  useLayoutEffect(() => {
    if (record !== null && record.sentAtMs !== known.current) show(1, true)
    known.current = record?.sentAtMs
  })
  useEffect(() => {
    if (!plays || step === null) return undefined
    const timer = setTimeout(() => show(step + 1, true), STEP_MS)
    return () => clearTimeout(timer)
  }, [plays, step, step === total])
  useKeys((key) => {
    if (key !== 'ArrowLeft' && key !== 'ArrowRight') return false
    show((step ?? total + 1) + (key === 'ArrowLeft' ? -1 : 1))
    return true
  })
  return { step, isPlaying: plays && step !== null, show }
}

export function Steps({
  record,
  replay: { step, isPlaying, show },
}: {
  record: WalkedRecord
  replay: Replay
}) {
  const has = (kind: string): boolean => record.steps.some((it) => it.kind === kind)
  return (
    <>
      <p>
        <button onClick={() => show(step ?? 1, !isPlaying)}>
          {isPlaying ? 'Pause' : 'Replay slowly'}
        </button>{' '}
        <button aria-pressed={step === null} onClick={() => show(null)}>
          Live
        </button>
      </p>
      <ol class="steps" aria-label="Steps">
        {record.steps.map((it, index) => {
          const { title, text } = tell(it, record)
          const isCurrent = step === index + 1
          return (
            <li key={`${it.kind} ${it.node}`} aria-current={isCurrent ? 'step' : undefined}>
              <button onClick={() => show(index + 1)}>
                <span>{title}</span> <span class="mono soft">{duration(it.afterMs)}</span>
              </button>
              <div aria-live="polite">{(isCurrent || it.kind === 'failed') && <p>{text}</p>}</div>
            </li>
          )
        })}
      </ol>
      {has('appended') && !has('committed') && (
        <p>
          No commit was seen yet. It needs every replica in sync, and at least{' '}
          {record.settings.minInSync}.
        </p>
      )}
      {has('appended') && !has('flushed') && <p>No flush was seen yet.</p>}
      <p class="soft">Times are measured from the send. Choose a step, or use ← and →.</p>
    </>
  )
}
