/** Decides which lines are stored. The messages are those of Loki, which senders log and match. */
import { Buffer } from "node:buffer";
import { detach } from "../../../_internal/detach.ts";
import type { Clock } from "../../../_internal/time.ts";
import { formatLabels, getLabel, type LabelList, setLabel } from "../../series/internal.ts";
import { LogsError } from "../errors.ts";
import type { LogStoreLimits } from "../options.ts";
import { REMEMBERED_BATCHES } from "../protocol.ts";
import {
  decodeMetadata,
  encodeMetadata,
  type Entry,
  formatNanoseconds,
  type Run,
  sourceOf,
} from "./entry.ts";

/** Lines that will never be stored. */
export interface Refusal {
  readonly entries: readonly Entry[];
  readonly reason: string;
}

/** The labels from which a stream gets its `service_name`, by preference. */
export const SERVICE_LABELS: readonly string[] = `service_name service app application app_name name
  app_kubernetes_io_name container container_name k8s_container_name component workload job
  k8s_job_name`.split(/\s+/);
/** The field in which {@linkcode restamp} keeps the time that a line came with. */
export const ORIGINAL_TIME = "original_time";
const BURST_SECONDS = 4;
const MAX_AGENTS = 4_096;
/** The last time that fits 63 bits of nanoseconds. */
const MAX_TIME_MS = 9_223_372_036_853;

function exceeds(text: string, limitBytes: number): boolean {
  return 3 * text.length > limitBytes && Buffer.byteLength(text) > limitBytes;
}

function shown(labels: LabelList): string {
  return formatLabels(labels.slice(0, 40).map((text) => text.slice(0, 100)));
}

function faultOfLabels(labels: LabelList, limits: LogStoreLimits): string | undefined {
  if (labels.length === 0) return "error at least one label pair is required per stream";
  if (labels.length / 2 > limits.maxLabels) {
    const count = labels.length / 2;
    return `entry for stream '${
      shown(labels)
    }' has ${count} label names; limit ${limits.maxLabels}`;
  }
  for (let i = 0; i < labels.length; i++) {
    const text = labels[i]!, isName = i % 2 === 0;
    const fault = exceeds(text, limits.maxLabelBytes)
      ? `label ${isName ? "name" : "value"} too long`
      : isName && !/^[a-zA-Z_]\w*$/.test(text)
      ? "invalid label name"
      : isName && text === labels[i - 2] && "duplicate label name";
    if (fault) return `stream '${shown(labels)}' has ${fault}: '${text.slice(0, 100)}'`;
  }
}

function withService(labels: LabelList): LabelList {
  const service = SERVICE_LABELS.map((name) => getLabel(labels, name)).find(Boolean);
  return setLabel(labels, "service_name", service ?? "unknown_service");
}

/** Stores a line from a clock that is far off under its time of arrival, and keeps the other time. */
export function restamp(entry: Entry, nowMs: number): void {
  const date = new Date(entry.timeMs);
  const original = Number.isNaN(date.getTime()) ? formatNanoseconds(entry) : date.toISOString();
  entry.metadata = encodeMetadata([...decodeMetadata(entry.metadata), ORIGINAL_TIME, original]);
  entry.timeMs = nowMs;
  entry.nanos = 0;
}

export class Admission {
  /** The time at which each source has its whole burst again. */
  readonly #refilledAt = new Map<string, number>();

  constructor(
    readonly limits: LogStoreLimits,
    readonly retentionMsOf: (source: string) => number,
    readonly clock: Clock,
  ) {}

