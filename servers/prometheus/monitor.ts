import { setMaxListeners } from "node:events";
import { resolve } from "@std/path";
import { ContainerView } from "../common/cli/container_view.ts";
import { type Log, logEntry, safeLog } from "../../_internal/log.ts";
import { checkOptions, either, integer, oneOf, type OptionRules } from "../../_internal/options.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import { Notifier } from "../alerts/internal.ts";
import { type MetricRow, TimeSeriesError, toLabelObject, toRows } from "../series/internal.ts";
import { parseSelector } from "../series/promql/internal.ts";
import { type Internals, internalsOf, MONITORS } from "./_internals.ts";
import { type ConfigSource, loadConfig, type MonitorConfig } from "./_monitor_config.ts";
import { RemoteWriter } from "./_remote_writer.ts";
import type {
  ActiveAlert,
  AlertmanagersStatus,
  RuleFilter,
  RuleGroupStatus,
  TargetFilter,
  TargetMetadata,
  TargetMetadataFilter,
  TargetsStatus,
} from "./monitor_status.ts";
import { RuleManager } from "./rules/rule_manager.ts";
import { ScrapePool } from "./scrape/scrape_pool.ts";
import type { TimeSeries } from "./time_series.ts";

/** Options of {@linkcode Monitor.start}. It needs either `configFile` or `config`. */
export interface MonitorOptions {
  /** The path of a `prometheus.yml`. Paths in it start in its folder. */
  configFile?: string | undefined;
  /** The same as YAML text, or as an object with the same keys. Paths start in the current folder. */
  config?: string | object | undefined;
  /** The path of an `alertmanager.yml`, or an object with its keys, by which alerts go to people. */
  alertmanager?: string | object | undefined;
  /** For files that were written for a container: this machine's paths by those of the container. No others are read. */
  mounts?: Readonly<Record<string, string>> | undefined;
  /** Addresses that are dialled in the place of those that the files name, both as `host:port`. */
  addresses?: Readonly<Record<string, string>> | undefined;
  /** The server's public URL, for the links in alerts. */
  externalUrl?: string | undefined;
  /** How far back missed evaluations of recording rules are made up. Default: a day. */
  catchUpMs?: number | undefined;
  /** The longest stop over which alerts keep their state. Default: an hour. */
  outageToleranceMs?: number | undefined;
  /** Closes the monitor when it aborts. */
  signal?: AbortSignal | undefined;
  /** Receives the failures of scrapes, rules and receivers. Default: the database's log. */
  log?: Log | undefined;
}

const OWNER = "Monitor.start()";
const RULES: OptionRules<MonitorOptions> = {
  configFile: "string",
  config: either("string", "object"),
  alertmanager: either("string", "object"),
  mounts: "object",
  addresses: "object",
  externalUrl: "string",
  catchUpMs: "nonNegative",
  outageToleranceMs: "nonNegative",
  signal: "signal",
  log: "log",
};

function sourceOf({ configFile, config }: MonitorOptions): ConfigSource {
  if (configFile && config === undefined) return { file: resolve(configFile) };
  if (config && configFile === undefined) return { config, folder: resolve(".") };
  throw new TypeError(`Cannot use ${OWNER}: give either "configFile" or "config"`);
}

/**
 * Scrapes targets into a database, evaluates rules and sends alerts, as Prometheus' configuration
 * says. It runs on the database's clock; close it before the database.
 *
 * @example
 * ```ts
 * import { Monitor, TimeSeries } from "@groundwork/std/servers/prometheus";
 * import { assertEquals } from "@std/assert";
 *
 * await using db = await TimeSeries.open();
 * await using monitor = await Monitor.start(db, {
 *   config: { groups: [{ name: "queues", rules: [{ alert: "Backlog", expr: "queue_length > 100" }] }] },
 * });
 * assertEquals(monitor.rules().groups[0]?.rules[0]?.name, "Backlog");
 * ```
 */
export class Monitor implements AsyncDisposable {
  readonly #internals: Internals;
  readonly #load: () => MonitorConfig;
  readonly #notifier: Notifier;
  readonly #rules: RuleManager;
  readonly #signal: AbortSignal | undefined;
  readonly #abort = () => void this.close();
  #pools = new Map<string, ScrapePool>();
  #writers: RemoteWriter[] = [];
  #alertmanagers: { id: string; isDropped: boolean }[] = [];
  /** Ends the discovery of the current configuration. */
  #discovery = new AbortController();
  readonly #reloads = { isSuccessful: true, lastSuccessMs: 0 };
  /** The database's own settings, which the configuration may override. */
  readonly #storage: object;
  #config!: MonitorConfig;
  /** Reloads and the close take turns. */
  readonly #changes = new Mutex();
  #closed: Promise<void> | undefined;

