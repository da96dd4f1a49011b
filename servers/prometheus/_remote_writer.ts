/**
 * `remote_write`: follows the write-ahead log, and sends its samples by remote write 1.0.
 *
 * The slice of the log that is being sent is noted in a file first, so that after a crash the very
 * same requests are repeated. Prometheus refuses a whole request for one sample that it has already,
 * so a request that mixed those with new ones would lose the new ones.
 */
import { createHash } from "node:crypto";
import { backoffMs } from "../../_internal/backoff.ts";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import type { Keys, Settings } from "../common/yaml/settings.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { logEntry } from "../../_internal/log.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { deadline, sleep } from "../../_internal/time.ts";
import { compress, Endpoint, ENDPOINT_KEYS, readUrl } from "../series/http/internal.ts";
import { type LabelList, readRelabeller, type StateFile } from "../series/internal.ts";
import type { Internals } from "./_internals.ts";
import { writeLabels, writeSamples } from "./http/protobuf.ts";
import { withTargetLabels } from "./scrape/series_labels.ts";
import type { LogPlace, WriteAheadLog } from "./storage/log.ts";
import type { RecordHandler } from "./storage/log_records.ts";

const KEYS: Keys = [
  "url",
  "name",
  "remote_timeout",
  "headers",
  "write_relabel_configs",
  "send_native_histograms",
  "queue_config",
  { ignored: "metadata_config" },
  { ignored: "send_exemplars" },
  { ignored: "round_robin_dns" },
  { ignored: "failed_request_logging" },
  { unsupported: "protobuf_message", unless: "prometheus.WriteRequest" },
  { unsupported: "sigv4" },
  { unsupported: "azuread" },
  { unsupported: "google_iam" },
  ...ENDPOINT_KEYS,
];
const QUEUE_KEYS: Keys = [
  "max_samples_per_send",
  "batch_send_deadline",
  { ignored: "min_backoff" },
  { ignored: "max_backoff" },
  { ignored: "capacity" },
  { ignored: "max_shards" },
  { ignored: "min_shards" },
  { ignored: "retry_on_http_429" },
  { unsupported: "sample_age_limit", unless: "0s" },
];
const HEADERS = [["content-type", "application/x-protobuf"], ["content-encoding", "snappy"]];
/** The statuses that blame the samples. Any other failure, a wrong password too, is waited out. */
const FINAL_STATUSES = [400, 409, 413, 422];
const SLICE_BYTES = 256 * 1024, DRAIN_MS = 2000;
const BACKOFF = { baseMs: 100, maxMs: 5000, jitter: 0.5 };

export type RemoteWriteSettings = ReturnType<typeof readRemoteWrites>[number];

/** Reads the key `remote_write`. */
export function readRemoteWrites(root: Settings, externalLabels: LabelList) {
  const ids = new Set<string>();
  return root.children("remote_write", KEYS).map((settings) => {
    const url = readUrl(settings, "url")(), queue = settings.child("queue_config", QUEUE_KEYS);
    const name = settings.text("name", ""), given = settings.child("headers", undefined);
    const id = createHash("sha256").update(name || url.href).digest("hex").slice(0, 12);
    if (ids.has(id)) {
      settings.fail("name", "another entry has the same name, or the same URL and none");
    }
    ids.add(id);
    const headers = given.keys().map((key) => [key.toLowerCase(), given.secret(key)]);
    headers.push(...HEADERS, ["x-prometheus-remote-write-version", "0.1.0"]);
    const relabel = readRelabeller(settings, "write_relabel_configs");
    return {
      id,
      url,
      labels: { remote_name: name || id, url: url.origin },
      endpoint: new Endpoint(settings),
      headers: Object.fromEntries(headers),
      timeoutMs: settings.durationMs("remote_timeout") || 30_000,
      relabel: (labels: LabelList) => relabel(withTargetLabels(labels, externalLabels, true)),
      sendsHistograms: settings.flag("send_native_histograms", false),
      maxSamples: queue.count("max_samples_per_send") || 2_000,
      pauseMs: queue.durationMs("batch_send_deadline") || 5_000,
    };
  });
}

/** The first record that is not acknowledged, and the end of the slice that is under way. */
type Progress = LogPlace & { until?: number | undefined };
type Request = { body: Uint8Array; samples: number };

/** Sends to one receiver, one request at a time, so that each series arrives in order. */
export class RemoteWriter {
  readonly counts = { samples_total: 0, samples_failed_total: 0, samples_retried_total: 0 };
  readonly #wal: WriteAheadLog;
  readonly #file: StateFile<Progress>;
  readonly #progress: Progress;
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  readonly #running: Promise<void>;
  /** The labels of the series in the log as they are sent; none for those that are dropped. */
  readonly #series = new Map<number, LabelList | undefined>();
  #checkpoint: number | undefined;
  #requests: Request[] = [];

