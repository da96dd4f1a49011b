/** The latest requests of a server's clients, for the console. They are recorded only while somebody looks. */
import { detach } from "../../_internal/detach.ts";
import { systemClock } from "../../_internal/time.ts";

/** A request, as text for people. */
export interface SeenRequest {
  readonly text: string;
  readonly client: string;
  /** Missing for a request that is not answered on its own. */
  readonly durationMs?: number | undefined;
  readonly error?: string | undefined;
}

/** A recorded request. */
export interface ActivityEntry extends SeenRequest {
  readonly id: number;
  readonly timeMs: number;
}

/** The length to which the text of a request is cut. */
export const MAX_ACTIVITY_TEXT = 2_000;
const MAX_ENTRIES = 500;
/** Recording ends this long after the last look. */
const WATCH_MS = 10_000;

export class Activity {
  /** Whether requests are wanted. A server tests this before it spends time on describing one. */
  isWatched = false;
  /** The number of all requests, watched or not, for a server that counts them here. */
  requestCount = 0;
  #entries: ActivityEntry[] = [];
  #lastId = 0;
  #watchedUntil = 0;

  record(request: SeenRequest): void {
    this.isWatched = systemClock.monotonic() < this.#watchedUntil;
    if (this.#entries.length === 2 * MAX_ENTRIES) this.#entries.splice(0, MAX_ENTRIES);
    const { text, error } = request;
    this.#entries.push({
      ...request,
      text: text.length > MAX_ACTIVITY_TEXT ? `${detach(text.slice(0, MAX_ACTIVITY_TEXT))}…` : text,
      error: error && detach(error.slice(0, MAX_ACTIVITY_TEXT)),
      id: ++this.#lastId,
      timeMs: systemClock.now(),
    });
  }

  /** Returns the entries after an ID, oldest first, and keeps the recording going. */
  look(afterId: number): ActivityEntry[] {
    this.isWatched = true;
    this.#watchedUntil = systemClock.monotonic() + WATCH_MS;
    // An ID from before a restart may lie ahead.
    return this.#entries.slice(-MAX_ENTRIES).filter(({ id }) =>
      id > afterId || afterId > this.#lastId
    );
  }
}

const ACTIVITIES = new WeakMap<object, Activity>();

/**
 * Returns the activity of a server, which is thus not part of its public interface. A part of a server
 * can be given the activity of the whole.
 */
export function activityOf(server: object, shared?: Activity): Activity {
  if (shared || !ACTIVITIES.has(server)) ACTIVITIES.set(server, shared ?? new Activity());
  return ACTIVITIES.get(server)!;
}
