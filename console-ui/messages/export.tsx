/** Saves what was found as JSON lines. The list has only previews, so the records are read again. */
import { useEffect, useRef, useState } from 'preact/hooks'
import { Mark } from '../parts/text.tsx'
import { read, useTask } from '../state/calls.ts'
import { download } from '../state/download.ts'
import { count, number } from '../state/format.ts'

const OFFSETS_PER_CALL = 5_000

interface Props {
  topic: string
  /** By partition. */
  offsets: ReadonlyMap<number, readonly number[]>
}

export function Export({ topic, offsets }: Props) {
  const task = useTask<string>()
  const [done, setDone] = useState(0)
  const running = useRef<AbortController | null>(null)
  useEffect(() => () => running.current?.abort(), [])
  const total = [...offsets.values()].reduce((sum, { length }) => sum + length, 0)

  const save = async (): Promise<string> => {
    const { signal } = (running.current = new AbortController())
    // In the order of the offsets, which `produce` then keeps.
    const wanted = [...offsets].map(([at, all]) => [at, all.toSorted((a, b) => a - b)] as const)
    const parts: Blob[] = []
    let [taken, skipped] = [0, 0]
    setDone(0)
    try {
      for (const [partition, left] of wanted) {
        while (left.length > 0) {
          const query = { topic, partition, offsets: left.slice(0, OFFSETS_PER_CALL) }
          const lines = await read('lines', query, signal)
          parts.push(new Blob([lines.text]))
          left.splice(0, lines.taken)
          skipped += lines.skipped
          setDone((taken += lines.taken))
        }
      }
    } catch (error) {
      if (signal.aborted) return 'Nothing was exported.'
      throw error
    }
    download(parts, `${topic}.jsonl`)
    const gap = ` Left out: ${number(skipped)}, deleted since or not committed by a transaction.`
    return `Exported ${count(taken - skipped, 'record')}.${skipped > 0 ? gap : ''}`
  }

  return (
    <>
      <button
        class="link"
        onClick={() => (task.isBusy ? running.current?.abort() : task.run(save))}
      >
        {task.isBusy ? 'Stop the export' : `Export ${count(total, 'record')}`}
      </button>
      <span role="status">
        {task.isBusy ? `${number(done)} of ${number(total)} read.` : task.result}
        {task.error && <Mark tone="bad">{task.error}</Mark>}
      </span>
    </>
  )
}
