/** Stores the entries of the stack's own log, with each service as a source. */
import { systemClock, type Timer } from "../../../_internal/time.ts";
import type { LogStore, NewLogLine } from "../../../servers/loki/mod.ts";
import type { LogEntry } from "../../stack/log.ts";
import type { ServiceContext } from "../../stack/service.ts";
import { LOKI } from "./definition.ts";

const INTERVAL_MS = 100;
/** The successful requests of one interval; storing more would slow a busy service down. */
const MAX_REQUESTS = 100;
/** All entries of one interval, or of one slow write. */
const MAX_ENTRIES = 10_000;
const MAX_VALUE_LENGTH = 1024;
const JOB = "groundwork";
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const KEPT_DAYS = 15;
/** In a larger store the stack's log gives up a day each hour, so that it leaves room for the databases. */
const LARGE_STORE_BYTES = 2 ** 30;

/** The limits that the user has set for all lines. Each replaces the shipper's own. */
interface Retention {
  readonly hasAge: boolean;
  readonly hasSize: boolean;
}

function toLine({ time, service: _, message, stack, ...details }: LogEntry): NewLogLine {
  const metadata = Object.entries(details).map(([name, value]) => [
    name.replace(/[A-Z]/g, "_$&").toLowerCase(),
    typeof value === "number"
      ? String(Number(value.toFixed(3)))
      : String(value).slice(0, MAX_VALUE_LENGTH),
  ]);
  return {
    time,
    line: stack ? `${message}\n${stack}` : message,
    metadata: Object.fromEntries(metadata),
  };
}

export class StackShipper implements AsyncDisposable {
  readonly #store: LogStore;
  readonly #subscription: Disposable | undefined;
  #entries: LogEntry[] = [];
  #leftOut = 0;
  #timer: Timer | undefined;
  #writing: Promise<void> = Promise.resolve();
  readonly #retention: Retention;
  #keptDays = KEPT_DAYS;
  #pruneAtMs = -Infinity;

  constructor(context: Pick<ServiceContext, "followLog">, store: LogStore, retention: Retention) {
    this.#retention = retention;
    this.#store = store;
    this.#subscription = context.followLog?.((entry) => this.#add(entry));
  }

  /** Stores what has been logged so far. */
  flush(): Promise<void> {
    return this.#writing = this.#writing.then(() => this.#write());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#subscription?.[Symbol.dispose]();
    await this.flush();
  }

  #add(entry: LogEntry): void {
    const most = entry.status !== undefined && entry.status < 400 ? MAX_REQUESTS : MAX_ENTRIES;
    if (this.#entries.length >= most) this.#leftOut++;
    else this.#entries.push({ time: new Date(systemClock.now()), ...entry });
    this.#timer ??= systemClock.after(INTERVAL_MS, () => void this.flush());
  }

  async #write(): Promise<void> {
    const entries = this.#entries, leftOut = this.#leftOut;
    this.#timer?.cancel();
    [this.#entries, this.#leftOut, this.#timer] = [[], 0, undefined];
    if (leftOut > 0) {
      const message = `${leftOut} entries were left out here; the stack's log file has them`;
      entries.push({ level: "warn", service: LOKI.name, message });
    }
    const services = new Set(entries.map(({ service }) => service));
    await Promise.all([...services].map((source) => {
      const own = entries.filter(({ service }) => service === source);
      // Logging the failure would make another entry to store.
      return this.#store.write({ source, job: JOB }, own.map(toLine)).catch(() => {
        this.#leftOut += own.length;
      });
    }));
    // A deletion that fails is tried again in an hour.
    await this.#prune().catch(() => {});
  }

  /** Deletes the old lines of the stack's own log, at most once an hour. */
  async #prune(): Promise<void> {
    const { hasAge, hasSize } = this.#retention;
    if (hasAge || systemClock.monotonic() < this.#pruneAtMs) return;
    this.#pruneAtMs = systemClock.monotonic() + HOUR_MS;

    const old = { query: `{job="${JOB}"}`, to: systemClock.now() - this.#keptDays * DAY_MS };
    if ((await this.#store.count(old)).lines > 0) await this.#store.delete(old);

    const isLarge = !hasSize && this.#store.stats().storageBytes > LARGE_STORE_BYTES;
    this.#keptDays = isLarge ? Math.max(1, this.#keptDays - 1) : KEPT_DAYS;
  }
}
