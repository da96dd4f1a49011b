/** Takes the alerts of rules to people: grouped and muted as by an Alertmanager, or straight to a URL. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type Log, logEntry } from "../../_internal/log.ts";
import type { Clock, Timer } from "../../_internal/time.ts";
import * as series from "../series/internal.ts";
import {
  type LabelList,
  labelsKey,
  Matcher,
  matchesAll,
  type StateFile,
} from "../series/internal.ts";
import { Outbox, type Receiver } from "./_outbox.ts";
import { type Post, postJson } from "./_receivers.ts";
import { isSavedState, queueKey, type SavedState, StateWriter } from "./_saved_state.ts";
import { alertBody, fingerprintOf, type Notice, Repetitions, webhookBody } from "./notice.ts";
import { type Route, routesOf, type Routing } from "./routing.ts";

/** A receiver that gets alerts as they come, without routes and groups. */
export interface Destination extends Receiver {
  /** One that keeps its id over a reload keeps the messages that wait for it. */
  readonly id: string;
  readonly repeatMs: number | undefined;
  /** Changes or drops alerts, which come from the rule `source`. */
  select?(notices: readonly Notice[], source: unknown): readonly Notice[];
}

/** A webhook with a time between reminders, or else an Alertmanager, which gets all that is sent. */
export function destinationOf(post: Post, repeatMs?: number): Destination {
  const deliver = postJson(post, repeatMs ? webhookBody : (it) => it.notices.map(alertBody));
  return { id: post.url().href, name: post.url().origin, sendsResolved: true, repeatMs, deliver };
}

/** A silence as the API shows it, and as it is stored. */
export interface Silence
  extends Record<"id" | "startsAt" | "endsAt" | "createdBy" | "comment", string> {
  readonly matchers: readonly { name: string; value: string; isRegex: boolean; isEqual: boolean }[];
  readonly updatedAt?: string;
}

export function matchersOf(list: Silence["matchers"]): Matcher[] {
  return list.map(({ name, value, isRegex, isEqual }) =>
    new Matcher(name, isEqual ? isRegex ? "=~" : "=" : isRegex ? "!~" : "!=", value)
  );
}

/** The alerts of a route that agree in its `group_by`, and so share their messages. */
class Group {
  readonly alerts = new Map<string, Notice>();
  /** For each integration, the firing alerts that it knows of, and the time of its last message. */
  readonly told = new Map<string, { firing: Set<string>; timeMs: number }>();
  timer: Timer | undefined;
  flushAtMs = 0;

  constructor(public route: Route, readonly labels: LabelList) {}
}

/** The longest that an alert from another program is kept beyond its end, for that program to repeat it. */
const MAX_GRACE_MS = 300_000;

function areSilences(silences: Silence[]): boolean {
  return silences.every(({ id, startsAt, endsAt, matchers }) =>
    [id, startsAt, endsAt].every((it) => typeof it === "string") && matchersOf(matchers).length > 0
  );
}

/** An alert that would have run out during a restart gets the time to be repeated. */
function revived(notice: Notice, nowMs: number): Notice {
  const endMs = nowMs + (notice.graceMs ?? 0);
  if (notice.isResolved || notice.endMs >= endMs) return notice;
  return { ...notice, endMs, isStale: true };
}

const idOf = ({ key, receiver, groupBy }: Route) => JSON.stringify([key, receiver, groupBy]);

export class Notifier {
  /** The queues, by the id of a destination or the name of an integration. */
  readonly outboxes: Map<string, Outbox> = new Map();
  readonly alerts: Map<string, Notice> = new Map();
  silences: readonly Silence[];
  routing: Routing | undefined;
  readonly #groups = new Map<string, Group>();
  readonly #matchers = new WeakMap<Silence, Matcher[]>();
  readonly #repetitions = new WeakMap<Outbox, Repetitions>();
  #destinations: readonly Destination[] = [];
  #ending: Promise<unknown> | undefined;
  /** The state before the restart, until the first configuration takes it over. */
  #restored: SavedState | undefined;
  readonly #writer: StateWriter | undefined;
  readonly #lapses: Timer[] = [];
  #isStarted = false;
  readonly startedAtMs: number;

  constructor(
    readonly clock: Clock,
    readonly log: Log,
    readonly externalUrl: string,
    readonly file: StateFile<Silence[]> | undefined,
    stateFile?: StateFile<SavedState>,
  ) {
    const report = (lost: string) => (path: string, reason: string) =>
      log(
        logEntry("error", `going on without ${lost}: a damaged file was set aside`, {
          path,
          reason,
        }, clock),
      );
    this.startedAtMs = clock.now();
    this.silences = file?.salvage(areSilences, report("silences")) ?? [];
    const saved = this.#restored = stateFile?.salvage(
      isSavedState,
      report("earlier notifications"),
    );
    for (const notice of saved?.alerts ?? []) {
      this.alerts.set(labelsKey(notice.labels), revived(notice, this.startedAtMs));
    }

