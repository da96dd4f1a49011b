/** Wraps the built-ins that make something which a test can leave behind. */
import dgram from "node:dgram";
import { EventEmitter } from "node:events";
import net from "node:net";
import { CallSite } from "./_call_site.ts";
import { type AnyFunction, patch, type Undo } from "./_patch.ts";

/** The kinds of things that {@linkcode leaks} finds. */
export type LeakKind = "task" | "timer" | "listener" | "socket";

export interface Tracked {
  readonly kind: LeakKind;
  readonly description: string;
  readonly site: CallSite;
  isOpen(): boolean;
}

type Track = (tracked: Tracked) => void;

/** Calls `see` after each call of a method, with its result. */
function spy(
  undo: Undo,
  owner: object | undefined,
  name: string,
  // deno-lint-ignore no-explicit-any -- the built-ins' own types differ between runtimes
  see: (result: any, self: any, args: any[]) => void,
): void {
  patch(undo, owner, name, {
    apply(original, self, args) {
      const result = original.apply(self, args);
      see(result, self, args);
      return result;
    },
  });
}

export function trackTimers(undo: Undo, track: Track): void {
  for (const kind of ["Timeout", "Interval"]) {
    spy(undo, globalThis, `set${kind}`, (timer, _, [, delayMs = 0]) => {
      const description = `${kind.toLowerCase()} of ${delayMs} ms`;
      // Fake timers have no such field, and nothing is left of them.
      const isOpen = () => timer._destroyed === false && timer.hasRef();
      track({ kind: "timer", description, site: new CallSite(), isOpen });
    });
  }
}

export function trackListeners(undo: Undo, track: Track): void {
  const keys = new WeakMap<object, WeakMap<object, Map<string, object>>>();
  const keysOf = (target: object, listener: object) => {
    if (!keys.has(target)) keys.set(target, new WeakMap());
    const listeners = keys.get(target)!;
    if (!listeners.has(listener)) listeners.set(listener, new Map());
    return listeners.get(listener)!;
  };
  const keyOf = (type: string, options?: boolean | EventListenerOptions) =>
    `${type} ${Boolean(typeof options === "object" ? options?.capture : options)}`;
  const add = (target: object, type: string, isOpen: () => boolean) => {
    const site = new CallSite();
    const owner = target === globalThis ? "globalThis" : target.constructor.name;
    const description = `"${String(type)}" listener on ${owner}`;
    track({ kind: "listener", description, site, isOpen: () => isOpen() && !site.isInternal });
  };
  const { addEventListener, removeEventListener } = EventTarget.prototype;
  spy(undo, EventTarget.prototype, "addEventListener", (_, self, [type, listener, options]) => {
    if (!listener) return;
    const target = self ?? globalThis;
    const [added, key, token] = [keysOf(target, listener), keyOf(type, options), {}];
    if (added.has(key)) return;
    added.set(key, token);
    if (options?.once) {
      const forget = () => added.get(key) === token && added.delete(key);
      addEventListener.call(target, type, forget, { once: true });
      undo.defer(() => removeEventListener.call(target, type, forget));
    }
    // An aborted signal and a closed WebSocket have no more events.
    const isSpent = () =>
      options?.signal?.aborted || target.aborted ||
      target.CLOSED && target.readyState === target.CLOSED;
    add(target, type, () => added.get(key) === token && !isSpent());
  });
  spy(undo, EventTarget.prototype, "removeEventListener", (_, self, [type, listener, options]) => {
    if (listener) keysOf(self ?? globalThis, listener).delete(keyOf(type, options));
  });
  for (const name of ["on", "addListener", "prependListener"]) {
    spy(undo, EventEmitter.prototype, name, (_, emitter, [type, listener]) => {
      // The listeners of a socket go with it, and an open one is reported as a socket.
      if ([net.Server, net.Socket, dgram.Socket].some((kind) => emitter instanceof kind)) return;
      add(emitter, type, () => !emitter.destroyed && emitter.rawListeners(type).includes(listener));
    });
  }
}

function placeOf(address: Deno.Addr): string {
  const { path, hostname, port } = address as { path?: string; hostname?: string; port?: number };
  return path ?? `${hostname}:${port}`;
}

function trackDenoSockets(undo: Undo, track: Track): void {
  const deno = Reflect.get(globalThis, "Deno");
  if (deno === undefined) return;
  // A connection also closes with its streams, which only the runtime's table of resources shows.
  const { resources } = Reflect.get(deno, Reflect.get(deno, "internal")).core;
  const add = (socket: Deno.Listener | Deno.Conn, site: CallSite) => {
    const symbol = Object.getOwnPropertySymbols(socket).find(({ description }) =>
      /\brid$/.test(description!)
    );
    const id = symbol && Reflect.get(socket, symbol);
    const place = placeOf("addr" in socket ? socket.addr : socket.remoteAddr);
    const description = `${"addr" in socket ? "server on" : "connection to"} ${place}`;
    track({ kind: "socket", description, site, isOpen: () => id in resources() });
    if ("accept" in socket) patch(undo, socket, "accept", opening);
  };
  const opening: ProxyHandler<AnyFunction> = {
    apply(original, self, args) {
      const [site, result] = [new CallSite(), original.apply(self, args)];
      const see = (socket: Deno.Conn) => (undo.disposed || add(socket, site), socket);
      return result instanceof Promise ? result.then(see) : see(result);
    },
  };
  for (
    const name of ["listen", "listenTls", "listenDatagram", "connect", "connectTls", "startTls"]
  ) {
    patch(undo, deno, name, opening);
  }
  spy(undo, deno, "serve", (server) => {
    let isOpen = true;
    const end = () => isOpen = false;
    server.finished.then(end, end);
    const description = `HTTP server on ${placeOf(server.addr)}`;
    track({ kind: "socket", description, site: new CallSite(), isOpen: () => isOpen });
  });
}

export function trackSockets(undo: Undo, track: Track): void {
  const add = (description: string, isOpen: () => boolean) =>
    track({ kind: "socket", description, site: new CallSite(), isOpen });
  trackDenoSockets(undo, track);
  spy(
    undo,
    net.Server.prototype,
    "listen",
    (_, server) => add("node:net server", () => server.listening),
  );
  spy(undo, net.Socket.prototype, "connect", (_, socket) => {
    const site = new CallSite();
    // An HTTP client's pool keeps idle connections, and lets the process exit in spite of them.
    let hasRef = true;
    for (const name of ["ref", "unref"]) spy(undo, socket, name, () => hasRef = name === "ref");
    track({
      kind: "socket",
      description: "node:net connection",
      site,
      isOpen: () => hasRef && !socket.destroyed,
    });
  });
  spy(undo, dgram.Socket.prototype, "bind", (_, socket) => {
    let isOpen = true;
    socket.once("close", () => isOpen = false);
    add("node:dgram socket", () => isOpen);
  });
  patch(undo, globalThis, "WebSocket", {
    construct(original, args, target) {
      const socket = Reflect.construct(original, args, target);
      add(`WebSocket to ${new URL(socket.url).host}`, () => socket.readyState <= socket.OPEN);
      return socket;
    },
  });
}
