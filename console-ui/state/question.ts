/** Keeps an answer from being shown for a question that it does not answer. */

export interface Live<T> {
  /** After an error, the last good one. */
  readonly value?: T | undefined
  readonly error?: string | undefined
  /** While there is no value: that of the question before. Only a page's frame may rest on it. */
  readonly earlier?: T | undefined
}

/** What a page has received, and for which question. */
export interface Received<T> extends Live<T> {
  readonly question?: string
}

/** More rows of a list, or another order, do not make the rows wrong that are shown. */
export function questionOf(query: object | null): string {
  return JSON.stringify({ ...query, limit: 0, order: '' })
}

export function answerTo<T>(question: string, received: Received<T>): Live<T> {
  return received.question === question ? received : { earlier: received.value ?? received.earlier }
}
