/** The targets of one job, as discovery finds and loses them. */
import { formatDuration } from "../../../_internal/go_text.ts";
import { logEntry } from "../../../_internal/log.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import {
  formatApiTime,
  type LabelList,
  type Matcher,
  matchesAll,
  toLabelObject,
} from "../../series/internal.ts";
import type { Internals } from "../_internals.ts";
import type { ActiveTarget, TargetMetadata } from "../monitor_status.ts";
import { ScrapeLoop } from "./_scrape_loop.ts";
import { type Job, type Target, targetOf, withDefaults } from "./job.ts";

export class ScrapePool {
  /** The labels of dropped targets, up to the job's limit. */
  dropped: LabelList[] = [];
  droppedCount = 0;
  readonly #internals: Internals;
  readonly #loops = new Map<string, ScrapeLoop>();
  readonly #ending = new Set<Promise<void>>();
  #job: Job | undefined;

  constructor(internals: Internals) {
    this.#internals = internals;
  }

  /** Starts the job, or goes on with new settings. The signal ends its discovery. */
  apply(job: Job, signal: AbortSignal): void {
    const earlier = this.#job?.discovery, { clock } = this.#internals;
    const onChange = () => this.#sync(job), report = (reason: string) => this.#warn(reason);
    this.#job = job;
    job.discovery.watch({ clock, signal, onChange, report }, earlier);
    onChange();
  }

  /** The real times between the latest scrapes of each target, with its interval. */
  gaps(): [interval: string, gapMs: number][] {
    return [...this.#loops.values()].flatMap(({ startsMs: all, target: { intervalMs } }) =>
      all.slice(1).map((it, i): [string, number] => [formatDuration(intervalMs), it - all[i]!])
    );
  }

  /** @param isRemoved Whether the job has left the configuration, which makes its series stale. */
  async close(isRemoved: boolean): Promise<void> {
    const loops = [...this.#loops.values()];
    await Promise.all([
      ...this.#ending,
      ...loops.map((it) => isRemoved ? it.retire() : it.close()),
    ]);
  }

  active(): ActiveTarget[] {
    return Array.from(this.#loops.values(), ({ target, state }) => ({
      discoveredLabels: toLabelObject(target.discovered),
      labels: toLabelObject(target.labels),
      scrapePool: this.#job!.name,
      scrapeUrl: target.url.href,
      globalUrl: target.url.href,
      lastError: state.error,
      lastScrape: formatApiTime(state.timeMs),
      lastScrapeDuration: state.durationMs / 1000,
      health: state.health,
      scrapeInterval: formatDuration(target.intervalMs),
      scrapeTimeout: formatDuration(target.timeoutMs),
    }));
  }

  metadata(matchers: readonly Matcher[], only: string | undefined): TargetMetadata[] {
    return [...this.#loops.values()].flatMap(({ target: { labels }, metadata }) => {
      if (!matchesAll(matchers, labels)) return [];
      return [...metadata.values()].filter(({ metric }) => !only || metric === only).map((it) => {
        const { metric, type, help, unit } = it;
        return { target: toLabelObject(labels), ...!only && { metric }, type, help, unit };
      });
    });
  }

  #sync(job: Job): void {
    const targets = new Map<string, Target>(), dropped: LabelList[] = [];
    for (const labels of job.discovery.targets()) {
      try {
        const discovered = withDefaults(job, labels), target = targetOf(job, discovered);
        if (!target) dropped.push(discovered);
        else if (!targets.has(target.key)) targets.set(target.key, target);
      } catch (error) {
        this.#warn(messageOf(error));
      }
    }
    this.droppedCount = dropped.length;
    this.dropped = dropped.slice(0, job.maxDroppedTargets);
    for (const [key, loop] of this.#loops) {
      if (targets.has(key)) continue;
      this.#loops.delete(key);
      const ended: Promise<void> = loop.retire().then(() => void this.#ending.delete(ended));
      this.#ending.add(ended);
    }
    for (const [key, target] of targets) {
      const loop = this.#loops.get(key) ?? new ScrapeLoop(this.#internals, job, target);
      this.#loops.set(key, loop);
      loop.update(job, target);
      loop.forcedError = targets.size > job.maxTargets
        ? `target_limit exceeded (number of targets: ${targets.size}, limit: ${job.maxTargets})`
        : undefined;
    }
  }

  #warn(reason: string): void {
    const { log, clock } = this.#internals;
    log(logEntry("warn", "target discovery failed", { job: this.#job!.name, reason }, clock));
  }
}
