/** Leads connections from a port that a service has not got to the port that it has. */
import dns from "node:dns";
import { isIP, Socket } from "node:net";
import { resolve as resolvePath } from "node:path";
import { refuseConnection, type Target, targetOf, withTarget } from "./connect_arguments.ts";
import {
  announceDetours,
  type Child,
  type CurrentDetours,
  currentDetours,
  type PortsByKey,
} from "./current_detours.ts";
import { currentRun } from "./current_run.ts";
import { hasListener, isOwnAddress, watchListeners } from "./own_addresses.ts";
import { isPermitted, readVariable } from "./permissions.ts";
import { readFileSync, statSync, writeFileSync } from "./real_files.ts";
import type { Detour } from "./detour.ts";
import { findUnledProgram } from "./unled_programs.ts";
import { markOf, programMarkOf, PROJECT_VARIABLE, SERVICES_VARIABLE } from "./variables.ts";

const { lookup } = dns;

const LOOPBACK = "127.0.0.1";
/** PostgreSQL's socket is named after its port. */
const POSTGRES_SOCKET = /\.s\.PGSQL\.(?<port>\d+)$/;
/** The sockets of Redis' packages, such as `/run/redis/redis-server.sock`. */
const REDIS_SOCKET = /(?:^|\/)(?:redis|valkey|keydb)(?:\/[^/]*|[^/]*)\.sock(?:et)?$/;
const POSTGRES_PORT = 5_432;
const REDIS_PORT = 6_379;

