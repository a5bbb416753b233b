import { useLayoutEffect, useRef } from 'preact/hooks'
import { Store } from './store.ts'

/** Single-key shortcuts get in the way of speech input, so the user can switch them off. */
export const shortcutsOn = new Store(true)

/** Calls `handle` for keys that no control or dialog needs. It returns true if it used the key. */
export function useKeys(handle: (key: string) => boolean): void {
  const latest = useRef(handle)
  latest.current = handle
  useLayoutEffect(() => {
    const listener = (event: KeyboardEvent): void => {
      const { key, ctrlKey, metaKey, altKey } = event
      const hasDialog = document.querySelector('dialog[open]') !== null
      if (ctrlKey || metaKey || altKey || !shortcutsOn.value || hasDialog) return
      const target = event.target as HTMLElement
      const isToggle = target.matches('[type=radio], [type=checkbox]') && !key.startsWith('Arrow')
      if (isToggle || !target.matches('input, textarea, select')) {
        if (latest.current(key)) event.preventDefault()
      } else if (key === 'Escape') {
        // Leave the field, and keep its text.
        event.preventDefault()
        target.blur()
      }
    }
    addEventListener('keydown', listener)
    return () => removeEventListener('keydown', listener)
  }, [])
}