    const warn = (error: unknown) =>
      log(
        logEntry("warn", "cannot save notifications, so a restart may repeat or lose some", {
          error,
        }, clock),
      );
    this.#writer = stateFile &&
      new StateWriter(stateFile, clock, () => this.#capture(), warn, saved);
  }

  #capture(): SavedState {
    return {
      alerts: [...this.alerts.values()],
      groups: [...this.#groups].map(([id, { labels, alerts, told, flushAtMs }]) => ({
        id,
        labels,
        alerts: [...alerts.values()],
        told: [...told].map(([name, { firing, timeMs }]) => [name, [...firing], timeMs]),
        flushAtMs,
      })),
      queues: [...this.outboxes].map(([id, outbox]) => ({
        key: queueKey(id),
        waiting: [...outbox.waiting.values()].map(({ message }) => message),
        repetitions: this.#repetitions.get(outbox)?.entries() ?? [],
      })),
    };
  }

  /** Takes over the groups whose routes still exist, and the queues whose receivers do. */
  #restore({ groups, queues }: SavedState): void {
    const nowMs = this.clock.now();
    for (const { id, labels, alerts, told, flushAtMs } of groups) {
      for (const notice of alerts) {
        const route = this.routesOf(notice.labels).find((it) =>
          idOf(it) + labelsKey(labels) === id
        );
        if (route === undefined) continue;
        const group = getOrInsert(this.#groups, id, () => new Group(route, labels));
        group.alerts.set(labelsKey(notice.labels), revived(notice, nowMs));
      }
      const group = this.#groups.get(id);
      if (group === undefined) continue;
      for (const [name, firing, timeMs] of told) {
        group.told.set(name, { firing: new Set(firing), timeMs });
      }
      const { waitMs, intervalMs } = group.route;
      this.#schedule(
        id,
        group,
        Math.min(Math.max(0, flushAtMs - nowMs), Math.max(waitMs, intervalMs)),
      );
    }

    const byKey = new Map([...this.outboxes].map(([id, outbox]) => [queueKey(id), outbox]));
    for (const { key, waiting, repetitions } of queues) {
      const outbox = byKey.get(key);
      if (outbox) this.#repetitions.set(outbox, new Repetitions(repetitions, nowMs));
      if (outbox) outbox.add(waiting);
      else if (waiting.length > 0) {
        const details = { count: waiting.length };
        this.log(
          logEntry("warn", "dropped notifications whose receiver is gone", details, this.clock),
        );
      }
    }

    // No rule may be left to resolve such an alert, and webhooks hear of nothing else.
    const hasWebhooks = this.#destinations.some(({ repeatMs }) => repeatMs);
    for (const [key, notice] of hasWebhooks ? this.alerts : []) {
      const lapse = () => {
        if (this.alerts.get(key)?.endMs !== notice.endMs) return;
        this.#pass([{ ...notice, isResolved: true }], undefined);
      };
      if (notice.isOfRule) {
        this.#lapses.push(this.clock.after(notice.endMs - nowMs - 1, lapse).unref());
      }
    }
  }

  #schedule(id: string, group: Group, delayMs: number): void {
    group.flushAtMs = this.clock.now() + delayMs;
    group.timer = this.clock.after(delayMs, () => this.#flush(id, group)).unref();
  }

  /** They take effect only once they are on disk. */
  setSilences(silences: Silence[]): void {
    this.file?.write(silences);
    this.silences = silences;
  }

  /** Replaces the receivers. Groups whose routes remain keep their timers and what they have sent. */
  apply(routing: Routing | undefined, destinations: readonly Destination[]): void {
    const { clock, log, outboxes } = this, before = new Map(outboxes);
    // Two destinations may have one URL.
    this.#destinations = [...Map.groupBy(destinations, ({ id }) => id).values()]
      .flatMap((all) => all.map((it, i) => ({ ...it, id: it.id + " ".repeat(i) })));
    for (const receiver of [this.#destinations, ...routing?.receivers.values() ?? []].flat()) {
      const to = receiver.name, id = (receiver as Destination).id ?? to;
      const warn = (reason: string, summary = "sending alerts failed") =>
        log(logEntry("warn", summary, { to, reason }, clock));
      getOrInsert(outboxes, id, () => new Outbox(receiver, clock, warn, () => this.#writer?.save()))
        .receiver = receiver;
      before.delete(id);
    }
    for (const [id, outbox] of before) {
      outboxes.delete(id);
      this.#ending = Promise.all([this.#ending, outbox.close()]).then(() => {});
    }
    const isNew = routing !== this.routing;
    this.routing = routing;
    this.#isStarted = true;
    if (this.#restored) this.#restore(this.#restored);
    this.#restored = undefined;
    if (!isNew) return;
    for (const { alerts, route } of this.#groups.values()) {
      for (const [key, { labels }] of alerts) {
        if (!this.routesOf(labels).map(idOf).includes(idOf(route))) alerts.delete(key);
      }
    }
    if (this.#route(this.firing())) this.#writer?.save();
  }

  routesOf(labels: LabelList): Route[] {
    return this.routing ? routesOf(this.routing.root, labels) : [];
  }

  /** Takes the alerts of a rule, which repeats those that fire before their `endMs`. */
  send(notices: readonly Notice[], source?: unknown): void {
    const nowMs = this.clock.now();
    const isChanged = this.#route(
      notices.map((it) => ({ ...it, graceMs: it.endMs - nowMs, isOfRule: true })),
    );
    if (!this.#pass(notices, source) && isChanged) this.#writer?.save();
  }

  /** Queues alerts for the destinations, and tells whether that has saved the state. */
  #pass(notices: readonly Notice[], source: unknown): boolean {
    const { externalUrl } = this, timeMs = this.clock.now(), mutingOf = this.muting();
    let isNews = false;
    for (const { id, select, repeatMs, sendsResolved } of this.#destinations) {
      const outbox = this.outboxes.get(id)!, own = select?.(notices, source) ?? notices;
      const news = !repeatMs ? own : getOrInsert(this.#repetitions, outbox, () => new Repetitions())
        .filter(own.filter((it) => mutingOf(it.labels).silencedBy.length === 0), timeMs, repeatMs)
        .filter(({ isResolved }) => sendsResolved || !isResolved);
      outbox.add(news.map((notice) => ({ notices: [notice], externalUrl, timeMs })));
      // An Alertmanager hears everything again within a minute.
      if (repeatMs && news.length > 0) isNews = true;
    }
    if (isNews) this.#writer?.save();
    return isNews;
  }

  /** Lists alerts and routes them, but passes them to no destination. */
  put(notices: readonly Notice[]): void {
    const nowMs = this.clock.now();
    const isChanged = this.#route(
      notices.map((it) => ({ ...it, graceMs: Math.min(it.endMs - nowMs, MAX_GRACE_MS) })),
    );
    this.#writer?.[isChanged ? "save" : "saveSoon"]();
  }

  /** Tells whether an alert has begun or ended. */
  #route(notices: readonly Notice[]): boolean {
    let isChanged = false;
    for (const given of notices) {
      const key = labelsKey(given.labels), old = this.alerts.get(key), { isResolved } = given;
      const startMs = Math.min(
        given.startMs,
        old && old.endMs > given.startMs ? old.startMs : Infinity,
      );
      const notice = { ...given, startMs };
      if (isResolved === (old !== undefined)) isChanged = true;
      if (isResolved) this.alerts.delete(key);
      else this.alerts.set(key, notice);
      for (const route of this.routesOf(given.labels)) {
        const isAll = route.groupBy.includes("...");
        const labels = series.filterLabels(given.labels, isAll ? [] : route.groupBy, !isAll);
        const id = idOf(route) + labelsKey(labels);
        // Rules repeat a resolution, which counts only once.
        if (isResolved && !this.#groups.get(id)?.alerts.has(key)) continue;
        const group = getOrInsert(this.#groups, id, () => new Group(route, labels));
        group.route = route;
        group.alerts.set(key, notice);
        const waitMs = startMs + route.waitMs < this.clock.now() ? 0 : route.waitMs;
        if (group.timer === undefined) this.#schedule(id, group, waitMs);
      }
    }
    return isChanged;
  }

  /** The alerts that have not run out. It forgets the others. */
  firing(): Notice[] {
    const nowMs = this.clock.now();
    for (const [key, { endMs }] of this.alerts) if (endMs <= nowMs) this.alerts.delete(key);
    return [...this.alerts.values()];
  }

  /** Returns a function that finds the silences and the other alerts which mute an alert now. */
  muting(): (labels: LabelList) => Record<"silencedBy" | "inhibitedBy", string[]> {
    const now = series.formatApiTime(this.clock.now());
    const active = this.silences.filter(({ startsAt, endsAt }) => startsAt <= now && now < endsAt);
    const compiled = (it: Silence) =>
      getOrInsert(this.#matchers, it, () => matchersOf(it.matchers));
    const finders = this.routing?.inhibitions.map(({ source, target, equal }) => {
      const keyOf = (labels: LabelList) => labelsKey(series.filterLabels(labels, equal, true));
      const all = () => this.firing().map((it) => it.labels).filter((it) => matchesAll(source, it));
      let sources: Map<string, LabelList[]> | undefined;
      return (labels: LabelList) => {
        if (!matchesAll(target, labels)) return [];
        // Alerts that match both sides do not inhibit each other, or themselves.
        const found = (sources ??= Map.groupBy(all(), keyOf)).get(keyOf(labels))
          ?.find((other) => !matchesAll(source, labels) || !matchesAll(target, other));
        return found ? [fingerprintOf(found)] : [];
      };
    });
    return (labels) => ({
      silencedBy: active.filter((it) => matchesAll(compiled(it), labels)).map(({ id }) => id),
      inhibitedBy: finders?.flatMap((find) => find(labels)) ?? [],
    });
  }

  #flush(id: string, { route, labels, alerts, told }: Group): void {
    const { clock, externalUrl } = this, timeMs = clock.now(), mutingOf = this.muting();
    const current = [...alerts.values()].sort((a, b) => series.compareLabels(a.labels, b.labels))
      .filter((it) =>
        !route.isMuted(timeMs) && Object.values(mutingOf(it.labels)).flat().length === 0
      )
      .map((it) => ({ ...it, isResolved: it.isResolved || it.endMs <= timeMs }));
    const firing = current.filter((it) => !it.isResolved),
      keys = firing.map((it) => labelsKey(it.labels));
    const { receiver } = route, key = `${route.key}:${series.formatLabels(labels)}`;
    let isChanged = false;
    for (const { name, sendsResolved } of this.routing?.receivers.get(receiver) ?? []) {
      const last = told.get(name), notices = sendsResolved ? current : firing;
      const isDue = last && timeMs - last.timeMs >= route.repeatMs &&
        firing.some((it) => !it.isStale);
      const isNews = keys.some((it) => !last?.firing.has(it)) ||
        (last && notices.length > firing.length);
      if (!(isNews || isDue) || notices.length === 0) continue;
      isChanged = true;
      this.outboxes.get(name)!.add([{
        notices,
        externalUrl,
        timeMs,
        group: { key, labels, receiver },
      }]);
      told.set(name, { firing: new Set(keys), timeMs });
    }
    for (const [ended, { isResolved, endMs }] of alerts) {
      if (!isResolved && endMs > timeMs) continue;
      isChanged = true;
      alerts.delete(ended);
      if (this.alerts.get(ended)?.endMs === endMs) this.alerts.delete(ended);
      for (const last of told.values()) last.firing.delete(ended);
    }
    const group = this.#groups.get(id)!;
    if (alerts.size === 0) this.#groups.delete(id);
    else this.#schedule(id, group, route.intervalMs);
    if (isChanged) this.#writer?.save();
  }

  /** The groups with their firing alerts. */
  groups(): { labels: LabelList; receiver: string; alerts: Notice[] }[] {
    const nowMs = this.clock.now();
    return [...this.#groups.values()].map(({ labels, route: { receiver }, alerts }) => ({
      labels,
      receiver,
      alerts: [...alerts.values()].filter(({ isResolved, endMs }) => !isResolved && endMs > nowMs),
    }));
  }

  /** The state of the queues, under the names of Prometheus and Alertmanager. */
  metrics(): series.MetricRow[] {
    return [...this.outboxes.values()].flatMap(({ waiting, counts, receiver }, i) =>
      series.toRows("", {
        prometheus_notifications_queue_length: waiting.size,
        prometheus_notifications_sent_total: counts.alertsSent,
        prometheus_notifications_errors_total: counts.alertsFailed,
        prometheus_notifications_dropped_total: counts.dropped,
        alertmanager_notifications_failed_total: counts.failed,
      }, { receiver: receiver.name, queue: String(i) })
    );
  }

  /** Gives the messages that wait two seconds. */
  async close(): Promise<void> {
    for (const { timer } of this.#groups.values()) timer?.cancel();
    for (const timer of this.#lapses) timer.cancel();
    this.routing = undefined;
    this.#destinations = [];
    const closed = [...this.outboxes.values()].map((it) => it.close(this.#writer !== undefined));
    await Promise.all([this.#ending, ...closed]);
    // A start that has failed leaves the state as it was.
    this.#writer?.close(this.#isStarted);
  }
}
