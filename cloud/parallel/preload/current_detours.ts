import { Socket } from "node:net";
import type { Target } from "./connect_arguments.ts";
import type { Detour } from "./detour.ts";

/** Jest hides the real `globalThis` and `process.env` from tests, but not the built-in modules. */
const KEY: unique symbol = Symbol.for("groundwork.detours") as never;
const holder = Socket as { [KEY]?: CurrentDetours };

/** The ports of servers, by their keys. */
export type PortsByKey = Readonly<
  Record<string, { readonly port: number; readonly secondPort?: number | undefined }>
>;

/** The detours of all runs that have preloaded this thread. */
export interface CurrentDetours {
  /** Adds the file of a further run, with a copy of its list in case it may not be read. */
  add(path: string, copy?: readonly Detour[]): void;
  /** Returns where a connection goes instead, or why it is refused. */
  follow(target: Target): Target | Error | undefined;
  /** @throws {Error} If a process that is about to start could reach another program's port. */
  checkChild(child: Child): void;
  /** Leads this thread to the forks that it has claimed. */
  leadTo(forks: PortsByKey): void;
}

export function currentDetours(): CurrentDetours | undefined {
  return holder[KEY];
}

export function announceDetours(detours: CurrentDetours): void {
  holder[KEY] = detours;
}

/** A process that is about to start. */
export interface Child {
  readonly command: readonly string[];
  readonly cwd: string | URL | undefined;
  /** Its `PATH`. */
  readonly path: string | undefined;
  /** The clients that the caller leads past taken ports in the command itself, though not in its scripts. */
  readonly led?: readonly string[] | undefined;
}
