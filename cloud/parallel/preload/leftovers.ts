/** The timers and handles that a test file leaves behind. The end of its process would end them too. */
import { ChildProcess } from "node:child_process";
import crypto from "node:crypto";
import { Socket as UdpSocket } from "node:dgram";
import { subscribe } from "node:diagnostics_channel";
import fs, { readdirSync, readlinkSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { Server, Socket } from "node:net";
import timerPromises from "node:timers/promises";
import type { Worker } from "node:worker_threads";
import zlib from "node:zlib";
import { callingFiles, findCallingFile, isProjectFile } from "./calling_files.ts";
import type { ProjectCode } from "./project_code.ts";
import { readFileSync } from "./real_files.ts";
import type { Timers } from "./timers.ts";
import { beforeCall, wrapMethod } from "./wrappers.ts";

const { AbortController, process, setTimeout } = globalThis;
const { getActiveResourcesInfo, nextTick, platform } = process;

const LAST_STANDARD_STREAM = 2;
/** The names of the resources that end by themselves, and may then start more work. */
const PASSING_WORK = /Req|Immediate/;
const MAX_PAUSES = 50;
const PAUSE_MS = 1;
/** The members of a socket that a client reads before it waits for a reply, or for the end. */
const USES = ["writable", "write", "end", "destroy"];
/** With a callback, these functions run in the thread pool. */
const CRYPTO_JOBS = [
  ...["argon2", "hkdf", "pbkdf2", "scrypt", "sign", "verify"],
  ...["checkPrime", "generateKey", "generateKeyPair", "generatePrime", "randomBytes", "randomFill"],
];

interface Handle {
  readonly fd?: number;
  ref?(): void;
  hasRef?(): boolean | undefined;
}

/** Returns the sockets, servers, children and watchers that keep the process alive. */
function listReferenced(): object[] {
  return (process as unknown as { _getActiveHandles(): object[] })._getActiveHandles();
}

function handleOf(owner: object): Handle | null {
  return "_handle" in owner ? owner._handle as Handle | null : owner;
}

/** Tells whether something is a standard stream, or the channel to Vitest. */
function belongsToProcess(owner: object): boolean {
  const { fd = -1 } = handleOf(owner) ?? {};
  const { fd: channelFd } = process.channel as Handle | undefined ?? {};
  return fd >= 0 && (fd <= LAST_STANDARD_STREAM || fd === channelFd);
}

function isUdpOpen(socket: UdpSocket): boolean {
  try {
    return Boolean(socket.address());
  } catch {
    // It is closed, or was never bound.
    return false;
  }
}

/** Names what is open and may be shared among files by a package, which would break if we closed it. */
function describeOpen(owner: object): string | undefined {
  if (owner instanceof Socket || owner instanceof Server) return undefined;
  if (owner instanceof UdpSocket) return isUdpOpen(owner) ? "a UDP socket" : undefined;

  // A closed handle cannot be referenced.
  const handle = handleOf(owner);
  handle?.ref?.();
  if (handle?.hasRef?.() !== true) return undefined;
  if (owner instanceof ChildProcess) return "a child process";
  return /Watcher$/.test(owner.constructor.name) ? "a file watcher" : `a ${owner.constructor.name}`;
}

/**
 * Tells a client that its socket is closed, once a later file uses the client. Only one that a package keeps for
 * itself can be reached from there, and it would otherwise wait for ever.
 */
function reportCloseOnUse(socket: Socket, listeners: readonly CallableFunction[]): void {
  function report(): void {
    for (const name of USES) Reflect.deleteProperty(socket, name);
    for (const listener of listeners) socket.on("close", listener as () => void);
    nextTick(() => socket.emit("close", false));
  }

  for (const name of USES) {
    const value: unknown = Reflect.get(socket, name);
    const get = (): unknown => {
      if (callingFiles().some(isProjectFile)) report();
      return value;
    };
    Object.defineProperty(socket, name, { configurable: true, get, set() {} });
  }
}

/** Returns the inodes of this process's sockets. Only Linux tells, and only there do native clients get forks. */
function listSockets(): string[] {
  if (platform !== "linux") return [];
  return readdirSync("/proc/self/fd").flatMap((fd) => {
    try {
      return /^socket:\[(\d+)\]$/.exec(readlinkSync(`/proc/self/fd/${fd}`))?.[1] ?? [];
    } catch {
      // This was the descriptor of the listing.
      return [];
    }
  });
}

function isAnyConnection(inodes: readonly string[]): boolean {
  return inodes.length > 0 && ["tcp", "tcp6"].some((protocol) => {
    try {
      const table = readFileSync(`/proc/self/net/${protocol}`, "utf8");
      return inodes.some((inode) => table.includes(` ${inode} `));
    } catch {
      // The kernel lacks this protocol.
      return false;
    }
  });
}

/** The work that can call a file's code later, although Node.js does not list it among its active resources. */
class UnlistedWork {
  #pendingCount = 0;
  /** For each timeout signal of the project that has yet to fire, the signal of Node.js behind it. */
  readonly #timeouts = new Set<AbortSignal>();

  /** Begins to follow the work. */
  constructor() {
    for (const name of CRYPTO_JOBS) this.#followCallbacks(crypto, name);
    for (const name of Object.keys(zlib)) {
      if (`${name}Sync` in zlib) this.#followCallbacks(zlib, name);
    }

    const subtle = Object.getPrototypeOf(crypto.subtle);
    for (const name of Object.keys(subtle)) this.#followPromises(subtle, name, () => true);
    this.#followPromises(
      timerPromises,
      "setTimeout",
      ([, , options]) => Object(options).ref === false && isProjectFile(findCallingFile()),
    );

    wrapMethod(AbortSignal, "timeout", (start) => (delayMs) => {
      const signal = start.call(AbortSignal, delayMs) as AbortSignal;
      return isProjectFile(findCallingFile()) ? this.#relay(signal) : signal;
    });
  }

  get isPending(): boolean {
    return this.#pendingCount > 0;
  }

  /** Keeps the project's timeout signals from firing. */
  stopTimeouts(): void {
    for (const signal of this.#timeouts) signal.onabort = null;
    this.#timeouts.clear();
  }

  /** A signal's timer is out of reach, so the project gets a second signal, which can be cut off. */
  #relay(signal: AbortSignal): AbortSignal {
    const controller = new AbortController();
    this.#timeouts.add(signal);
    signal.onabort = () => {
      this.#timeouts.delete(signal);
      signal.onabort = null;
      controller.abort(signal.reason);
    };
    return controller.signal;
  }

  readonly #count = (change: number): void => {
    this.#pendingCount += change;
  };

  #followCallbacks(holder: object, name: string): void {
    const count = this.#count;
    wrapMethod(holder, name, (start) => (...args) => {
      const callback = args.at(-1);
      if (typeof callback !== "function") return start(...args);

      const result = start(...args.slice(0, -1), (...results: unknown[]) => {
        count(-1);
        callback(...results);
      });
      // A call that throws has started nothing.
      count(1);
      return result;
    });
  }

  #followPromises(holder: object, name: string, isFollowed: (args: unknown[]) => boolean): void {
    const count = this.#count;
    wrapMethod(holder, name, (start) =>
      function (...args) {
        const promise = start.apply(this, args) as Promise<unknown>;
        if (!isFollowed(args)) return promise;

        count(1);
        return promise.finally(() => count(-1));
      });
  }
}