  /** A receiver that keeps its name, or else its URL, goes on where it was. */
  constructor(readonly internals: Internals, readonly settings: RemoteWriteSettings) {
    const { end, followers } = this.#wal = internals.store.wal!;
    this.#file = internals.store.stateFile(`remote_write.${settings.id}.json`)!;
    const saved = this.#file.read();
    this.#progress = saved && saved.segment <= end.segment ? saved : end;
    followers.set(settings.id, this.#progress);
    this.#save();
    this.#running = this.#run();
  }

  /** Sends what it can in two seconds. The log goes on keeping the rest, unless it is `removed`. */
  async close(isRemoved = false): Promise<void> {
    this.#closing.abort();
    await deadline(this.#running, DRAIN_MS, () => this.#closed.abort());
    await this.#running;
    if (isRemoved) this.#wal.followers.delete(this.settings.id);
  }

  #save(): void {
    try {
      this.#file.write(this.#progress);
    } catch {
      // A full disk must not stop the sending. A restart then repeats more.
    }
  }

  async #run(): Promise<void> {
    const { clock } = this.internals, { signal } = this.#closing, at = this.#progress;
    for (let failures = 0, isLast = false; !isLast;) {
      const pauseMs = failures > 0 ? backoffMs(failures - 1, BACKOFF) : this.settings.pauseMs;
      await sleep(pauseMs, { clock, signal });
      isLast = signal.aborted;
      const end = this.#wal.end,
        isBehind = () => (at.segment - end.segment || at.offset - end.offset) < 0;
      if (!isBehind()) continue;
      try {
        for (; isBehind() && !this.#closed.signal.aborted; failures = 0) await this.#sendSlice();
        this.#save();
      } catch (error) {
        if (failures++ === 0) this.#warn(`${messageOf(error)}; the samples wait in the log`);
      }
    }
  }

  async #sendSlice(): Promise<void> {
    if (this.#requests.length === 0) {
      while (this.#checkpoint !== this.#wal.checkpoint) await this.#readSeries();
      this.#readSlice();
      this.#save();
    }
    for (; this.#requests.length > 0; this.#requests.shift()) await this.#post(this.#requests[0]!);
    const { segment, offset, until } = this.#progress;
    const isSpent = until === offset && segment < this.#wal.end.segment;
    const next = isSpent ? { segment: segment + 1, offset: 0 } : { offset: until };
    Object.assign(this.#progress, next, { until: undefined });
    await turnIfDue(SLICE_BYTES);
  }

  #read(path: string, from: number, until: number, sample: RecordHandler["sample"]): number {
    const series = (id: number, it: LabelList) => this.#series.set(id, this.settings.relabel(it));
    return this.#wal.read(path, from, until, { series, sample, tombstone() {} });
  }

  /** Learns the series of the log so far. After a checkpoint, that forgets those which have gone. */
  async #readSeries(): Promise<void> {
    const { checkpoint } = this.#wal;
    if (this.#progress.segment <= checkpoint) {
      this.#warn("the log no longer has the oldest unsent samples, which are skipped");
      Object.assign(this.#progress, { segment: checkpoint + 1, offset: 0, until: undefined });
    }
    this.#series.clear();
    for (const path of this.#wal.paths()) {
      for (let from = -1, to = 0; to > from; await turnIfDue(SLICE_BYTES)) {
        from = to;
        to = this.#read(path, from, from + SLICE_BYTES, () => {});
      }
    }
    this.#checkpoint = checkpoint;
  }

  #readSlice(): void {
    const { maxSamples, sendsHistograms } = this.settings, out = new ProtobufWriter();
    const { segment, offset, until = offset + SLICE_BYTES } = this.#progress;
    const requests: Request[] = [];
    let samples = 0;
    const endRequest = () => {
      if (samples > 0) requests.push({ body: compress(out.view()), samples });
      out.clear();
      samples = 0;
    };
    this.#progress.until = this.#read(this.#wal.pathOf(segment), offset, until, (id, sample) => {
      const labels = this.#series.get(id);
      if (!labels?.length || (sample.histograms && !sendsHistograms)) return;
      out.messageField(1, () => {
        writeLabels(out, labels);
        writeSamples(out, sample);
      });
      if (++samples === maxSamples) endRequest();
    });
    endRequest();
    this.#requests = requests;
  }

  async #post({ body, samples }: Request): Promise<void> {
    const { url, endpoint, headers, timeoutMs } = this.settings, { counts } = this;
    const request = { method: "POST", headers, body, timeoutMs, signal: this.#closed.signal };
    counts.samples_total += samples;
    await endpoint.exchange(url, request, async ({ status, body }) => {
      if (status < 300) return;
      if (!FINAL_STATUSES.includes(status)) throw new Error(`HTTP status ${status}`);
      const reason = new TextDecoder().decode((await body?.getReader().read())?.value);
      this.#warn(`${samples} samples were refused with ${status}: ${reason.trim().slice(0, 200)}`);
      counts.samples_failed_total += samples;
    }).catch((error) => {
      counts.samples_retried_total += samples;
      throw error;
    });
  }

  #warn(reason: string): void {
    const { log, clock } = this.internals;
    log(logEntry("warn", "remote write failed", { to: this.settings.url.origin, reason }, clock));
  }
}
