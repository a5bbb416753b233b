/** Serves our own APIs to Highwater 0.1, which sends them inside Kafka's: `protocol/own/older-forms.ts`. */
import { olderForms } from '../../protocol/own/index.ts'
import type { OlderForm } from '../../protocol/own/index.ts'
import type { Handled, Handler } from '../handler.ts'

/** Returns the same handlers. Those of carriers pass our own requests on to their handlers. */
export function withOlderForms(handlers: readonly Handler[]): Handler[] {
  return handlers.map((handler) => {
    const form = olderForms.find(({ carrier }) => carrier === handler.api)
    const own = handlers.find(({ api }) => api === form?.api)
    return form === undefined || own === undefined ? handler : carrying(handler, form, own)
  })
}

function carrying(carrier: Handler, form: OlderForm, own: Handler): Handler {
  return {
    ...carrier,
    handle(broker, carried, context) {
      const request =
        context.apiVersion < form.carrierSince
          ? null
          : form.unpackRequest(carried, context.clientId)
      if (request === null) return carrier.handle(broker, carried, context)
      return packed(own.handle(broker, request, { ...context, apiVersion: 0 }), form, carried)
    },
  }
}

function packed(handled: Handled<unknown>, form: OlderForm, carried: unknown): Handled<unknown> {
  if (handled instanceof Promise) return handled.then((late) => packed(late, form, carried))
  return form.packResponse(handled, carried)
}
