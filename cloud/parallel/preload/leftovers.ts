/** The timers and handles that a test file leaves behind. The end of its process would end them too. */
import { createHook, type HookCallbacks } from "node:async_hooks";
import { subscribe } from "node:diagnostics_channel";
import { readdirSync, readlinkSync } from "node:fs";
import { Server, Socket } from "node:net";
import type { Worker } from "node:worker_threads";
import { type Caller, callingFiles, findCaller, isProjectFile } from "./calling_files.ts";
import { readFileSync } from "./real_files.ts";

const { clearTimeout, process, setTimeout } = globalThis;
const { getActiveResourcesInfo, nextTick, platform } = process;

/** The handles that we close, by their types in `node:async_hooks`. */
const CLOSED_TYPES = new Set(["TCPWRAP", "PIPEWRAP", "TCPSERVERWRAP", "PIPESERVERWRAP"]);
/** The handles that a package may share among files, so that it would break if we closed them. */
const OTHER_TYPES: Readonly<Record<string, string>> = {
  PROCESSWRAP: "a child process",
  UDPWRAP: "a UDP socket",
  FSEVENTWRAP: "a file watcher",
  STATWATCHER: "a file watcher",
};
const LAST_STANDARD_STREAM = 2;
/** The names of the resources that end by themselves, and may then start more work. */
const PASSING_WORK = /Req|Immediate/;
const MAX_PAUSES = 50;
const PAUSE_MS = 1;
/** The members of a socket that a client reads before it waits for a reply, or for the end. */
const USES = ["writable", "write", "end", "destroy"];

interface Handle {
  readonly fd?: number;
  ref(): void;
  hasRef(): boolean | undefined;
}

type Timer = NodeJS.Timeout & { readonly _repeat: number | null };

function ownerOf(handle: object): unknown {
  const key = Object.getOwnPropertySymbols(handle).find((key) =>
    key.description === "owner_symbol"
  );
  return key && Reflect.get(handle, key);
}

/** A closed handle cannot be referenced. */
function isOpen(handle: Handle): boolean {
  handle.ref();
  return handle.hasRef() === true;
}

/** A package's timer that fires once, and lets the process exit, is how it looks after its own state. */
function belongsToFile(timer: Timer, caller: Caller): boolean {
  return caller === "project" || timer.hasRef() || timer._repeat !== null;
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

export class Leftovers {
  readonly #timers = new Map<Timer, Caller>();
  readonly #closed = new Set<Handle>();
  readonly #others = new Map<Handle, string>();
  readonly #threads = new Set<Worker>();
  readonly #socketsOfFetch = new WeakSet<Socket>();
  /** The sockets that were closed without a word to their clients, with the listeners for that. */
  readonly #silenced = new Map<Socket, CallableFunction[]>();
  #knownSockets = listSockets();

  /** Begins to follow what the process opens. */
  constructor() {
    const callbacks = {
      init: (_id: number, type: string, _trigger: number, resource: object) => {
        if (type !== "PROMISE") this.#note(type, resource);
      },
      // Newer versions of Node.js then leave promises alone.
      trackPromises: false,
    };
    createHook(callbacks as HookCallbacks).enable();

    subscribe("worker_threads", (message) => {
      this.#threads.add((message as { worker: Worker }).worker);
    });
    subscribe("undici:client:connected", (message) => {
      this.#socketsOfFetch.add((message as { socket: Socket }).socket);
    });
  }

  /** Stops the timers, and closes the connections and the listeners. Returns a reason if anything is left. */
  async end(): Promise<string | undefined> {
    let doubt: string | undefined;
    for (let pauses = 0; pauses < MAX_PAUSES; pauses++) {
      // A child may end once its pipes are closed, while a package still counts on it.
      doubt ??= this.#findOthers();
      this.#sweep();
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));

      const isWorking = getActiveResourcesInfo().some((name) => PASSING_WORK.test(name));
      if (isWorking || this.#timers.size + this.#closed.size > 0) continue;

      for (const [socket, listeners] of this.#silenced) reportCloseOnUse(socket, listeners);
      this.#silenced.clear();
      return doubt ?? this.#findOthers() ?? this.#findNativeClient();
    }
    return doubt ?? "a file's work went on after its end";
  }

  #note(type: string, resource: object): void {
    if (type === "Timeout") {
      const caller = findCaller();
      if (caller === "project" || caller === "package") this.#timers.set(resource as Timer, caller);
    } else if (CLOSED_TYPES.has(type)) this.#closed.add(resource as Handle);
    else if (type in OTHER_TYPES) this.#others.set(resource as Handle, OTHER_TYPES[type]!);
  }

  #sweep(): void {
    for (const [timer, caller] of this.#timers) {
      if (belongsToFile(timer, caller)) clearTimeout(timer);
    }
    this.#timers.clear();

    for (const handle of this.#closed) {
      const { fd = -1 } = handle;
      if (fd < 0 || fd > LAST_STANDARD_STREAM) this.#close(ownerOf(handle));
    }
    this.#closed.clear();
  }

  /**
   * A client that heard of the end would connect again, or fail. Only the HTTP clients must hear of it,
   * since they outlive the file, and would use an idle connection again.
   */
  #close(owner: unknown): void {
    if (owner instanceof Server && owner.listening) owner.removeAllListeners().close();
    if (!(owner instanceof Socket) || owner.destroyed) return;

    const isShared = this.#socketsOfFetch.has(owner) || owner.listenerCount("agentRemove") > 0;
    if (!isShared) {
      this.#silenced.set(owner, owner.listeners("close"));
      owner.removeAllListeners();
    }
    owner.on("error", () => {}).destroy();
  }

  #findOthers(): string | undefined {
    const [, open] = [...this.#others].find(([handle]) => isOpen(handle)) ?? [];
    const hasThread = [...this.#threads].some(({ threadId }) => threadId >= 0);
    this.#others.clear();
    this.#threads.clear();
    const other = open ?? (hasThread ? "a thread" : undefined);
    return other && `a file left ${other} running`;
  }

  #findNativeClient(): string | undefined {
    const [known, sockets] = [this.#knownSockets, listSockets()];
    this.#knownSockets = sockets;
    const hasNativeClient = isAnyConnection(sockets.filter((inode) => !known.includes(inode)));
    return hasNativeClient ? "a file left a native client connected" : undefined;
  }
}
