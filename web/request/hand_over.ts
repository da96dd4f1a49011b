/** Passing a request to other people's code, which needs one that the platform accepts. */
import { forOthers, isOwnHandler } from "../../_internal/net/request_stand_in.ts";
import type { ConnectionInfo, Handler } from "../handler.ts";
import { linkConnection } from "./request_link.ts";

/** Calls a handler. One that is not ours gets the platform's request, and the host's own arguments. */
export function callHandler(
  handler: Handler | { fetch: Handler },
  request: Request,
  info: ConnectionInfo,
): Response | Promise<Response> {
  const owner = typeof handler === "function" ? undefined : handler;
  const respond = typeof handler === "function" ? handler : handler.fetch;
  if (isOwnHandler(respond)) return respond(request, info);

  const given = linkConnection(forOthers(request), info);
  return info.env === undefined
    ? respond.call(owner, given, info)
    : Reflect.apply(respond, owner, [given, info.env, info.executionCtx]);
}
