/** The server's half of the opening handshake: RFC 6455, section 4.2. */
import { bindContext } from "../../_internal/async_context.ts";
import { unawaited } from "../failures/callbacks.ts";
import type { ConnectionInfo, UpgradedConnection } from "../handler.ts";
import { HttpError } from "../http_error.ts";
import type { WebSocketConnection } from "./websocket_connection.ts";
import { listOf, trimBlanks } from "../request/headers.ts";
import { RunningHandlers } from "../request/running_handlers.ts";
import { acceptInDeno, canUpgradeInDeno } from "./deno_upgrade.ts";
import { Endpoint, type Terms } from "./_endpoint.ts";
import { acceptOffer, formatExtension } from "./_extension.ts";
import type { WebSocketCompression, WebSocketLimits, WebSocketServerOptions } from "./types.ts";
import type { ServerSettings } from "./_server_settings.ts";
import { acceptValue } from "./protocol.ts";

const KEY = /^[A-Za-z0-9+/]{22}==$/;

type OnOpen = (socket: WebSocketConnection) => unknown;

/** Checked options, and the handshakes that follow them. */
export class WebSocketAcceptor {
  readonly #options: WebSocketServerOptions;
  readonly #limits: WebSocketLimits;
  readonly #compression: WebSocketCompression | undefined;

  constructor({ options, limits, compression }: ServerSettings) {
    this.#options = options;
    this.#limits = limits;
    this.#compression = compression;
  }

  accept(
    request: Request,
    info: ConnectionInfo,
    onOpen: OnOpen,
    onError?: Terms["onError"],
  ): Response {
    const field = (name: string) => request.headers.get(name) ?? "";
    const refusal = this.#refusalOf(request, field);
    if (refusal !== undefined) return refusal.toResponse();
    const offered = field("sec-websocket-protocol").split(",").map(trimBlanks);
    const report = this.#options.onError ?? onError;
    const terms: Terms = {
      isServer: true,
      protocol: this.#options.protocols?.find((name) => offered.includes(name)) ?? "",
      compression: this.#compression &&
        acceptOffer(this.#compression, field("sec-websocket-extensions")),
      limits: this.#limits,
      onError: report && bindContext(report),
    };
    if (info.upgrade === undefined) {
      this.#checkForDeno();
      return acceptInDeno(request, info, terms, bindContext(onOpen));
    }

    const headers = new Headers({ upgrade: "websocket" });
    headers.set("sec-websocket-accept", acceptValue(field("sec-websocket-key")));
    if (terms.protocol !== "") headers.set("sec-websocket-protocol", terms.protocol);
    if (terms.compression) {
      headers.set("sec-websocket-extensions", formatExtension(terms.compression));
    }
    return info.upgrade(headers, (connection) => run(connection, terms, onOpen, info.closing));
  }

  /** Throws unless the WebSockets of `Deno.serve` can keep to the options. */
  #checkForDeno(): void {
    if (!canUpgradeInDeno()) {
      throw new TypeError("Cannot accept a WebSocket: this server has no upgrade(), use serve()");
    }
    if ((this.#options.limits?.maxFragments ?? Infinity) !== Infinity) {
      throw new TypeError(
        "Cannot limit a WebSocket's fragments under Deno.serve: leave out maxFragments, or use serve()",
      );
    }
  }

  #refusalOf(request: Request, field: (name: string) => string): HttpError | undefined {
    const isAsked = request.method === "GET" && listOf(field("upgrade")).includes("websocket") &&
      listOf(field("connection")).includes("upgrade");
    if (!isAsked || field("sec-websocket-version") !== "13") {
      const headers = { upgrade: "websocket", "sec-websocket-version": "13" };
      return new HttpError(426, "This is a WebSocket endpoint, version 13", { headers });
    }
    if (!KEY.test(field("sec-websocket-key"))) {
      return new HttpError(400, "Invalid Sec-WebSocket-Key");
    }
    return this.#allows(field("origin"), request.url)
      ? undefined
      : new HttpError(403, "Origin not allowed");
  }

  #allows(origin: string, url: string): boolean {
    const { origins = [] } = this.#options;
    if (origin === "" || origins === "*") return true;
    const own = new URL(url);
    // A proxy in front may have ended TLS.
    if (origin === own.origin || origin === `https://${own.host}`) return true;
    return typeof origins === "function"
      ? unawaited(origins(origin)) === true
      : origins.includes(origin);
  }
}

async function run(
  connection: UpgradedConnection,
  terms: Terms,
  onOpen: OnOpen,
  closing: AbortSignal | undefined,
): Promise<void> {
  const handlers = RunningHandlers.of(closing);
  const socket = new Endpoint(connection, terms, handlers);
  const handled = Promise.resolve(socket).then(onOpen).catch((error) => socket.fail(error));
  handlers?.add(handled);

  const open = closing && socketsOf(closing).add(socket);
  if (closing?.aborted) socket.goAway();
  await socket.closed;
  open?.delete(socket);
}

/** One listener for all sockets of a server: each further one on a signal costs O(listeners). */
const socketsBySignal = new WeakMap<AbortSignal, Set<Endpoint>>();

function socketsOf(closing: AbortSignal): Set<Endpoint> {
  if (!socketsBySignal.has(closing)) {
    socketsBySignal.set(closing, new Set());
    closing.addEventListener(
      "abort",
      () => socketsOf(closing).forEach((socket) => socket.goAway()),
    );
  }
  return socketsBySignal.get(closing)!;
}