  private constructor(db: TimeSeries, options: MonitorOptions) {
    const { catchUpMs = 86_400_000, outageToleranceMs = 3_600_000 } = options;
    const shared = internalsOf(db), externalUrl = options.externalUrl?.replace(/\/$/, "") ?? "";
    this.#internals = { ...shared, log: safeLog(options.log) ?? shared.log };
    const source = sourceOf(options), { clock, log, store } = this.#internals;
    this.#storage = { ...store.settings };
    const view = (options.mounts ?? options.addresses) && new ContainerView(options);
    this.#load = () => loadConfig(source, options.alertmanager, view);
    this.#signal = options.signal;
    this.#notifier = new Notifier(
      clock,
      log,
      externalUrl,
      store.stateFile("silences.json"),
      store.stateFile("notifications.json"),
    );
    MONITORS.set(this, {
      notifier: this.#notifier,
      reloads: this.#reloads,
      promotes: (name) => this.#config.promoted.includes(name),
      metrics: () => this.#metrics(),
    });
    this.#rules = new RuleManager(this.#internals, {
      externalUrl,
      catchUpMs,
      outageToleranceMs,
      notify: (notices) => this.#notifier.send(this.#config.alerting.select(notices)),
    });
  }

  /**
   * Reads the configuration and starts. Each target and group first runs within one of its intervals.
   *
   * @throws {TimeSeriesError} With the code `bad_data`, if a file is missing, is malformed or has a
   * key that is not supported. The message names the file and the key.
   * @throws {TypeError} If an option is unknown or has the wrong type.
   */
  static async start(db: TimeSeries, options: MonitorOptions): Promise<Monitor> {
    const monitor = new Monitor(db, options = checkOptions(OWNER, options ?? {}, RULES));
    try {
      await monitor.reload();
      options.signal?.throwIfAborted();
    } catch (error) {
      await monitor.close();
      throw error;
    }
    options.signal?.addEventListener("abort", monitor.#abort);
    return monitor;
  }

  /** The configuration's `external_labels`. */
  get externalLabels(): Readonly<Record<string, string>> {
    return toLabelObject(this.#config.externalLabels);
  }

  /** Returns the configuration as YAML, with `<secret>` in place of passwords, tokens and keys. */
  configText(): string {
    return this.#config.text;
  }

  /**
   * Reads the configuration and the rule files again. Targets and alerts that remain keep their
   * state, and the series of those that go become stale.
   *
   * @throws {TimeSeriesError} As {@linkcode Monitor.start} does; the old configuration then stays.
   */
  async reload(): Promise<void> {
    if (this.#closed) throw new TimeSeriesError("closed", "Cannot reload: the monitor is closed");
    await this.#changes.run(async () => {
      try {
        await this.#apply(this.#load());
        Object.assign(this.#reloads, {
          isSuccessful: true,
          lastSuccessMs: this.#internals.clock.now(),
        });
      } catch (error) {
        this.#reloads.isSuccessful = false;
        throw error;
      }
    });
  }

  async #apply(config: MonitorConfig): Promise<void> {
    const before = this.#pools, { remoteWrites, unmatched, ignored } = config;
    if (remoteWrites.length > 0 && !this.#internals.store.wal) {
      throw new TimeSeriesError("bad_data", "Cannot use remote_write without a data folder");
    }
    for (const pattern of unmatched) this.#warn("no rule file matches", { pattern });
    const keys = ignored.filter((key) => !this.#config?.ignored.includes(key)).join(", ");
    if (keys) this.#warn("these keys have no effect here", { keys });
    const isKept = (id: string) => remoteWrites.some((it) => it.id === id);
    await Promise.all(this.#writers.splice(0).map((it) => it.close(!isKept(it.settings.id))));
    for (const it of remoteWrites) this.#writers.push(new RemoteWriter(this.#internals, it));
    this.#config = config;
    Object.assign(this.#internals.store.settings, this.#storage, config.storage);
    this.#discovery.abort();
    const { signal } = this.#discovery = new AbortController();
    setMaxListeners(0, signal);
    this.#connectNotifier(config, signal);
    this.#pools = new Map(config.jobs.map((job) => {
      const pool = before.get(job.name) ?? new ScrapePool(this.#internals);
      before.delete(job.name);
      pool.apply(job, signal);
      return [job.name, pool];
    }));
    await Promise.all(Array.from(before.values(), (pool) => pool.close(true)));
    await this.#rules.apply(config);
  }

  #warn(message: string, details: object): void {
    this.#internals.log(logEntry("warn", message, details, this.#internals.clock));
  }

  #connectNotifier({ alerting, routing }: MonitorConfig, signal: AbortSignal): void {
    const report = (reason: string) => this.#warn("Alertmanager discovery failed", { reason });
    const onChange = () => {
      const found = this.#alertmanagers = alerting.alertmanagers.flatMap(({ find }) =>
        find(report)
      );
      this.#notifier.apply(routing, [...found.filter((it) => !it.isDropped), ...alerting.webhooks]);
    };
    const watcher = { clock: this.#internals.clock, signal, onChange, report };
    for (const { discovery } of alerting.alertmanagers) discovery.watch(watcher);
    onChange();
  }

  #metrics(): MetricRow[] {
    const gaps = [...this.#pools.values()].flatMap((it) => it.gaps()).sort((a, b) => a[1] - b[1]);
    const rows = toRows("prometheus_", {
      config_last_reload_successful: Number(this.#reloads.isSuccessful),
      config_last_reload_success_timestamp_seconds: this.#reloads.lastSuccessMs / 1000,
      // Receivers of any kind count, so that 0 means that nobody is told.
      notifications_alertmanagers_discovered: this.#notifier.outboxes.size,
    });
    for (const { name: config, discovery } of this.#config.jobs) {
      rows.push(["prometheus_sd_discovered_targets", discovery.targets().length, { config }]);
    }
    for (const [interval, own] of Map.groupBy(gaps, ([interval]) => interval)) {
      for (const quantile of ["0.5", "0.9", "0.99"]) {
        const seconds = own[Math.floor(Number(quantile) * own.length)]![1] / 1000;
        rows.push(["prometheus_target_interval_length_seconds", seconds, { interval, quantile }]);
      }
    }
    for (const { counts, settings } of this.#writers) {
      rows.push(...toRows("prometheus_remote_storage_", counts, settings.labels));
    }
    return [...rows, ...this.#rules.metrics(), ...this.#notifier.metrics()];
  }

  /**
   * Lists the groups that have matching rules, as `/api/v1/rules` does.
   *
   * @throws {TimeSeriesError} With the code `bad_data`, if a selector is malformed.
   */
  rules(filter: RuleFilter = {}): { groups: RuleGroupStatus[] } {
    const checked = checkOptions("rules()", filter, {
      type: oneOf("alert", "record"),
      ruleNames: "strings",
      groupNames: "strings",
      files: "strings",
      match: "strings",
      excludeAlerts: "boolean",
    });
    return { groups: this.#rules.status(checked) };
  }

  /** Lists the pending and firing alerts, as `/api/v1/alerts` does. */
  alerts(): { alerts: ActiveAlert[] } {
    const rules = this.#rules.status({}).flatMap((group) => group.rules);
    return { alerts: rules.flatMap((rule) => rule.type === "alerting" ? rule.alerts : []) };
  }

  /** Lists the targets with their health, as `/api/v1/targets` does. */
  targets(filter: TargetFilter = {}): TargetsStatus {
    const { state, scrapePool } = checkOptions("targets()", filter, {
      state: oneOf("active", "dropped", "any"),
      scrapePool: "string",
    });
    const pools = [...this.#pools].filter(([name]) => !scrapePool || name === scrapePool);
    const dropping = state === "active" ? [] : pools;
    return {
      activeTargets: state === "dropped" ? [] : pools.flatMap(([, pool]) => pool.active()),
      droppedTargets: dropping.flatMap(([name, { dropped }]) =>
        dropped.map((labels) => ({ discoveredLabels: toLabelObject(labels), scrapePool: name }))
      ),
      droppedTargetCounts: Object.fromEntries(
        dropping.map(([name, it]) => [name, it.droppedCount]),
      ),
    };
  }

  /**
   * Lists the targets' descriptions of their metrics, as `/api/v1/targets/metadata` does.
   *
   * @throws {TimeSeriesError} With the code `bad_data`, if the selector is malformed.
   */
  targetMetadata(filter: TargetMetadataFilter = {}): TargetMetadata[] {
    const { matchTarget, metric, limit } = checkOptions("targetMetadata()", filter, {
      matchTarget: "string",
      metric: "string",
      limit: integer(0),
    });
    const matchers = matchTarget ? parseSelector(matchTarget) : [];
    return [...this.#pools.values()].flatMap((it) => it.metadata(matchers, metric)).slice(0, limit);
  }

  /** Lists the names of the jobs, as `/api/v1/scrape_pools` does. */
  scrapePools(): { scrapePools: string[] } {
    return { scrapePools: [...this.#pools.keys()].sort() };
  }

  /** Lists the Alertmanagers, as `/api/v1/alertmanagers` does. */
  alertmanagers(): AlertmanagersStatus {
    const list = (isDropped: boolean) =>
      this.#alertmanagers.filter((it) => it.isDropped === isDropped).map(({ id }) => ({ url: id }));
    return { activeAlertmanagers: list(false), droppedAlertmanagers: list(true) };
  }

  /** Stops scrapes and rules, and gives unsent alerts two seconds. It marks no series stale. */
  close(): Promise<void> {
    return this.#closed ??= this.#changes.run(async () => {
      this.#signal?.removeEventListener("abort", this.#abort);
      this.#discovery.abort();
      const pools = Array.from(this.#pools.values(), (pool) => pool.close(false));
      await Promise.all([...pools, this.#rules.close()]);
      await Promise.all([this.#notifier, ...this.#writers].map((it) => it.close()));
    });
  }

  /** Closes the monitor. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
