/**
 * A script that runs long is suspended, so that the event loop goes on. Until it has ended, commands of other
 * clients wait or are told that the server is busy, so nobody sees it half done.
 */
import { turn } from "../../_internal/event_loop.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import type { Client } from "./_client.ts";
import type { Db } from "./_db.ts";
import type { Effect, Effects } from "./_effects.ts";
import { Running } from "./_running.ts";
import type { Config } from "./_config.ts";

/** A command that has given way to the event loop, with what the engine was about to do. */
interface Suspended {
  /** The client that sent it. */
  client: Client;
  /** When it gave way for the first time, by the monotonic clock. */
  since: number;
  /** Goes on for a while; true when the command has ended. */
  step: () => boolean;
  /** Waits between two steps. */
  wait: () => Promise<void>;
  /** Callbacks to run when it ends, innermost first. */
  rest: (() => void)[];
  /** State of the engine in the middle of the command. */
  state: EngineState;
}

interface EngineState {
  running: Running;
  effects: Effect[];
  readyKeys: { db: Db; key: string }[];
  now: number;
}

/** The parts of the engine that a suspended command needs. */
export interface SuspensionHost {
  now: number;
  running: Running;
  readonly clock: Clock;
  readonly config: Config;
  readonly effects: Pick<Effects, "pending">;
  readonly host: { resume(client: Client): void } | null;
  finish(): void;
  readonly blocking: { readyKeys: { db: Db; key: string }[] };
  readonly script: { readonly kind: "script" | "function" } | undefined;
}

/** The suspended command of a server, and the clients that wait for it. */
export class Suspension {
  /** The command that is suspended. */
  #suspended: Suspended | null = null;
  /** A command that is being suspended: what called it has yet to return. */
  #leaving: Suspended | null = null;
  /** Clients whose requests wait for the end of a suspended command. */
  #waiting: Client[] = [];

  /** @param engine The server's state. */
  constructor(readonly engine: SuspensionHost) {}

  /** The client whose command is suspended. */
  get client(): Client | undefined {
    return this.#suspended?.client;
  }

  /** The error that clients get while a script runs. */
  get busyReply(): string {
    const kind = this.engine.script?.kind === "function" ? "FUNCTION" : "SCRIPT";
    return `BUSY Redis is busy running a script. You can only call ${kind} KILL or SHUTDOWN NOSAVE.`;
  }

  /** Whether the command that was just called has given way to the event loop. */
  get hasGivenWay(): boolean {
    return this.#leaving !== null;
  }

  /** Whether a command has given way to the event loop and has not ended. */
  get isActive(): boolean {
    return this.#suspended !== null;
  }

  /** Whether the suspended command runs so long that others are told instead of waiting. */
  get isBusy(): boolean {
    return this.#suspended !== null &&
      systemClock.monotonic() - this.#suspended.since >
        this.engine.config.number("busy-reply-threshold");
  }

  /** Whether the next request of a client has to wait for the end of a suspended command. */
  mustWait(client: Client): boolean {
    if (this.#suspended === null || (client !== this.#suspended.client && this.isBusy)) {
      return false;
    }
    client.paused = true;
    this.#waiting.push(client);
    return true;
  }

  /** Lets the clients go on that waited for a suspended command. */
  #resumeWaiting(): void {
    const list = this.#waiting;
    this.#waiting = [];
    for (const client of list) if (!client.closing) this.engine.host?.resume(client);
  }

  /**
   * Called by a running command that wants to give way to the event loop: `step` goes on with it, and returns
   * true when it has ended.
   */
  suspend(client: Client, step: () => boolean, wait: () => Promise<void> = turn): void {
    this.#leaving = {
      client,
      since: systemClock.monotonic(),
      step,
      wait,
      rest: [],
      state: this.#state(),
    };
  }

  /** Called by a command that runs others, such as EXEC: what it does after a suspended one. */
  afterwards(rest: () => void): void {
    this.#leaving!.rest.push(rest);
  }

  /** Sets the command aside that has given way, once all its callers have returned. */
  detach(): void {
    this.#setAside(this.#leaving!);
  }

  #state(): EngineState {
    const { running, effects, blocking, now } = this.engine;
    return { running, effects: effects.pending, readyKeys: blocking.readyKeys, now };
  }

  #restore(state: EngineState): void {
    this.engine.running = state.running;
    this.engine.effects.pending = state.effects;
    this.engine.blocking.readyKeys = state.readyKeys;
    this.engine.now = state.now;
  }

  /** Keeps the state of a suspended command, and lets the few commands run that are allowed meanwhile. */
  #setAside(suspended: Suspended): void {
    this.#leaving = null;
    this.#suspended = suspended;
    suspended.state = this.#state();
    this.#restore({
      running: new Running(),
      effects: [],
      readyKeys: [],
      now: this.engine.clock.now(),
    });
    if (this.#waiting.length > 0 && this.isBusy) this.#resumeWaiting();
    suspended.wait().then(() => this.#goOn(suspended));
  }

  #goOn(suspended: Suspended): void {
    this.#restore(suspended.state);
    if (!suspended.step()) return this.#setAside(suspended);
    this.#suspended = null;
    const { rest } = suspended;
    while (rest.length > 0) {
      rest.shift()!();
      // A later step, such as the next command of a transaction, may yield as well.
      const next = this.#leaving as Suspended | null;
      if (next !== null) {
        next.rest.push(...rest);
        return this.#setAside(next);
      }
    }
    this.engine.now = this.engine.clock.now();
    this.#resumeWaiting();
    this.engine.finish();
  }
}
