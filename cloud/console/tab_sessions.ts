/**
 * The connections that browser tabs keep to a server between commands. A tab renews its session every
 * two seconds (`browser/session.ts`). One that it no longer renews is closed, which rolls its
 * transaction back and releases its locks.
 */
import { messageOf } from "../../_internal/message_of.ts";
import { type Clock, systemClock, type Timer } from "../../_internal/time.ts";
import type { Context } from "../../web/mod.ts";
import type { ConsoleMount } from "../stack/service.ts";

/** A connection of a tab. */
export interface TabSession {
  readonly transaction: "idle" | "open" | "failed";
  readonly isClosed: boolean;
  /** What a command line shows before the next command. */
  readonly prompt?: string;
  /** Asks the server to give up what the session runs. */
  cancel(): Promise<void>;
  close(): void;
}

/** A command was not sent, since its session has ended or is in use. */
export class SessionError extends Error {}

/** Time is counted in ticks, so that a thread that was busy does not take its tabs for gone. */
const TICK_MS = 1_000;
const LEASE_TICKS = 20;
/** The time that a tab has to load its next page. */
const LEAVING_TICKS = 5;
const IDLE_TRANSACTION_TICKS = 15 * 60;
const MAX_SESSIONS = 32;

interface Lease<Session> {
  readonly session: Session;
  ticksLeft: number;
  idleTicks: number;
  isBusy: boolean;
}

/** The sessions of one page. */
export class TabSessions<Session extends TabSession> {
  readonly #leases = new Map<string, Lease<Session>>();
  readonly #clock: Clock;
  #timer: Timer | undefined;
  #stopping: AbortSignal | undefined;

  constructor(clock: Clock = systemClock) {
    this.#clock = clock;
  }

  /** Registers `POST /session`, whose `do` is `open`, `renew`, `leave`, `cancel` or `close`. */
  mount(console: ConsoleMount, open: (c: Context) => Promise<Session>): void {
    this.#stopping = console.context.signal;
    console.post("/session", async (c) => {
      let id = c.query("id", "");
      const action = c.query("do");
      try {
        if (action === "open") id = this.add(await open(c));
        if (action === "cancel") await this.#leases.get(id)?.session.cancel();
      } catch (error) {
        return c.text(messageOf(error), 503);
      }

      if (action === "close") this.#close(id);
      else this.renew(id, action === "leave" ? LEAVING_TICKS : LEASE_TICKS);
      const prompt = this.#leases.get(id)?.session.prompt;
      return c.json({ id, state: this.stateOf(id), prompt }, 200, { "cache-control": "no-store" });
    });
  }

  /** Takes a session over, and returns its ID. */
  add(session: Session): string {
    if (this.#leases.size >= MAX_SESSIONS) {
      session.close();
      throw new SessionError(`${MAX_SESSIONS} tabs have a session here already. Close one.`);
    }

    const id = crypto.randomUUID();
    this.#leases.set(id, { session, ticksLeft: LEASE_TICKS, idleTicks: 0, isBusy: false });
    this.#timer ??= this.#clock.every(TICK_MS, () => this.#tick()).unref();
    this.#stopping?.addEventListener("abort", this.#closeAll);
    return id;
  }

  renew(id: string, ticks: number = LEASE_TICKS): void {
    const lease = this.#leases.get(id);
    if (lease !== undefined) lease.ticksLeft = ticks;
  }

  stateOf(id: string): TabSession["transaction"] | "ended" {
    const session = this.#leases.get(id)?.session;
    return session === undefined || session.isClosed ? "ended" : session.transaction;
  }

  /**
   * Does some work in a session, and cancels it if the client leaves.
   *
   * @throws {SessionError} If the session has ended. A new one must not take its place unnoticed,
   * since the user may count on its transaction or its role.
   */
  async use<Result>(
    id: string,
    signal: AbortSignal,
    work: (session: Session) => Promise<Result>,
  ): Promise<Result> {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.session.isClosed) {
      throw new SessionError(
        "Nothing was run: this tab's session has ended, and with it its settings and any open " +
          "transaction. Run it again to begin a new session.",
      );
    }
    if (lease.isBusy) throw new SessionError("Nothing was run: the session is still busy.");

    // If the server cannot be asked, the session is lost anyway.
    const cancel = () => void lease.session.cancel().catch(() => {});
    signal.addEventListener("abort", cancel);
    lease.isBusy = true;
    try {
      return await work(lease.session);
    } finally {
      signal.removeEventListener("abort", cancel);
      lease.isBusy = false;
      lease.idleTicks = 0;
    }
  }

  #tick(): void {
    for (const [id, lease] of this.#leases) {
      const isHolding = !lease.isBusy && lease.session.transaction !== "idle";
      lease.idleTicks = isHolding ? lease.idleTicks + 1 : 0;
      lease.ticksLeft--;
      const isAbandoned = lease.ticksLeft < 0 || lease.idleTicks > IDLE_TRANSACTION_TICKS;
      if (isAbandoned || lease.session.isClosed) this.#close(id);
    }
  }

  #close(id: string): void {
    this.#leases.get(id)?.session.close();
    this.#leases.delete(id);
    if (this.#leases.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#stopping?.removeEventListener("abort", this.#closeAll);
  }

  readonly #closeAll = (): void => {
    for (const id of this.#leases.keys()) this.#close(id);
  };
}
