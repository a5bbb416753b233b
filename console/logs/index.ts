/** The pages of the replicated logs. They load when the first opens. */
export { LogPanel } from './log.tsx'
export { Logs } from './logs.tsx'
