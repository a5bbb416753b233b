/** How much of a record the page shows. Both sides go by it. */

/** The page shows and decodes this much of a key or value. */
export const SHOWN_BYTES_MAX = 300_000
