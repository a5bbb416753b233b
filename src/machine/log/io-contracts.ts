/**
 * The types of the option `io`. A disk's asynchronous methods were released as `…Later`, and then
 * as `…Async`. A program may implement, override and call either.
 */
import type { Clock, Disk, DiskFile, Entropy, OpenMode } from '../../io/index.ts'

type WithFormerNames<T> = T & {
  [Name in keyof T as Name extends `${infer Verb}Async` ? `${Verb}Later` : never]: T[Name]
}

/**
 * Methods that an implementation may leave out, and that a caller need not check for. TypeScript
 * adds no `undefined` to an optional member whose type mentions `void`.
 */
type Omittable<T, Shape = Partial<T>> = {
  [Name in keyof Shape]: T[Name & keyof T] | (T[Name & keyof T] & void)
}

type AsyncName<T> = keyof T & `${string}Async`
type EitherName<T> = Omit<T, AsyncName<T>> & Omittable<WithFormerNames<Pick<T, AsyncName<T>>>>

/** An open file. Each method `…Async` may be called `…Later` instead. */
export interface ProgramFile extends EitherName<DiskFile> {}

interface Opening extends Omit<Disk, 'open' | 'openAsync'> {
  open(path: string, mode: OpenMode): ProgramFile
  openAsync(path: string, mode: OpenMode): Promise<ProgramFile>
}

/** Files and directories. Each method `…Async` may be called `…Later` instead. */
export interface ProgramDisk extends EitherName<Opening> {}

/** The file system, clock and source of randomness that the log uses. Tests can pass their own. */
export interface ProgramIo {
  readonly disk: ProgramDisk
  readonly clock: Clock
  readonly entropy: Entropy
}
