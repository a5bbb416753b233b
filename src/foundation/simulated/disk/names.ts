/**
 * The directory tree in two versions: as programs see it, and on the device.
 *
 * A create, rename or remove is durable once its directory is synced. Syncing a file does not make
 * its name durable: ext4 usually would, but POSIX does not promise it. Syncing a new directory does
 * not make its own name durable either.
 *
 * A power cut keeps or loses each unsynced change as a whole. The seed picks one of two models.
 * Either a prefix of the changes survives, as in ext4's journal. Or any subset survives that
 * includes, for each change, the changes that it depends on: earlier changes of the same name or
 * file, and for a move, the creation of its directories.
 */
import type { Prng } from '#foundation/base'
import { FileImage } from './file-image.ts'

export class FileNode {
  readonly kind = 'file'
  readonly image = new FileImage()
  /** How many directory entries point to the file. */
  linkCount = 0
  openCount = 0
  /** Bytes that this file takes from the capacity. */
  allocatedBytes = 0
  modifiedMs = 0
}

export class DirectoryNode {
  readonly kind = 'directory'
  entries = new Map<string, Node>()
  readonly durableEntries = new Map<string, Node>()
  modifiedMs = 0
}

export type Node = FileNode | DirectoryNode

/** Points a directory entry to a node, or removes it. */
export interface NameChange {
  readonly directory: DirectoryNode
  readonly name: string
  readonly node: Node | null
}

/** Changes that are atomic together, such as the two halves of a rename. */
interface NameOp {
  readonly mark: number
  readonly changes: readonly NameChange[]
  /** The file or directory that was moved, created or removed. */
  readonly subject: Node
}

/**
 * Above this many pending changes the oldest are committed. A journal may do that, and it bounds
 * our memory.
 */
const PENDING_MAX = 10_000

export class Names {
  readonly root = new DirectoryNode()
  #pending: NameOp[] = []
  #mark = 0

  /** Makes `changes` visible to programs, as one step. */
  apply(subject: Node, changes: readonly NameChange[]): void {
    for (const { directory, name, node } of changes) {
      if (node === null) directory.entries.delete(name)
      else directory.entries.set(name, node)
    }
    this.#pending.push({ mark: ++this.#mark, changes, subject })
    if (this.#pending.length > PENDING_MAX) this.#commit(this.#pending.slice(0, PENDING_MAX / 2))
  }

  /** Begins the sync of a directory. Pass the result to {@link completeSync}. */
  beginSync(): number {
    return this.#mark
  }

  /**
   * Stores the changes of `directory` made before the sync began, and those that they depend on.
   */
  completeSync(directory: DirectoryNode, mark: number): void {
    const chosen: NameOp[] = []
    const needed = new Touched()
    for (const op of this.#pending.toReversed()) {
      if (op.mark > mark) continue
      const isWanted = op.changes.some((change) => change.directory === directory)
      if (!isWanted && !needed.isFoundation(op)) continue
      chosen.push(op)
      needed.add(op)
    }
    this.#commit(chosen.toReversed())
  }

  /** Decides which unsynced changes survive a power cut. */
  powerCut(prng: Prng, keepChance: number): void {
    const pending = this.#pending
    if (prng.chance(0.5)) {
      const isAll = prng.chance(keepChance)
      this.#commit(pending.slice(0, isAll ? pending.length : prng.int(0, pending.length)))
    } else {
      this.#commit(anyConsistentSubset(pending, prng, keepChance))
    }
    this.#pending = []
    reveal(this.root)
  }

  #commit(ops: readonly NameOp[]): void {
    const done = new Set(ops)
    this.#pending = this.#pending.filter((op) => !done.has(op))
    for (const op of ops) {
      for (const { directory, name, node } of op.changes) {
        if (node === null) directory.durableEntries.delete(name)
        else directory.durableEntries.set(name, node)
      }
    }
  }
}

/** The files, directories and names that a set of changes touches. */
class Touched {
  readonly #subjects = new Set<Node>()
  readonly #directories = new Set<Node>()
  /** In lower case: on some volumes a name is free only when its other spellings are gone. */
  readonly #names = new Map<DirectoryNode, Set<string>>()

  add(op: NameOp): void {
    this.#subjects.add(op.subject)
    for (const { directory, name } of op.changes) {
      if (op.changes.length > 1) this.#directories.add(directory)
      const names = this.#names.get(directory)
      if (names === undefined) this.#names.set(directory, new Set([name.toLowerCase()]))
      else names.add(name.toLowerCase())
    }
  }

  /** True if a change in the set depends on the earlier change `op`. */
  isFoundation(op: NameOp): boolean {
    const { subject } = op
    return this.#subjects.has(subject) || this.#directories.has(subject) || this.#sharesName(op)
  }

  /** True if the later change `op` depends on a change in the set. */
  isBuiltOnBy(op: NameOp): boolean {
    if (this.#subjects.has(op.subject) || this.#sharesName(op)) return true
    return (
      op.changes.length > 1 && op.changes.some(({ directory }) => this.#subjects.has(directory))
    )
  }

  #sharesName(op: NameOp): boolean {
    return op.changes.some(
      ({ directory, name }) => this.#names.get(directory)?.has(name.toLowerCase()) === true,
    )
  }
}

function anyConsistentSubset(
  pending: readonly NameOp[],
  prng: Prng,
  keepChance: number,
): readonly NameOp[] {
  const lost = new Touched()
  return pending.filter((op) => {
    if (!lost.isBuiltOnBy(op) && prng.chance(keepChance)) return true
    lost.add(op)
    return false
  })
}

/** After a restart programs see what the device holds. */
function reveal(directory: DirectoryNode): void {
  directory.entries = new Map(directory.durableEntries)
  for (const node of directory.entries.values()) if (node.kind === 'directory') reveal(node)
}

/** All files and directories below `directory`. */
export function* walk(directory: DirectoryNode): Generator<Node> {
  for (const node of directory.entries.values()) {
    yield node
    if (node.kind === 'directory') yield* walk(node)
  }
}