export class Leftovers {
  readonly #timers: Timers;
  readonly #unlisted = new UnlistedWork();
  /** What may be open without keeping the process alive. Node.js lists the rest. */
  readonly #unreferenced = new Set<object>();
  readonly #firstOwners = new WeakSet(listReferenced());
  readonly #threads = new Set<Worker>();
  readonly #socketsOfFetch = new WeakSet<Socket>();
  /** The sockets that were closed without a word to their clients, with the listeners for that. */
  readonly #silenced = new Map<Socket, CallableFunction[]>();
  #knownSockets = listSockets();

  /** Begins to follow what the process opens. */
  constructor(timers: Timers) {
    this.#timers = timers;

    const note = (owner: unknown): void => void this.#unreferenced.add(owner as object);
    for (const { prototype } of [Socket, Server, ChildProcess, UdpSocket]) {
      beforeCall(prototype, "unref", note);
    }
    for (const name of ["watch", "watchFile"]) {
      wrapMethod(fs, name, (watch) => (...args) => {
        const watcher = watch(...args);
        note(watcher);
        return watcher;
      });
    }
    syncBuiltinESMExports();

    subscribe("worker_threads", (message) => {
      this.#threads.add((message as { worker: Worker }).worker);
    });
    subscribe("undici:client:connected", (message) => {
      this.#socketsOfFetch.add((message as { socket: Socket }).socket);
    });
  }

