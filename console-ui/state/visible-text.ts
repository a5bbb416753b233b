/** Keeps names and records from disguising themselves, on every page and without a panel's help. */
import { options } from 'preact'
import type { VNode } from 'preact'
import { escapeHidden, unicodeEscape } from '../../src/foundation/base/hidden-characters.ts'

/** The attributes that a person reads or hears. */
const SHOWN_ATTRIBUTES = ['title', 'aria-label', 'placeholder']

/** For text that does not pass through Preact. */
export function visible(text: string): string {
  return escapeHidden(text, (it) => (it === '\n' || it === '\t' ? it : unicodeEscape(it)))
}

/** Call it once, before the first render. The values of inputs and the targets of links stay as they are. */
export function showHiddenCharacters(): void {
  options.vnode = (vnode) => {
    // Preact makes a node without a type for each text, and keeps the text in place of its props.
    const node = vnode as Omit<VNode, 'props'> & { props: string | Record<string, unknown> }
    const { type, props } = node
    if (typeof props === 'string') node.props = visible(props)
    else if (typeof type === 'string') {
      for (const name of SHOWN_ATTRIBUTES) {
        if (typeof props[name] === 'string') props[name] = visible(props[name])
      }
    }
  }
}
