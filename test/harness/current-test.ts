/**
 * A runner can give up on a test, but cannot stop its code. So the harness asks here whether the
 * test that called it is over: it then kills that test's processes, and its waits throw.
 */
import { AsyncLocalStorage } from 'node:async_hooks'

/** Aborted at the test's timeout. Hooks of a whole file and programs have none. */
export const testSignal = new AsyncLocalStorage<AbortSignal>()
