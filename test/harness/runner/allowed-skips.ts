/** The only tests that may be skipped at the depths `ci` and `long`, by their file and name. */
export const ALLOWED_SKIPS: ReadonlyArray<{ readonly test: RegExp; readonly reason: string }> = []
