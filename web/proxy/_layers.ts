/** The middleware around a route. It runs without an `App`, which would unpack requests and change paths. */
import {
  ACCEPT,
  compose,
  type ConnectionInfo,
  Context,
  type ContextHost,
  type Middleware,
} from "../internal.ts";
import { compress } from "../middleware/internal.ts";
import type { Call } from "./_call.ts";
import { limitOf, loginOf, type SharedGuards } from "./_guards.ts";
import type { RouteSettings } from "./_settings.ts";

/** Runs `serve` within the middleware. `refuse` makes the response for an error. */
export type Layers = (
  call: Call,
  serve: () => Promise<Response>,
  refuse: (error: unknown) => Response,
) => Promise<Response>;

/** The proxy turns errors into responses itself, and starts no stream through a context. */
const HOST: ContextHost = { errorResponse: (error) => Promise.reject(error), reportError() {} };

/** A context that has the routed path, and the client's address also behind a trusted proxy. */
export function contextOf({ request, address, path }: Call): Context {
  const info = { remoteAddr: { transport: "tcp", hostname: address, port: 0 } } as ConnectionInfo;
  return new Context(HOST, request, info, {}, undefined, path);
}

/** @throws {TypeError | RangeError} If the options of a layer are invalid. */
export function layersOf(settings: RouteSettings, guards: SharedGuards): Layers | undefined {
  const { name, rateLimit, basicAuth, compress: compression } = settings;
  const middleware: Middleware[] = [];
  if (rateLimit) middleware.push(guards.get(name, rateLimit, limitOf));
  if (basicAuth) middleware.push(guards.get(name, basicAuth, loginOf));
  if (compression) middleware.push(compress(compression === true ? {} : compression));
  if (middleware.length === 0) return undefined;
  const chain = compose(middleware, (c) => {
    (c.get("call") as Call).user = c.get("username");
    return c.get("serve")();
  });
  return async (call, serve, refuse) => {
    const context = contextOf(call);
    context.set("call", call);
    context.set("serve", serve);
    try {
      return await chain(context);
    } catch (error) {
      // The context adds the fields that a layer has set, such as `RateLimit`.
      return context[ACCEPT](refuse(error));
    }
  };
}
