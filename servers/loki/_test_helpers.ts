/** Helpers of the log store's tests. */
import type { LogEntry } from "../../_internal/log.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { LogStore } from "./log_store.ts";
import type { LogStoreOptions } from "./options.ts";
import type { LogLine, LogWarning, SearchOptions, TailEvent } from "./protocol.ts";

/** The time at which the tests' clocks start. */
export const NOW = Date.UTC(2025, 0, 10, 15);

/** Options with a manual clock, and a log that can be read. */
export function surroundings(): {
  clock: ManualClock;
  log(entry: LogEntry): void;
  logged: LogEntry[];
} {
  const logged: LogEntry[] = [],
    options = { clock: new ManualClock(NOW), log: (entry: LogEntry) => void logged.push(entry) };
  return Object.defineProperty(options, "logged", { value: logged }) as typeof options & {
    logged: LogEntry[];
  };
}

export function openStore(options: LogStoreOptions = {}, path?: string): Promise<LogStore> {
  return LogStore.open(path, { ...surroundings(), ...options });
}

interface Searchable {
  search(options?: SearchOptions): AsyncIterable<(LogLine | LogWarning)[]>;
}

export async function found(logs: Searchable, options?: SearchOptions): Promise<LogLine[]> {
  return (await Array.fromAsync(logs.search(options))).flat().map((event) => {
    if (event.type === "warning") throw new Error(event.message);
    return event;
  });
}

export async function texts(logs: Searchable, options?: SearchOptions): Promise<string[]> {
  return (await found(logs, options)).map(({ line }) => line);
}

/** Reads a tail up to the group that has a line, and leaves it open. */
export async function readUntil(
  tail: AsyncIterator<TailEvent[]>,
  last: string,
): Promise<TailEvent[]> {
  const events: TailEvent[] = [];
  while (!linesIn(events).includes(last)) events.push(...(await tail.next()).value);
  return events;
}

export function linesIn(events: readonly TailEvent[]): string[] {
  return events.flatMap((event) => event.type === "line" ? event.line : []);
}

export function numbered(count: number, start = 0): string[] {
  return Array.from({ length: count }, (_, i) => `line ${start + i}`);
}

/** JSON with the keys of all objects in order. */
export function sortedJson(value: unknown): string {
  return JSON.stringify(
    value,
    (_, it) => it?.constructor === Object ? Object.fromEntries(Object.entries(it).sort()) : it,
  );
}