  /** Separates the lines that can be stored from those that cannot. */
  sort(
    given: readonly Run[],
    addsService = false,
    refusesFuture = false,
  ): { runs: Run[]; refusals: Refusal[] } {
    const runs: Run[] = [], refusals: Refusal[] = [], nowMs = Math.floor(this.clock.now());
    const minMs = Math.max(0, nowMs - this.limits.maxPastMs);
    const maxMs = Math.min(MAX_TIME_MS, nowMs + this.limits.maxFutureMs);
    for (const run of given) {
      if (run.entries.length === 0) continue;
      const reason = faultOfLabels(run.labels, this.limits);
      if (reason !== undefined) {
        refusals.push({ entries: run.entries, reason });
        continue;
      }
      const named = addsService ? withService(run.labels) : run.labels;
      const labels = named.map((text) => detach(text.toWellFormed()));
      const oldestMs = nowMs - this.retentionMsOf(sourceOf(labels));
      let name: string | undefined;
      const nameOfStream = () => name ??= shown(labels);
      const entries = run.entries.filter((entry) => {
        if (refusesFuture && entry.timeMs > maxMs) {
          const reason = `entry for stream '${nameOfStream()}' has timestamp too new: ` +
            new Date(entry.timeMs).toJSON();
          refusals.push({ entries: [entry], reason });
          return false;
        }
        if (!(entry.timeMs >= minMs && entry.timeMs <= maxMs)) restamp(entry, nowMs);
        entry.line = entry.line.toWellFormed();
        const reason = this.#faultOf(entry, oldestMs, nameOfStream);
        if (reason !== undefined) refusals.push({ entries: [entry], reason });
        return reason === undefined;
      });
      if (entries.length > 0) runs.push({ labels, entries });
    }
    return { runs, refusals };
  }

  #faultOf({ line, metadata, timeMs }: Entry, oldestMs: number, stream: () => string) {
    const { maxLineBytes, maxMetadataBytes } = this.limits;
    if (exceeds(line, maxLineBytes)) {
      return `max entry size '${maxLineBytes}' bytes exceeded for stream '${stream()}' ` +
        `while adding an entry with length '${Buffer.byteLength(line)}' bytes`;
    }
    if (exceeds(metadata, maxMetadataBytes)) {
      return `stream '${stream()}' has structured metadata too large: ` +
        `'${Buffer.byteLength(metadata)}' bytes, limit: '${maxMetadataBytes}' bytes`;
    }
    if (timeMs >= oldestMs) return undefined;
    return `entry for stream '${stream()}' has timestamp too old: ${new Date(timeMs).toJSON()}, ` +
      `oldest acceptable timestamp is: ${new Date(oldestMs).toJSON()}`;
  }

  /**
   * Counts lines against their sources' rates. A source may overdraw once, so that a batch of any
   * size passes in the end.
   *
   * @throws {LogsError} If one has used up its burst. Then nothing is counted.
   */
  charge(runs: readonly Run[]): void {
    const rate = this.limits.maxSourceBytesPerSecond, nowMs = this.clock.monotonic();
    const sources = runs.map(({ labels }) => sourceOf(labels));
    for (const source of sources) {
      if ((this.#refilledAt.get(source) ?? 0) - nowMs < BURST_SECONDS * 1000) continue;
      throw new LogsError(
        "rate_limited",
        `ingestion rate limit exceeded for source ${source} (limit: ${rate} bytes/sec)`,
      );
    }
    runs.forEach(({ entries }, i) => {
      const bytes = entries.reduce((sum, it) => sum + it.line.length + it.metadata.length + 1, 0);
      const fromMs = Math.max(nowMs, this.#refilledAt.get(sources[i]!) ?? 0);
      this.#refilledAt.set(sources[i]!, fromMs + 1000 * bytes / rate);
    });
  }

  forgetIdleSources(): void {
    const nowMs = this.clock.monotonic();
    for (const [source, atMs] of this.#refilledAt) {
      if (atMs <= nowMs) this.#refilledAt.delete(source);
    }
  }
}

/** The IDs of the latest batches of the latest agents. */
export class BatchIds {
  readonly #ids = new Map<string, string[]>();

  has(agent: string, id: string): boolean {
    return this.#ids.get(agent)?.includes(id) ?? false;
  }

  add(agent: string, id: string): void {
    if (id === "" || this.has(agent, id)) return;
    const ids = this.#ids.get(agent) ?? [];
    if (ids.push(detach(id)) > REMEMBERED_BATCHES) ids.shift();
    this.#ids.delete(agent);
    this.#ids.set(detach(agent), ids);
    if (this.#ids.size > MAX_AGENTS) this.#ids.delete(this.#ids.keys().next().value!);
  }

  list(): [agent: string, ids: string[]][] {
    return [...this.#ids];
  }
}
