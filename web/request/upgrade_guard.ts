/**
 * Keeps `Deno.serve` listening when a handler calls `Deno.upgradeWebSocket()` itself. After that
 * call Deno forgets the request, and closes the whole server unless the response has status 101.
 */
import { type Guarded, UPGRADE_GUARD } from "../../_internal/net/request_copies.ts";
import { FOR_OTHERS } from "../../_internal/net/request_stand_in.ts";
import { isDeno } from "../../_internal/runtime.ts";
import type { ConnectionInfo } from "../handler.ts";

const INTERNAL_ERROR = 1011;

/** Deno's own record of a request. Only that of a served one has these methods, not a copy's. */
interface DenoState {
  _wantsUpgrade?(kind: string): unknown;
  _throwIfUpgraded?(): void;
}

let stateKey: symbol | undefined;

function stateOf(request: Request): DenoState | undefined {
  stateKey ??= Object.getOwnPropertySymbols(request).find((key) => key.description === "request");
  return stateKey && Reflect.get(request, stateKey);
}

/** Deno says that the body is used once it has upgraded or answered a request, even for a `GET`. */
function isForgotten(request: Request): boolean {
  return Reflect.get(Request.prototype, "bodyUsed", request);
}

/** Whether `Deno.serve` may upgrade a request, and no application around this one guards it. */
export function needsUpgradeGuard(request: Guarded): boolean {
  // A stand-in would have to make the platform's request, and its original has the guard.
  return isDeno() && !request[UPGRADE_GUARD] && !(FOR_OTHERS in request) &&
    stateOf(request)?._wantsUpgrade !== undefined && !isForgotten(request) &&
    request.headers.has("upgrade");
}

/**
 * Answers a request that may get upgraded. If the application then refuses it, the client's
 * handshake fails, and the socket closes before its listeners hear of it.
 */
export function guardUpgrade(
  request: Guarded,
  info: ConnectionInfo,
  respond: () => Response | Promise<Response>,
): Response | Promise<Response> {
  const headers = new Headers(request.headers);
  const clone = () => new Request(request.url, { headers });
  fix(request, { headers, body: null, bodyUsed: false, clone });
  fix(info, { remoteAddr: info.remoteAddr });

  let socket: WebSocket | undefined;
  const state = stateOf(request)!;
  request[UPGRADE_GUARD] = {
    adopt(copy: Guarded) {
      copy[UPGRADE_GUARD] = this;
      const copied = stateOf(copy) ?? {};
      copied._wantsUpgrade ??= (kind) => state._wantsUpgrade!(kind);
      copied._throwIfUpgraded ??= () => state._throwIfUpgraded?.();
    },
    note(response) {
      socket ??= Object.getOwnPropertySymbols(response).map((key) => Reflect.get(response, key))
        .find((value) => value instanceof WebSocket);
    },
  };

  const finish = (response: Response): Response => {
    request[UPGRADE_GUARD] = undefined;
    if (response.status === 101 || !isForgotten(request)) return response;

    if (socket !== undefined) closeOnOpen(socket);
    return new Response(null, { status: 101 });
  };
  const result = respond();
  return result instanceof Promise ? result.then(finish) : finish(result);
}

/** Deno ignores a close before the socket is open, and the listeners of "open" would use it. */
function closeOnOpen(socket: WebSocket): void {
  const dispatch = socket.dispatchEvent.bind(socket);
  fix(socket, {
    dispatchEvent: (event: Event) =>
      event.type === "open" ? socket.close(INTERNAL_ERROR) : dispatch(event),
  });
}

function fix(owner: object, values: object): void {
  for (const [name, value] of Object.entries(values)) {
    Reflect.defineProperty(owner, name, { value, configurable: true, writable: true });
  }
}
