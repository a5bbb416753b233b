/** The address bar holds the whole view: `#/page?name=value`. */
import type { ListQuery } from './contract.ts'
import { Store, useStore } from './store.ts'
import { wholeNumber } from './whole-number.ts'

type Params = Record<string, string | number | null>

export const PAGE_ROWS = 50
export const ROWS_MAX = 1_000

const hash = new Store(location.hash)
addEventListener('hashchange', () => hash.set(location.hash))

function parse(text: string): { page: string; params: URLSearchParams } {
  const [, page, query] = /^#?\/?([^?]*)(.*)$/.exec(text) ?? []
  return { page: page || 'overview', params: new URLSearchParams(query) }
}

export function href(page: string, params: Params = {}): string {
  const query = new URLSearchParams()
  for (const [name, value] of Object.entries(params)) {
    if (value !== null && value !== '') query.set(name, String(value))
  }
  return query.size === 0 ? `#/${page}` : `#/${page}?${query}`
}

/** Changes the view without a new entry in the browser's history. Null removes a parameter. */
export function setParams(changes: Params): void {
  const { page, params } = parse(location.hash)
  history.replaceState(null, '', href(page, { ...Object.fromEntries(params), ...changes }))
  hash.set(location.hash)
}

export function usePage(): string {
  return parse(useStore(hash)).page
}

export function useParams(): URLSearchParams {
  return parse(useStore(hash)).params
}

export function useParam(name: string): string {
  return useParams().get(name) ?? ''
}

/** Null unless the parameter is a whole number. If users type it, `IfNumbers` or a form must refuse the rest. */
export function useNumberParam(name: string): number | null {
  return wholeNumber(useParam(name))
}

/** The first option is the default. */
export function useChoiceParam<T extends string>(name: string, options: readonly [T, ...T[]]): T {
  const text = useParam(name)
  return options.find((option) => option === text) ?? options[0]
}

export function useListQuery(): ListQuery {
  const limit = useNumberParam('rows') ?? PAGE_ROWS
  return { search: useParam('q'), limit, order: useParam('order') }
}
