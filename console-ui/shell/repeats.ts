/**
 * Makes a double click, or an Enter key that is held down, act once. A node can answer between the two
 * clicks, and the second click can hit the button of a dialog that the first one has opened.
 */

/** These only change what the page shows, so they may be clicked in quick succession. */
const REPEATABLE = 'th button, [aria-pressed]'

export function ignoreRepeats(): void {
  const ignore = (event: Event, selector: string): void => {
    const control = (event.target as Element).closest(selector)
    if (control === null || control.matches(REPEATABLE)) return
    event.preventDefault()
    event.stopPropagation()
  }
  addEventListener('click', (event) => event.detail > 1 && ignore(event, 'button'), true)
  addEventListener(
    'keydown',
    (event) => event.repeat && event.key === 'Enter' && ignore(event, 'button, input'),
    true,
  )
}
