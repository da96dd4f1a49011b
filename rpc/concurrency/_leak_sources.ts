/** Wraps the built-ins that make something which a test can leave behind. */
import { createHook } from "node:async_hooks";
import { ChildProcess } from "node:child_process";
import dgram from "node:dgram";
import { EventEmitter } from "node:events";
import net from "node:net";
import { Worker } from "node:worker_threads";
import { CallSite } from "./_call_site.ts";
import { type AnyFunction, patch, type Undo } from "./_patch.ts";
import { currentActor } from "./_schedule.ts";
import { VirtualTimer } from "./_virtual_time.ts";

/** The kinds of things that {@linkcode leaks} finds. */
export type LeakKind = "task" | "timer" | "listener" | "socket" | "process" | "worker" | "watcher";

/** Notes something that was made at `site`, by default the caller's, and is a leak while it is open. */
export type Track = (
  kind: LeakKind,
  description: string,
  isOpen: (site: CallSite) => boolean,
  site?: CallSite,
) => void;

const deno = Reflect.get(globalThis, "Deno");

/** Calls `see` after each call of a method or a class, with its result. */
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
    construct(original, args, target) {
      const made = Reflect.construct(original, args, target);
      see(made, undefined, args);
      return made;
    },
  });
}

/** Returns a test of whether a thing is neither unreferenced nor ended by one of its methods or events. */
function holding(undo: Undo, thing: object, ends: readonly string[]): () => boolean {
  let hasRef = true;
  let hasEnded = false;
  for (const name of ["ref", "unref"]) spy(undo, thing, name, () => hasRef = name === "ref");
  for (const name of ends) spy(undo, thing, name, () => hasEnded = true);
  spy(undo, thing, "emit", (_, __, [type]) => hasEnded ||= ends.includes(type));
  return () => hasRef && !hasEnded;
}

function whilePending(promise: Promise<unknown>): () => boolean {
  let isPending = true;
  const end = () => isPending = false;
  promise.then(end, end);
  return () => isPending;
}

/** The timers of all modules are one class, which only an async hook sees being made. */
export function trackTimers(undo: Undo, track: Track): void {
  const add = (timer: VirtualTimer, repeats: unknown, delayMs: number) => {
    // A server that is older than the check starts timers for its connections.
    const isOpen = (site: CallSite) => !timer._destroyed && timer.hasRef() && !site.isInBackground;
    track("timer", `${repeats ? "interval" : "timeout"} of ${delayMs} ms`, isOpen);
  };
  for (const name of ["setTimeout", "setInterval"]) {
    spy(undo, globalThis, name, (timer) => {
      if (timer instanceof VirtualTimer) add(timer, timer.repeats, timer.delayMs);
    });
  }
  // Around the test that it runs, `explore()` has timers of its own.
  const isExplored = currentActor() !== undefined;
  const hook = createHook({
    init(_id, type, _trigger, timer: VirtualTimer & { _repeat: unknown; _idleTimeout: number }) {
      if (type !== "Timeout" || isExplored && currentActor() === undefined) return;
      add(timer, timer._repeat, timer._idleTimeout);
    },
  });
  hook.enable();
  undo.defer(() => hook.disable());
}

/** The kind and description of an emitter that keeps the process alive, and the words for its end. */
function handleOf(emitter: object): [LeakKind, string, ends: string[]] | undefined {
  if (emitter instanceof ChildProcess) return ["process", "child process", ["exit", "close"]];
  if (emitter instanceof Worker) return ["worker", "worker thread", ["exit", "terminate"]];
  const isWatcher = /^(?:FS|Stat)Watcher$/.test(emitter.constructor.name) && "unref" in emitter;
  return isWatcher ? ["watcher", "file watcher", ["close", "stop"]] : undefined;
}

