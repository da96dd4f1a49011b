import { ACCEPT, DESCEND, DROP, NOTE_ERROR } from "../request/request_link.ts";
import type { Context, Middleware, RouteHandler } from "../context.ts";

/** A whole chain, composed once: middleware around middleware around a handler. */
export type Chain = (context: Context) => Response | Promise<Response>;

/**
 * Composes a chain when its route is registered. A request then costs one closure a layer (the
 * `next` it gets), and a chain without middleware costs nothing over its handler.
 */
export function compose(middleware: readonly Middleware[], handler: RouteHandler): Chain {
  let chain: Chain = handler;
  for (let index = middleware.length - 1; index >= 0; index--) {
    chain = layer(middleware[index]!, chain);
  }
  return chain;
}

function layer(middleware: Middleware, inner: Chain): Chain {
  return (context) => {
    let below: Promise<Response> | undefined;
    const next = (): Promise<Response> => {
      if (below !== undefined) {
        return Promise.reject(new Error("Cannot call next() twice in one middleware"));
      }
      return below = runInner(context, inner);
    };
    context[DESCEND]();
    const result = middleware(context, next);
    // A layer that returns the result of next() costs no promise of its own.
    if (result === below && below !== undefined) return below;
    if (!(result instanceof Promise)) return settle(context, result);

    return result.then((response) => settle(context, response), (error) => {
      // Outer middleware must not read the status of a response that will not be sent.
      below?.then((response) => context[DROP](response), () => {});
      throw error;
    });
  };
}

/** The function is asynchronous so that what the chain throws becomes a rejection too. */
async function runInner(context: Context, inner: Chain): Promise<Response> {
  try {
    const result = inner(context);
    const response = result instanceof Promise ? await result : result;
    return context[ACCEPT](responseOf(context, response));
  } catch (error) {
    context[NOTE_ERROR](error);
    throw error;
  }
}

/** The result of a handler, which may have set `c.res` instead of returning it. */
export function responseOf(context: Context, result: Response): Response {
  return result === undefined && context.hasRes ? context.res : checkResponse(result);
}

/** The result of a layer: its own response, or the one below it. */
function settle(context: Context, response: Response | void): Response {
  if (response !== undefined) return checkResponse(response);
  if (context.hasRes) return context.res;
  throw new TypeError("A middleware returned nothing, and did not await next()");
}

/** JavaScript callers return what they like; name the mistake instead of failing far from it. */
export function checkResponse(response: Response): Response {
  if (response instanceof Response) return response;
  throw new TypeError(`A handler must return a Response, not ${describe(response)}`);
}

function describe(value: unknown): string {
  return value === null ? "null" : typeof value;
}