/** Returns when a Unix socket was made, or `undefined` if there is none that this process may use. */
function createdMsOf(path: string): number | undefined {
  try {
    return isPermitted({ name: "read", path }) ? statSync(path).mtimeMs : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the servers that this process's variables lead to, which may be a project's or a worker's own. */
function readServers(): PortsByKey {
  const read = (name: string): PortsByKey => JSON.parse(readVariable(name) || "{}");
  return { ...read(SERVICES_VARIABLE), ...read(PROJECT_VARIABLE) };
}

/** Decides where the connections of `node:net` go. */
export type Redirection = Pick<Detours, "follow" | "needsLookup">;

export class Detours implements CurrentDetours {
  /** The latest contents of each file. A process may outlive its run, and must still avoid the other server. */
  readonly #files = new Map<string, readonly Detour[]>();
  /** A test may have a server at the same port of another address, such as 127.0.0.2. */
  readonly #isOwnServer = watchListeners();
  readonly #noted = new Set<number>();
  #forks: PortsByKey = {};

  add(path: string, copy: readonly Detour[] = []): void {
    this.#files.set(path, copy);
    this.#list();
  }

  leadTo(forks: PortsByKey): void {
    this.#forks = forks;
  }

  follow(target: Target): Target | Error | undefined {
    const detours = this.#listFor(target);
    if (detours.length === 0) return undefined;
    const { from } = detours[0]!;
    if (!target.path && !isOwnAddress(target.host || LOOPBACK)) return undefined;
    if (!target.path && target.host && this.#isOwnServer(target.host, from)) return undefined;

    const isOfOther = Boolean(target.path) && createdMsOf(target.path!) !== undefined;
    if (detours.every(({ isVacant }) => isVacant) && !isOfOther) return void this.#note(from);

    const servers = { ...readServers(), ...this.#forks };
    const port = [
      ...detours.map(({ isStarting, to }) => isStarting ? to : undefined),
      ...detours.map(({ key, part }) => servers[key]?.[part]),
      ...detours.map(({ to }) => to),
    ].find(Boolean);
    if (port === undefined) {
      const { key, refusal = `it leads to ${key}, which has not started` } = detours[0]!;
      this.#note(from);
      return new Error(`Cannot connect to ${target.path || `port ${from}`}: ${refusal}`);
    }

    if (detours.every(({ isFree }) => isFree) && !isOfOther) this.#note(from);
    const { path: _, ...options } = target;
    return { ...options, host: LOOPBACK, port };
  }

  checkChild(child: Child): void {
    for (const { from, programs } of this.#list()) {
      const name = programs && findUnledProgram(child, programs);
      if (name === undefined) continue;

      this.#mark((path) => programMarkOf(path, from), name);
      throw new Error(
        `Cannot start ${name}: it could reach the program that listens on port ${from}. ` +
          "When the command ends, groundwork repeats it in a network of its own, or prints a remedy",
      );
    }
  }

  /** Tells whether a target has the port of a detour, and a name that may stand for this machine. */
  needsLookup(target: Target): boolean {
    const { host, path } = target;
    return !path && typeof host === "string" && !isIP(host) &&
      this.#listFor(target).some(({ isVacant }) => !isVacant);
  }

  /** Tells the run that a connection has been refused, or answered at a port where nothing listens. */
  #note(port: number): void {
    if (this.#noted.has(port)) return;
    this.#noted.add(port);
    this.#mark((path) => markOf(path, port), "");
  }

  #mark(locate: (table: string) => string, text: string): void {
    for (const path of this.#files.keys()) {
      try {
        const mark = locate(path);
        if (isPermitted({ name: "write", path: mark })) writeFileSync(mark, text);
      } catch {
        // The run has ended, or the permission model forbids it. Only a hint is lost.
      }
    }
  }

  #listFor(target: Target): Detour[] {
    if (target.path) return this.#listForSocket(target.path);

    const port = Number(target.port);
    const detours = port > 0 ? this.#list().filter(({ from }) => from === port) : [];
    if (detours.length === 0 || detours.some(({ isFree }) => !isFree)) return detours;

    // A server that the tests have started keeps its port.
    return currentRun()?.hasListener?.(port) || hasListener(port) ? [] : detours;
  }

  /** A Unix socket stands for a port, unless the tests have started its server. */
  #listForSocket(path: string): Detour[] {
    const all = this.#list();
    const createdMs = createdMsOf(path);
    const isOlder = ({ sinceMs = 0 }: Detour) => createdMs !== undefined && createdMs < sinceMs;

    const port = Number(POSTGRES_SOCKET.exec(path)?.groups?.["port"]);
    if (!port) {
      const isNamed = ({ paths }: Detour) => paths?.length && paths.includes(resolvePath(path));
      return all.filter((detour) =>
        isNamed(detour)
          ? createdMs === undefined || isOlder(detour)
          : detour.from === REDIS_PORT && REDIS_SOCKET.test(path) && isOlder(detour)
      );
    }

    const known = all.filter(({ from }) => from === port);
    if (known.some(({ isFree }) => !isFree)) return known;
    if (createdMs !== undefined && !all.some(isOlder)) return [];
    if (known.length > 0) return known;

    // A URL with a socket's folder and no port takes that of our `PGPORT`.
    const [key] = Object.entries(readServers()).find(([, server]) => server.port === port) ?? [];
    if (key !== undefined) return [{ from: port, key, part: "port" }];

    // Whichever port it has, the name shows that this is another PostgreSQL.
    return all.filter((detour) =>
      detour.from === POSTGRES_PORT && isOlder(detour) && !detour.allowedPorts?.includes(port)
    );
  }

  #list(): Detour[] {
    for (const [path, known] of this.#files) {
      if (!isPermitted({ name: "read", path })) continue;
      try {
        this.#files.set(path, JSON.parse(readFileSync(path, "utf8")));
      } catch (error) {
        // Under the permission model, the process must not go on without its detours.
        const isDenied = (error as { code?: string }).code === "ERR_ACCESS_DENIED";
        if (isDenied && known.length === 0) throw error;
        // The run has ended, or Windows is replacing the file.
      }
    }
    return [...this.#files.values()].flat();
  }
}

export function redirectSockets(detours: Redirection): void {
  const connect = Socket.prototype.connect as (this: Socket, ...args: unknown[]) => Socket;

  Socket.prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
    const given = targetOf(args);
    const target = detours.follow(given);
    if (target instanceof Error) return refuseConnection(this, target);
    if (target !== undefined) return connect.apply(this, withTarget(args, target));
    if (!detours.needsLookup(given)) return connect.apply(this, args);

    // A hosts file often has a line such as `127.0.0.1 db`.
    const wasDestroyed = this.destroyed;
    const resolve = (given as { lookup?: typeof lookup }).lookup ?? lookup;
    resolve(given.host!, { all: true }, (error, found) => {
      if (this.destroyed && !wasDestroyed) return;

      const addresses = error ? [] : [found].flat().map((one) => one.address ?? one);
      if (!addresses.some(isOwnAddress)) return void connect.apply(this, args);
      Reflect.apply(Socket.prototype.connect, this, withTarget(args, { ...given, host: LOOPBACK }));
    });
    return Object.assign(this, { connecting: true });
  };
}

/** Returns the detours of this thread, with those in a file if one is given. */
export function addDetours(path: string | undefined, copy?: readonly Detour[]): Detours {
  if (currentDetours() === undefined) announceDetours(new Detours());
  if (path !== undefined) currentDetours()!.add(path, copy);
  return currentDetours() as Detours;
}

/** Makes this thread's connections follow the detours in a file. */
export function followDetours(path: string, copy?: readonly Detour[]): void {
  const isFirst = currentDetours() === undefined;
  const detours = addDetours(path, copy);
  if (isFirst) redirectSockets(detours);
}
