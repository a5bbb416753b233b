import { Child } from '../../test/harness/processes.ts'

/** Does the work while `count` processes spin. They also end by themselves if this process is killed. */
export async function besideBusyLoops<T>(count: number, work: () => Promise<T>): Promise<T> {
  const script = `while kill -0 ${process.pid}; do :; done`
  const loops = Array.from({ length: count }, () => new Child('sh', ['-c', script]))
  try {
    return await work()
  } finally {
    await Promise.all(loops.map((loop) => loop.stop()))
  }
}
