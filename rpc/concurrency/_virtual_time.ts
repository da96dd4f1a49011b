/** The timers and the clock of one schedule. */
import { CallSite } from "./_call_site.ts";
import { patch, type Undo } from "./_patch.ts";

/** Ids that the runtime's own timers do not reach. */
const FIRST_ID = 2 ** 30;

export class VirtualTimer {
  /** The name under which both runtimes tell that a timer has ended. */
  _destroyed = false;
  readonly site: CallSite = new CallSite();
  readonly id: number;
  readonly delayMs: number;
  readonly repeats: boolean;
  readonly run: () => void;
  dueMs = 0;
  readonly #time: VirtualTime;
  #hasRef = true;

  constructor(time: VirtualTime, id: number, delayMs: number, repeats: boolean, run: () => void) {
    this.#time = time;
    this.id = id;
    this.delayMs = delayMs;
    this.repeats = repeats;
    this.run = run;
    this.refresh();
  }

  refresh(): this {
    this.close();
    this._destroyed = false;
    this.dueMs = this.#time.nowMs + this.delayMs;
    this.#time.timers.set(this.id, this);
    return this;
  }

  close(): void {
    this._destroyed = true;
    this.#time.timers.delete(this.id);
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [Symbol.toPrimitive](): number {
    return this.id;
  }
}

export class VirtualTime {
  /** In the order in which they were started. */
  readonly timers: Map<number, VirtualTimer> = new Map();
  readonly originMs: number;
  nowMs = 0;
  #nextId = FIRST_ID;

  constructor(originMs: number) {
    this.originMs = originMs;
  }

  start(delayMs: unknown, repeats: boolean, run: () => void): VirtualTimer {
    return new VirtualTimer(this, this.#nextId++, Math.max(1, Number(delayMs) || 0), repeats, run);
  }

  /** Lists the timers that may fire next, the earliest first. Those of one delay keep their order. */
  heads(): VirtualTimer[] {
    const heads = new Map<number, VirtualTimer>();
    for (const timer of this.timers.values()) {
      if (!heads.has(timer.delayMs)) heads.set(timer.delayMs, timer);
    }
    return [...heads.values()].sort((a, b) => a.dueMs - b.dueMs);
  }

  fire(timer: VirtualTimer): void {
    this.nowMs = Math.max(this.nowMs, timer.dueMs);
    if (timer.repeats) timer.refresh();
    else timer.close();
    timer.run();
  }
}

/** Redirects the global timers and clocks for callers that have a virtual time. */
export function installVirtualTime(
  undo: Undo,
  current: () => VirtualTime | undefined,
  bind: (run: () => void) => () => void,
): void {
  const redirect = (
    owner: object,
    name: string,
    virtual: (time: VirtualTime, args: unknown[], real: () => unknown) => unknown,
  ) =>
    patch(undo, owner, name, {
      apply(original, self, args) {
        const time = current();
        const real = () => original.apply(self, args);
        return time ? virtual(time, args, real) : real();
      },
    });
  for (const kind of ["Timeout", "Interval"]) {
    redirect(
      globalThis,
      `set${kind}`,
      (time, [run, delayMs, ...args]) =>
        time.start(
          delayMs,
          kind === "Interval",
          bind(() => (run as (...args: unknown[]) => void)(...args)),
        ),
    );
    redirect(
      globalThis,
      `clear${kind}`,
      (time, [timer], real) =>
        Number(timer) >= FIRST_ID ? time.timers.get(Number(timer))?.close() : real(),
    );
  }
  redirect(AbortSignal, "timeout", (time, [delayMs]) => {
    const controller = new AbortController();
    const expire = () => controller.abort(new DOMException("Signal timed out.", "TimeoutError"));
    time.start(delayMs, false, bind(expire)).unref();
    return controller.signal;
  });
  redirect(Date, "now", (time) => time.originMs + time.nowMs);
  redirect(performance, "now", (time) => time.nowMs);
}