  begin(): void {
    this.#timers.begin();
  }

  /** Stops the timers, and closes the connections and the listeners. Returns a reason if anything is left. */
  async end(code: ProjectCode): Promise<string | undefined> {
    let doubt: string | undefined;
    for (let pauses = 0; pauses < MAX_PAUSES; pauses++) {
      // A child may end once its pipes are closed, while a package still counts on it.
      const owners = this.#takeOwners();
      const reasons = [this.#findOthers(owners), this.#timers.sweep(code)];
      doubt ??= reasons.find(Boolean);
      const closedCount = owners.filter((owner) => this.#close(owner)).length;
      this.#unlisted.stopTimeouts();

      const isWorking = this.#unlisted.isPending ||
        getActiveResourcesInfo().some((name) => PASSING_WORK.test(name));
      if (pauses === 0 || isWorking || closedCount > 0) {
        await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
        continue;
      }

      for (const [socket, listeners] of this.#silenced) reportCloseOnUse(socket, listeners);
      this.#silenced.clear();
      if (this.#timers.hasUnseen()) doubt ??= "a file left a timer that cannot be stopped";
      return doubt ?? this.#findNativeClient();
    }
    return doubt ?? "a file's work went on after its end";
  }

  #takeOwners(): object[] {
    const owners = new Set([...listReferenced(), ...this.#unreferenced]);
    this.#unreferenced.clear();
    return [...owners].filter((owner) => !this.#firstOwners.has(owner) && !belongsToProcess(owner));
  }

  /**
   * A client that heard of the end would connect again, or fail. Only the HTTP clients must hear of it,
   * since they outlive the file, and would use an idle connection again.
   * Tells whether there was something to close.
   */
  #close(owner: object): boolean {
    if (owner instanceof Server && owner.listening) {
      owner.removeAllListeners().close();
      return true;
    }
    if (!(owner instanceof Socket) || owner.destroyed) return false;

    const isShared = this.#socketsOfFetch.has(owner) || owner.listenerCount("agentRemove") > 0;
    if (!isShared) {
      this.#silenced.set(owner, owner.listeners("close"));
      owner.removeAllListeners();
    }
    owner.on("error", () => {}).destroy();
    return true;
  }

  #findOthers(owners: readonly object[]): string | undefined {
    const open = owners.map(describeOpen).find(Boolean);
    const hasThread = [...this.#threads].some(({ threadId }) => threadId >= 0);
    this.#threads.clear();
    const other = hasThread ? "a thread" : open;
    return other && `a file left ${other} running`;
  }

  #findNativeClient(): string | undefined {
    const [known, sockets] = [this.#knownSockets, listSockets()];
    this.#knownSockets = sockets;
    const hasNativeClient = isAnyConnection(sockets.filter((inode) => !known.includes(inode)));
    return hasNativeClient ? "a file left a native client connected" : undefined;
  }
}
