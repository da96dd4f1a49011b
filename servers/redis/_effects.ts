/**
 * Propagation of changes to the append-only file and to followers.
 *
 * A change is the command itself, or passes through {@linkcode Effects.add}. The effects of one command or
 * transaction leave together, between MULTI and EXEC when there are several.
 */
import type { Command } from "./_command.ts";
import { FLAG, TO_FILES, TO_FOLLOWERS } from "./_flags.ts";
import type { Config } from "./_config.ts";
import type { Running } from "./_running.ts";

/** A change that has to reach files and followers. */
export interface Effect {
  /** Number of the database. */
  db: number;
  /** The command. */
  args: string[];
  /** Its destinations: {@linkcode TO_FILES}, {@linkcode TO_FOLLOWERS}, or both. */
  to: number;
}

/** Where effects go. */
export interface EffectSink {
  /** Takes the effects of one unit. */
  append(effects: readonly Effect[]): void;
  /** Puts all effects so far on the disk; false when that failed. */
  makeDurable?(): boolean;
  /** How many units it has taken, and how many of them are on the disk. */
  readonly progress?: { readonly appended: number; readonly synced: number };
}

/** Commands that meet keys by chance: those that they find expired have nothing to do with each other. */
const ARBITRARY_KEYS = new Set(["scan", "randomkey"]);
/** Effects that followers get and files do not. */
const NOT_IN_FILES = new Set(["publish", "spublish"]);

/** The parts of the engine that effects need. */
export interface EffectsHost {
  readonly config: Config;
  readonly loading: boolean;
  readonly running: Running;
}

/** The effects of a server's commands. */
export class Effects {
  /** Takes effects, or null. */
  sink: EffectSink | null = null;
  /** Takes effects for clients that follow with SYNC, or null. */
  feed: EffectSink | null = null;
  /** The destinations of the running script's effects, as set by redis.set_repl(). */
  to: number = TO_FILES | TO_FOLLOWERS;
  /** Effects of the running unit. */
  pending: Effect[] = [];

  /** @param engine The server's state. */
  constructor(readonly engine: EffectsHost) {}

  /** The command that a deletion by the server is propagated as. */
  get deletion(): string {
    return this.engine.config.yes("lazyfree-lazy-server-del") ? "UNLINK" : "DEL";
  }

  /** The command that the removal of an expired key is propagated as. */
  get expiryDeletion(): string {
    return this.engine.config.yes("lazyfree-lazy-expire") ? "UNLINK" : "DEL";
  }

  /** The command that an eviction is propagated as. */
  get evictionDeletion(): string {
    return this.engine.config.yes("lazyfree-lazy-eviction") ? "UNLINK" : "DEL";
  }

  /** Whether anything takes effects now. */
  get #isWanted(): boolean {
    return (this.sink !== null || this.feed !== null) && !this.engine.loading;
  }

  /** Adds an effect of the running unit. */
  add(db: number, args: string[]): void {
    if (!this.#isWanted) return;
    const targets = NOT_IN_FILES.has(args[0]!.toLowerCase())
      ? TO_FOLLOWERS
      : TO_FILES | TO_FOLLOWERS;
    this.pending.push({ db, args, to: this.to & targets });
    if (this.engine.running.depth === 0) this.flush();
  }

  /** Hands the effects of the unit on; each on its own when they do not belong together. */
  flush(together = true): void {
    if (this.pending.length === 0) return;
    const effects = this.pending;
    this.pending = [];
    if (together) this.#emit(effects);
    else for (const effect of effects) this.#emit([effect]);
  }

  #emit(effects: Effect[]): void {
    if (this.feed !== null) deliver(effects, TO_FOLLOWERS, this.feed);
    if (this.sink !== null) deliver(effects, TO_FILES, this.sink);
  }

  /** Takes the effects of a command that has just ended. */
  collect(db: number, command: Command, args: string[], hasChanged: boolean): void {
    if (!this.#isWanted) return;
    const { depth, rewritten } = this.engine.running;
    if (hasChanged && (command.flags & FLAG.write) !== 0) {
      const { to, pending } = this;
      if (rewritten !== null) {
        for (const each of rewritten) pending.push({ db, args: each, to });
      } else if (depth > 0 || pending.length > 0) pending.push({ db, args, to });
      else return this.#emit([{ db, args, to }]);
    }
    if (depth === 0) this.flush(!ARBITRARY_KEYS.has(command.name));
  }
}

/** Hands a sink the effects that are meant for it. */
function deliver(effects: Effect[], target: number, sink: EffectSink): void {
  const isMeant = (effect: Effect): boolean => (effect.to & target) !== 0;
  const meant = effects.every(isMeant) ? effects : effects.filter(isMeant);
  if (meant.length > 0) sink.append(meant);
}
