/** Gives each test file free ports in place of the fixed ones that it listens on. */
import { type AddressInfo, Server } from "node:net";
import { isPermitted, netPermission } from "../permissions.ts";
import type { Route } from "../run_folder.ts";
import { wrapMethod } from "../wrappers.ts";
import type { Line } from "./line.ts";

const ANY_HOST = "0.0.0.0";
const DEFAULT_SERVE_PORT = 8000;

interface Options {
  readonly hostname?: string;
  readonly port?: number;
  readonly transport?: string;
  readonly onListen?: (address: object) => void;
}

/** The listeners of this isolate. */
export class Listeners {
  readonly #line: Line;
  readonly #isParallel: boolean;
  /** The port that each one has, by the port that it has asked for. */
  readonly #bound = new Map<number, number>();
  /** A test may find a free port first, and then hand it to a program that we cannot redirect. */
  readonly #freePorts = new Set<number>();

  constructor(line: Line, isParallel: boolean) {
    this.#line = line;
    this.#isParallel = isParallel;
  }

  routeTo(asked: number): Route | undefined {
    const port = this.#bound.get(asked);
    return port === undefined ? undefined : { port, isListener: true };
  }

  /** Returns the port to bind in place of one. */
  choose(host: string, asked: number): number {
    if (!this.#isParallel) return asked;

    const isFixed = asked > 0 && !this.#freePorts.has(asked);
    if (!isFixed || ![asked, 0].every((port) => isPermitted(netPermission(host, port)))) {
      return asked;
    }
    return this.#line.ask({ type: "listen", port: asked }).port ?? asked;
  }

  /** Notes a listener, and returns the function to call when it closes. */
  add(asked: number, bound: number): () => void {
    if (asked === 0) this.#freePorts.add(bound);
    const port = asked || bound;
    this.#bound.set(port, bound);
    if (port !== bound) this.#line.ask({ type: "bind", port, bound });

    return () => {
      if (this.#bound.get(port) !== bound) return;
      this.#bound.delete(port);
      if (port !== bound) this.#line.ask({ type: "bind", port });
    };
  }
}

function isTcp(options: Options | undefined): options is Options {
  return typeof options === "object" && options !== null && !("path" in options) &&
    (options.transport ?? "tcp") === "tcp";
}

function showPort(holder: { readonly addr: object }, port: number): void {
  const value = { ...holder.addr, port };
  Object.defineProperty(holder, "addr", { value, configurable: true, enumerable: true });
}

function separateDenoListeners(name: "listen" | "listenTls", listeners: Listeners): void {
  wrapMethod(Deno, name, (listen) => (given, ...rest) => {
    const options = given as Options | undefined;
    if (!isTcp(options)) return listen(given, ...rest);

    const asked = Number(options.port ?? 0);
    const port = listeners.choose(options.hostname ?? ANY_HOST, asked);
    const listener = listen(
      port === asked ? given : { ...options, port },
      ...rest,
    ) as Deno.TcpListener;
    const remove = listeners.add(asked, listener.addr.port);
    if (port !== asked) showPort(listener, asked);

    for (const key of ["close", Symbol.dispose] as const) {
      const close = listener[key];
      const value = (): void => {
        remove();
        close.call(listener);
      };
      Object.defineProperty(listener, key, { value, configurable: true, writable: true });
    }
    return listener;
  });
}

function separateServers(listeners: Listeners): void {
  wrapMethod(Deno, "serve", (serve) => (...args) => {
    const handler = args.find((arg) => typeof arg === "function");
    const options = args.find((arg) => typeof arg === "object") as Options | undefined ?? {};
    if (!isTcp(options)) return serve(...args);

    const asked = Number(options.port ?? DEFAULT_SERVE_PORT);
    const port = listeners.choose(options.hostname ?? ANY_HOST, asked);
    let remove = (): void => {};
    // The callback may connect at once.
    const onListen = options.onListen && ((address: Deno.NetAddr): void => {
      remove = listeners.add(asked, address.port);
      options.onListen!({ ...address, port: asked });
    });
    const changed = port === asked ? args : [{ ...options, port, onListen }, handler];

    const server = serve(...changed) as Deno.HttpServer<Deno.NetAddr>;
    if (port === asked || !onListen) remove = listeners.add(asked, server.addr.port);
    if (port !== asked) showPort(server, asked);
    server.finished.then(remove, remove);
    return server;
  });
}

function separateNodeServers(listeners: Listeners): void {
  const known = new WeakMap<object, { asked: number; remove(): void }>();
  const { address: boundAddressOf } = Server.prototype;

  wrapMethod(Server.prototype, "_listen2", (bind) =>
    function (host, given, ...rest) {
      const asked = Number(given);
      const port = asked > 0 ? listeners.choose(host as string | null ?? ANY_HOST, asked) : given;
      bind.call(this, host, port, ...rest);

      const bound = (boundAddressOf.call(this) as AddressInfo | null)?.port;
      if (bound === undefined || !(asked >= 0)) return;
      known.set(this as Server, { asked: asked || bound, remove: listeners.add(asked, bound) });
    });

  wrapMethod(Server.prototype, "address", (addressOf) =>
    function () {
      const address = addressOf.call(this) as AddressInfo | null;
      const port = known.get(this as Server)?.asked;
      return port === undefined || address === null ? address : { ...address, port };
    });

  wrapMethod(Server.prototype, "close", (close) =>
    function (...args) {
      known.get(this as Server)?.remove();
      known.delete(this as Server);
      return close.apply(this, args);
    });
}

/** Makes the listeners of a test file its own. Each still shows the port that was asked for. */
export function separateListeners(line: Line, isParallel: boolean): Listeners {
  const listeners = new Listeners(line, isParallel);
  separateDenoListeners("listen", listeners);
  separateDenoListeners("listenTls", listeners);
  separateServers(listeners);
  separateNodeServers(listeners);
  return listeners;
}