/** Tracks processes, workers and watchers. A module's named exports cannot be wrapped, but their base class can. */
export function trackHandles(undo: Undo, track: Track): void {
  spy(undo, EventEmitter, "init", (_, emitter) => {
    const handle = handleOf(emitter);
    if (handle === undefined) return;
    const isHeld = holding(undo, emitter, handle[2]);
    // Only its handle shows that a watcher is not persistent.
    track(handle[0], handle[1], () => isHeld() && emitter._handle?.hasRef?.() !== false);
  });
  spy(undo, deno?.Command.prototype, "spawn", (child) => {
    const [isHeld, isRunning] = [holding(undo, child, []), whilePending(child.status)];
    track("process", "child process", (site) => isHeld() && isRunning() && !site.isInternal);
  });
  spy(undo, deno, "watchFs", (watcher) => {
    const isOpen = denoResource(watcher);
    track("watcher", "file watcher", (site) => isOpen() && !site.isInternal);
  });
  spy(
    undo,
    globalThis,
    "Worker",
    (made) => track("worker", "Worker", holding(undo, made, ["terminate"])),
  );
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
  const add = (target: object, type: string, isOpen: () => boolean, isNew = false) => {
    const owner = target === globalThis ? "globalThis" : target.constructor.name;
    // The listeners that a package puts on its own new objects are part of them.
    const isLeak = (site: CallSite) => isOpen() && !site.isInternal && !(isNew && site.isInLibrary);
    track("listener", `"${String(type)}" listener on ${owner}`, isLeak);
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
  const made = new WeakSet<object>();
  spy(undo, EventEmitter, "init", (_, emitter) => made.add(emitter));
  for (const name of ["on", "addListener", "prependListener"]) {
    spy(undo, EventEmitter.prototype, name, (_, emitter, [type, listener]) => {
      // The listeners of a socket go with it, and an open one is reported as a socket.
      if ([net.Server, net.Socket, dgram.Socket].some((kind) => emitter instanceof kind)) return;
      if (handleOf(emitter)) return;
      const isOpen = () => !emitter.destroyed && emitter.rawListeners(type).includes(listener);
      // An application of Express has only a copy of the methods.
      add(emitter, type, isOpen, made.has(emitter) || !(emitter instanceof EventEmitter));
    });
  }
}

function placeOf(address: Deno.Addr): string {
  const { path, hostname, port } = address as { path?: string; hostname?: string; port?: number };
  return path ?? `${hostname}:${port}`;
}

/** A connection or a watcher also closes with its streams, which only Deno's table of resources shows. */
function denoResource(thing: object): () => boolean {
  const { resources } = Reflect.get(deno, Reflect.get(deno, "internal")).core;
  const symbol = Object.getOwnPropertySymbols(thing).find(({ description }) =>
    /\brid$/.test(description!)
  );
  const id = symbol ? Reflect.get(thing, symbol) : Object.keys(resources()).at(-1);
  return () => id in resources();
}

function trackDenoSockets(undo: Undo, track: Track): void {
  const add = (socket: Deno.Listener | Deno.Conn, site: CallSite) => {
    const place = placeOf("addr" in socket ? socket.addr : socket.remoteAddr);
    const description = `${"addr" in socket ? "server on" : "connection to"} ${place}`;
    track("socket", description, denoResource(socket), site);
    if ("accept" in socket) patch(undo, socket, "accept", opening);
  };
  const opening: ProxyHandler<AnyFunction> = {
    apply(original, self, args) {
      const [site, result] = [new CallSite(), original.apply(self, args)];
      const see = (socket: Deno.Conn) => {
        if (!undo.disposed) add(socket, site);
        return socket;
      };
      return result instanceof Promise ? result.then(see) : see(result);
    },
  };
  const names = ["listen", "listenTls", "listenDatagram", "connect", "connectTls", "startTls"];
  for (const name of names) patch(undo, deno, name, opening);
  spy(undo, deno, "serve", (server) => {
    track("socket", `HTTP server on ${placeOf(server.addr)}`, whilePending(server.finished));
  });
}

export function trackSockets(undo: Undo, track: Track): void {
  trackDenoSockets(undo, track);
  spy(undo, net.Server.prototype, "listen", (_, server) => {
    track("socket", "node:net server", () => server.listening);
  });
  spy(undo, net.Socket.prototype, "connect", (_, socket) => {
    // An HTTP client's pool keeps idle connections, and lets the process exit in spite of them.
    const isHeld = holding(undo, socket, []);
    const isOpen = (site: CallSite) => isHeld() && !socket.destroyed && !site.isInBackground;
    track("socket", "node:net connection", isOpen);
  });
  spy(undo, dgram.Socket.prototype, "bind", (_, socket) => {
    track("socket", "node:dgram socket", holding(undo, socket, ["close"]));
  });
  spy(undo, globalThis, "BroadcastChannel", (channel) => {
    track("socket", "BroadcastChannel", holding(undo, channel, ["close"]));
  });
  spy(undo, globalThis, "WebSocket", (socket) => {
    const { host } = new URL(socket.url);
    track("socket", `WebSocket to ${host}`, () => socket.readyState <= socket.OPEN);
  });
}
