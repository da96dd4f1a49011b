/** Alerts and silences by Alertmanager's API v2, as `amtool` and Prometheus use it. */
import { Settings, toTree } from "../common/yaml/settings.ts";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { compareText } from "../../_internal/go_text.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { ALERTMANAGER_VERSION } from "../common/versions.ts";
import { Failure } from "../../web/api/internal.ts";
import type { Call } from "../series/http/internal.ts";
import {
  compareLabels,
  formatApiTime,
  Matcher,
  matchesAll,
  toLabelList,
  toLabelObject,
} from "../series/internal.ts";
import { alertBody, fingerprintOf, type Notice } from "./notice.ts";
import { matchersOf, type Notifier, type Silence } from "./notifier.ts";
import { parseMatchers } from "./routing.ts";

/** The paths, as the source of a regular expression. */
export const ALERTMANAGER_PATH =
  "/api/v2/(alerts|alerts/groups|receivers|status|silences|silence/[^/]+)";
const MAX_ALERTS = 100_000, MAX_SILENCES = 10_000, MAX_BODY_BYTES = 4 * 2 ** 20;
const SILENCE_RETENTION_MS = 5 * 86_400_000;

type Endpoint = (notifier: Notifier, request: Input, nowMs: number) => unknown;
type Input = { body: Settings; query: URLSearchParams; id: string };

/** Go's zero time stands for none. */
function timeOf(json: Settings, key: string, fallbackMs: number): number {
  const parse = (text: string) => /^\d{4}-\d\d-\d\dT/.test(text) && Date.parse(text) || undefined;
  const timeMs = json.value(key, fallbackMs, "a time such as 2026-01-31T12:00:00Z", parse);
  return timeMs > 0 ? timeMs : fallbackMs;
}

const postAlerts: Endpoint = (notifier, { body }, nowMs) => {
  if (!notifier.routing) throw new Failure(503, "unavailable", "there is no alertmanager.yml");
  const notices = body.children("body", undefined).map((alert): Notice => {
    const pairs = (key: string) => toLabelList(Object.fromEntries(alert.pairs(key)));
    const endMs = timeOf(alert, "endsAt", nowMs + notifier.routing!.resolveMs);
    const startMs = timeOf(alert, "startsAt", Math.min(nowMs, endMs)), labels = pairs("labels");
    if (labels.length === 0 || endMs < startMs) {
      alert.fail("", "no labels, or an end before the start");
    }
    const annotations = pairs("annotations"), generatorUrl = alert.text("generatorURL", "");
    return { labels, annotations, startMs, endMs, isResolved: endMs <= nowMs, generatorUrl };
  });
  if (notifier.alerts.size > MAX_ALERTS) throw new Failure(503, "unavailable", "too many alerts");
  notifier.put(notices);
};

/** Returns the function that keeps the alerts that a query asks for, as the API shows them. */
function selector(
  notifier: Notifier,
  query: URLSearchParams,
): (notices: readonly Notice[]) => object[] {
  const matchers = query.getAll("filter").flatMap(parseMatchers), mutingOf = notifier.muting();
  const isWanted = receiverTest(query);
  return (notices) =>
    notices.filter(({ labels }) => matchesAll(matchers, labels)).flatMap((notice) => {
      const { labels, startMs } = notice, { silencedBy, inhibitedBy } = mutingOf(labels);
      const silenced = silencedBy.length > 0, inhibited = inhibitedBy.length > 0;
      const kinds = { silenced, inhibited, active: !silenced && !inhibited };
      if (Object.entries(kinds).some(([name, is]) => is && query.get(name) === "false")) return [];
      const receivers = notifier.routesOf(labels).map(({ receiver }) => ({ name: receiver }));
      if (query.get("receiver") && !receivers.some(({ name }) => isWanted(name))) return [];

      const status = {
        state: kinds.active ? "active" : "suppressed",
        silencedBy,
        inhibitedBy,
        mutedBy: [],
      };
      const details = { fingerprint: fingerprintOf(labels), updatedAt: formatApiTime(startMs) };
      return [{ ...alertBody(notice), ...details, receivers, status }];
    });
}

/** The parameter `receiver` is a regular expression. */
function receiverTest(query: URLSearchParams): (name: string) => boolean {
  const matcher = new Matcher("receiver", "=~", query.get("receiver") || ".*");
  return (name) => matchesAll([matcher], ["receiver", name]);
}

const getAlerts: Endpoint = (notifier, { query }) => selector(notifier, query)(notifier.firing());

const getGroups: Endpoint = (notifier, { query }) => {
  const select = selector(notifier, query);
  const isWanted = receiverTest(query);
  return notifier.groups().filter(({ receiver }) => isWanted(receiver))
    .sort((a, b) => compareLabels(a.labels, b.labels) || compareText(a.receiver, b.receiver))
    .map(({ labels, receiver, alerts }) => ({
      labels: toLabelObject(labels),
      receiver: { name: receiver },
      alerts: select(alerts),
    }))
    .filter(({ alerts }) => alerts.length > 0);
};

const getReceivers: Endpoint = ({ routing }) =>
  [...routing?.receivers.keys() ?? []].map((name) => ({ name }));

