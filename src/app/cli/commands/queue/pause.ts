import type { Command } from 'commander'
import type { QueueLayout } from '#libraries/queue'
import { examples, printJson, printText, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { runOnQueue, withQueue } from './arguments.ts'

const DESCRIPTIONS = {
  pause: 'Stop all workers of a queue from taking jobs; running ones go on',
  resume: 'Let the workers of a paused queue take jobs again',
}

export function register(queue: Command): void {
  for (const verb of ['pause', 'resume'] as const) {
    withCommon(withQueue(queue.command(verb).description(DESCRIPTIONS[verb])))
      .addHelpText('after', examples(`highwater queue ${verb} mails`))
      .action((layout: QueueLayout, options: CommonOptions) =>
        runOnQueue(options, layout, async (admin) => {
          await admin[verb]()
          const isPaused = verb === 'pause'
          if (options.format === 'json') printJson({ queue: layout.name, isPaused })
          else printText(`Queue '${layout.name}' is ${isPaused ? 'paused' : 'no longer paused'}`)
        }),
      )
  }
}
