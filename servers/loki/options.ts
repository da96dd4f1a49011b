import type { FileSystem } from "../../_internal/disk/file_system.ts";
import type { Log } from "../../_internal/log.ts";
import { oneOf, type OptionRules } from "../../_internal/options.ts";
import type { Clock } from "../../_internal/time.ts";

/** The limits of a log store. */
export interface LogStoreLimits {
  /** The text of one line in UTF-8. A longer line is refused. @default {4194304} */
  maxLineBytes: number;
  /** The labels of one stream. @default {30} */
  maxLabels: number;
  /** The name or the value of one label. @default {2048} */
  maxLabelBytes: number;
  /** The structured metadata of one line. @default {65536} */
  maxMetadataBytes: number;
  /** The streams that have lines. @default {100000} */
  maxStreams: number;
  /**
   * The streams to which one source has written since the last flush, at most an hour ago.
   *
   * @default {5000}
   */
  maxStreamsPerSource: number;
  /**
   * The bytes that one source may send per second, with bursts of four seconds' worth.
   *
   * @default {33554432}
   */
  maxSourceBytesPerSecond: number;
  /**
   * How far in the future a line's time may be. A later line is refused. From the agent, syslog or
   * Elasticsearch's API, it is stored under its time of arrival, with the field `original_time`.
   *
   * @default {600000}
   */
  maxFutureMs: number;
  /**
   * The age beyond which a line is stored in that way, as from a clock that was reset to 1970.
   *
   * @default {630720000000}
   */
  maxPastMs: number;
  /**
   * The size at which the recent lines in memory are compressed. Twice as much is in use meanwhile.
   *
   * @default {25165824}
   */
  maxHeadBytes: number;
  /** The text of a query or a pattern. @default {16384} */
  maxQueryBytes: number;
  /** The series of a metric query, at any stage. @default {10000} */
  maxSeries: number;
  /** The values that a metric query holds at once. @default {10000000} */
  maxSamples: number;
  /** The time that a metric query may take. Searches have no limit. @default {60000} */
  queryTimeoutMs: number;
  /** The tails that are open at once. @default {1000} */
  maxTails: number;
  /**
   * The lines that wait for the reader of one tail. Beyond, it is told how many it missed.
   *
   * @default {4194304}
   */
  maxTailBufferBytes: number;
}

const MIB = 2 ** 20;

/** The default {@linkcode LogStoreLimits}. */
export const DEFAULT_LOG_STORE_LIMITS: Readonly<LogStoreLimits> = {
  maxLineBytes: 4 * MIB,
  maxLabels: 30,
  maxLabelBytes: 2_048,
  maxMetadataBytes: 64 * 1024,
  maxStreams: 100_000,
  maxStreamsPerSource: 5_000,
  maxSourceBytesPerSecond: 32 * MIB,
  maxFutureMs: 600_000,
  maxPastMs: 20 * 365 * 86_400_000,
  maxHeadBytes: 24 * MIB,
  maxQueryBytes: 16 * 1024,
  maxSeries: 10_000,
  maxSamples: 10_000_000,
  queryTimeoutMs: 60_000,
  maxTails: 1_000,
  maxTailBufferBytes: 4 * MIB,
};

/** The options of a log store. */
export interface LogStoreOptions {
  /** The age at which lines are deleted. Default: never. */
  retentionMs?: number | undefined;
  /** Other ages for some sources, such as `{ "debug-*": 3_600_000 }`. The first match counts. */
  retentionMsBySource?: Readonly<Record<string, number>> | undefined;
  /**
   * The size beyond which the oldest lines are deleted. Without it, new lines are refused when the
   * disk is full, or when a store in memory has 256 MiB.
   */
  retentionBytes?: number | undefined;
  /** The codec of new chunks. Default: `"zstd"`, or `"deflate"` on a runtime without it. */
  compression?: "zstd" | "deflate" | undefined;
  /**
   * Gives new streams a `service_name`, and the lines of Loki's API a `detected_level`, as Loki does.
   * Grafana's Logs Drilldown starts from them. Default: false.
   */
  discoverLabels?: boolean | undefined;
  /** Opens a folder that has lost a file or a part of one, or whose write-ahead log is damaged, without those lines. Default: false. */
  repair?: boolean | undefined;
  /** Limits in place of {@linkcode DEFAULT_LOG_STORE_LIMITS}. */
  limits?: Partial<LogStoreLimits> | undefined;
  /** Receives damage, evictions and failures. By default they go to the console. */
  log?: Log | undefined;
  /** A clock in place of the real one. */
  clock?: Clock | undefined;
  /** A file system in place of the real one. */
  fileSystem?: FileSystem | undefined;
}

export const LOG_STORE_RULES: OptionRules<LogStoreOptions> = {
  retentionMs: "positive",
  retentionMsBySource: "object",
  retentionBytes: "positive",
  compression: oneOf("zstd", "deflate"),
  discoverLabels: "boolean",
  repair: "boolean",
  limits: "object",
  log: "log",
  clock: "clock",
  fileSystem: "object",
};