const getStatus: Endpoint = ({ routing, startedAtMs }) => ({
  cluster: { status: "disabled", peers: [] },
  config: { original: routing?.text() ?? "" },
  uptime: formatApiTime(startedAtMs),
  versionInfo: {
    version: ALERTMANAGER_VERSION,
    revision: "",
    branch: "",
    buildUser: "groundwork",
    buildDate: "",
    goVersion: "",
  },
});

function withStatus(silence: Silence, nowMs: number): unknown {
  const now = formatApiTime(nowMs), { startsAt, endsAt } = silence;
  const state = now >= endsAt ? "expired" : now < startsAt ? "pending" : "active";
  return { ...silence, status: { state } };
}

function find({ silences }: Notifier, id: string): Silence {
  const found = silences.find((it) => it.id === id);
  if (found) return found;
  throw new Failure(404, "not_found", "silence not found");
}

/** Stores a silence in place of the one with its id, and forgets those that ended long ago. */
function save(notifier: Notifier, silence: Silence, nowMs: number): void {
  const oldest = formatApiTime(nowMs - SILENCE_RETENTION_MS);
  const others = notifier.silences.filter(({ id, endsAt }) => id !== silence.id && endsAt > oldest);
  if (others.length >= MAX_SILENCES) throw new Error("there are too many silences");
  notifier.setSilences([...others, { ...silence, updatedAt: formatApiTime(nowMs) }]);
}

const postSilence: Endpoint = (notifier, { body }, nowMs) => {
  const json = body.child("body", undefined);
  const old = json.text("id", "") ? find(notifier, json.text("id")) : undefined;
  const id = old?.id ?? crypto.randomUUID();
  const matchers = json.children("matchers", undefined).map((it) => {
    const isRegex = it.flag("isRegex", false), isEqual = it.flag("isEqual", true);
    return { name: it.text("name"), value: it.text("value", ""), isRegex, isEqual };
  });
  if (matchesAll(matchersOf(matchers), [])) {
    json.fail("matchers", "one must not match the empty string");
  }
  // A silence that has begun keeps its start when it is changed.
  const earliestMs = old && Date.parse(old.endsAt) > nowMs
    ? Math.min(Date.parse(old.startsAt), nowMs)
    : nowMs;
  const startsAt = formatApiTime(Math.max(timeOf(json, "startsAt", 0), earliestMs));
  const endsAt = formatApiTime(timeOf(json, "endsAt", 0));
  if (endsAt <= startsAt || endsAt <= formatApiTime(nowMs)) {
    json.fail("endsAt", "expected a time after now and after the start");
  }
  const createdBy = json.text("createdBy", ""), comment = json.text("comment", "");
  save(notifier, { id, matchers, startsAt, endsAt, createdBy, comment }, nowMs);
  return { silenceID: id };
};

const endSilence: Endpoint = (notifier, { id }, nowMs) => {
  const old = find(notifier, id),
    atMostNow = (time: string) => [time, formatApiTime(nowMs)].sort()[0]!;
  save(
    notifier,
    { ...old, startsAt: atMostNow(old.startsAt), endsAt: atMostNow(old.endsAt) },
    nowMs,
  );
};

/** As in Alertmanager, a filter selects the silences that have its matchers. */
const getSilences: Endpoint = ({ silences }, { query }, nowMs) => {
  const wanted = query.getAll("filter").flatMap(parseMatchers).map(String);
  const has = (it: Silence) =>
    wanted.every((one) => matchersOf(it.matchers).map(String).includes(one));
  return silences.filter(has).map((it) => withStatus(it, nowMs));
};

const ENDPOINTS: Readonly<Record<string, Record<string, Endpoint>>> = {
  alerts: { GET: getAlerts, POST: postAlerts },
  groups: { GET: getGroups },
  receivers: { GET: getReceivers },
  status: { GET: getStatus },
  silences: { GET: getSilences, POST: postSilence },
  silence: { GET: (it, { id }, nowMs) => withStatus(find(it, id), nowMs), DELETE: endSilence },
};

/** Responds to a request whose path matches {@linkcode ALERTMANAGER_PATH}. */
export async function respondAsAlertmanager(notifier: Notifier, call: Call): Promise<Response> {
  const [first = "", id = ""] = call.url.pathname.split("/").slice(3), { method } = call.request;
  const name = first === "alerts" && id ? id : first;
  call.allowMethods(Object.keys(ENDPOINTS[name]!));
  call.maxBytes = Math.min(call.maxBytes, MAX_BODY_BYTES);
  try {
    const json = JSON.parse(
      method === "POST" ? new TextDecoder().decode(await call.plainBody()) : "0",
    );
    const origin = { name: "the request", folder: "" }, query = call.url.searchParams;
    const body = new Settings(toTree({ body: json }, origin.name), undefined, origin);
    const result = ENDPOINTS[name]![method]!(notifier, { body, query, id }, notifier.clock.now());
    return result === undefined ? new Response(null) : Response.json(result);
  } catch (error) {
    const status = error instanceof Failure ? error.status : isDiskFull(error) ? 503 : 400;
    return Response.json(messageOf(error), { status });
  }
}
