import { useLayoutEffect, useState } from 'preact/hooks'

/** A value outside the component tree. Components that read it with {@link useStore} render again when it changes. */
export class Store<T> {
  value: T
  readonly listeners = new Set<() => void>()

  constructor(value: T) {
    this.value = value
  }

  set(value: T): void {
    if (value === this.value) return
    this.value = value
    for (const listener of this.listeners) listener()
  }
}

export function useStore<T>(store: Store<T>): T {
  const [, setVersion] = useState(0)
  useLayoutEffect(() => {
    const listener = (): void => setVersion((version) => version + 1)
    store.listeners.add(listener)
    return () => void store.listeners.delete(listener)
  }, [store])
  return store.value
}

/** A text that this browser remembers. If the browser blocks storage, it lasts as long as the component. */
export function useRemembered(key: string): [string, (text: string) => void] {
  const [text, setText] = useState(() => withStorage((storage) => storage.getItem(key)) ?? '')
  const remember = (next: string): void => {
    withStorage((storage) => storage.setItem(key, next))
    setText(next)
  }
  return [text, remember]
}

function withStorage<T>(use: (storage: Storage) => T): T | null {
  try {
    return use(localStorage)
  } catch {
    return null
  }
}
