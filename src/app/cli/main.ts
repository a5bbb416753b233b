/**
 * The executable of `highwater`: handles stray signals and a closed stdout, runs the command line
 * (`program.ts`), and sets the exit code.
 */
import { runProgram } from './program.ts'
import { endWithReader } from './stdout.ts'
import { ignoreStraySignals } from './stop-signal.ts'

ignoreStraySignals()
endWithReader()
process.exitCode = await runProgram(process.argv.slice(2))
