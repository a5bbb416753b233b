/** Says in words what is wrong with a store. */
import type { StoreState, StoreWait } from './contract.ts'

export function waitName({ kind, name }: Pick<StoreWait, 'kind' | 'name'>): string {
  return kind === 'timers' ? `timers of ${name}` : `${kind} ${name}`
}

/** Empty if nothing is. */
export function troublesOf({ isFilling, percentFull, waits }: StoreState): string[] {
  const named = (state: string, some: readonly StoreWait[]) => {
    const more = some.length > 2 ? ` and ${some.length - 2} more` : ''
    return some.length === 0 ? [] : `${state}: ${some.slice(0, 2).map(waitName).join(', ')}${more}`
  }
  return [
    isFilling ? `${percentFull} % full` : [],
    named(
      'failing',
      waits.filter((it) => it.failsSinceMs !== null),
    ),
    named(
      'overdue',
      waits.filter((it) => it.isOverdue && it.failsSinceMs === null),
    ),
  ].flat()
}
