/** Headings, marks and messages that every panel uses. */
import { createContext } from 'preact'
import type { ComponentChildren, VNode } from 'preact'
import { useContext } from 'preact/hooks'
import type { Live } from '../state/live.ts'

export type Tone = 'calm' | 'warn' | 'bad'

export interface Parent {
  children?: ComponentChildren
}

/** The sentence that opens a panel. */
export function Lead({ title, tone = 'calm', children }: Parent & { title: string; tone?: Tone }) {
  return (
    <div class={`lead ${tone}`}>
      <h1>{title}</h1>
      {children}
    </div>
  )
}

export function Mark({ tone, children }: Parent & { tone: Tone }) {
  return <span class={`mark ${tone}`}>{children}</span>
}

export function Problem({ text }: { text: string | null | undefined }) {
  return text ? (
    <p role="alert">
      <Mark tone="bad">{text}</Mark>
    </p>
  ) : null
}

/** What could not be found out. */
export function Unknown({ reasons }: { reasons: readonly string[] }) {
  return (
    <>
      {reasons.map((reason) => (
        <p key={reason} class="soft">
          {reason}.
        </p>
      ))}
    </>
  )
}

export function Asking() {
  return (
    <p class="soft" aria-busy="true">
      Asking the cluster…
    </p>
  )
}

/** True below a {@link Loaded} that renders the answer to an earlier question. */
const IsEarlier = createContext(false)

/** Renders a live view once it has arrived. Until then, `title` is the panel's heading. */
export function Loaded<T>({
  live,
  title,
  keepsFrame = false,
  children,
}: {
  live: Live<T>
  title?: string
  /**
   * The children have the controls of the query, so they stay while it changes. All that depends on
   * the query must be in {@link Current}.
   */
  keepsFrame?: boolean
  children: (value: T) => VNode
}) {
  const { value = keepsFrame && !live.error ? live.earlier : undefined, error } = live
  if (value !== undefined) {
    return (
      <IsEarlier.Provider value={live.value === undefined}>
        <Problem text={error && `${error}. The figures below are old.`} />
        {children(value)}
      </IsEarlier.Provider>
    )
  }
  const state = error ? <Problem text={error} /> : <Asking />
  return title ? <Lead title={title}>{state}</Lead> : state
}

/** Renders its children only for the answer to the present question. */
export function Current({ children }: Parent) {
  return useContext(IsEarlier) ? <Asking /> : <>{children}</>
}

/** Local time, with the date unless it is today, and UTC on hover. */
export function Time({ ms }: { ms: number }) {
  const date = new Date(ms)
  if (ms < 0 || Number.isNaN(date.getTime())) return <>{ms === -1 ? '–' : ms}</>
  const isToday = date.toDateString() === new Date().toDateString()
  // The Swedish locale writes dates in the ISO order.
  const day = isToday ? '' : `${date.toLocaleDateString('sv')} `
  return (
    <time class="mono" dateTime={date.toISOString()} title={date.toISOString()}>
      {day}
      {date.toTimeString().slice(0, 8)}
    </time>
  )
}
