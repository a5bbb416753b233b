/** What the page shares with the command line: bytes as text, frames, numbers and JSON lines. */
export * from '#client/decoding'
