/** `alertmanager.yml`: https://prometheus.io/docs/alerting/latest/configuration/ */
import { resolve } from "@std/path";
import { stringify } from "@std/yaml";
import type { ContainerView } from "../common/cli/container_view.ts";
import {
  type Keys,
  originOf,
  readText,
  Settings,
  toTree,
  type Tree,
  withoutNulls,
} from "../common/yaml/settings.ts";
import { compareText, quote } from "../../_internal/go_text.ts";
import { type LabelList, Matcher, matchesAll, type MatchOperator } from "../series/internal.ts";
import { GLOBAL_KEYS, readReceivers } from "./_receivers.ts";
import { readTimeIntervals, type TimeInterval } from "./_time_intervals.ts";

export type Route = typeof DEFAULTS & {
  matchers: Matcher[];
  continues: boolean;
  routes: Route[];
  isMuted: TimeInterval;
};
/** The names that routes can refer to. */
type Defined = { receivers: ReadonlyMap<string, unknown>; intervals: Map<string, TimeInterval[]> };
export type Routing = ReturnType<typeof loadRouting>;

const KEYS: Keys = [
  "global",
  "route",
  "receivers",
  "inhibit_rules",
  "templates",
  "time_intervals",
  "mute_time_intervals",
  { ignored: "tracing" },
  { unsupported: "event_recorder" },
];
const ROOT_KEYS: Keys = [
  "receiver",
  "group_by",
  "group_wait",
  "group_interval",
  "repeat_interval",
  "routes",
  { unsupported: "labels" },
];
const ROUTE_KEYS: Keys = [
  ...ROOT_KEYS,
  "matchers",
  "match",
  "match_re",
  "continue",
  "mute_time_intervals",
  "active_time_intervals",
];
const INHIBITION_KEYS: Keys = [
  "name",
  "equal",
  "source_matchers",
  "source_match",
  "source_match_re",
  "target_matchers",
  "target_match",
  "target_match_re",
];
/** The settings that routes inherit. `key` has the matchers on the way, for the keys of groups. */
const DEFAULTS = {
  key: "",
  receiver: "",
  groupBy: [] as string[],
  waitMs: 30_000,
  intervalMs: 300_000,
  repeatMs: 4 * 3_600_000,
};
const SECRET = /(?:password|secret|_key|token)$/;
const SECRET_URL = /^(?:(?:slack_)?api_|pagerduty_)?url$/;
const SECRET_PART = /(?:http_config|tls_config|^payload)$/;
const MATCHER = /\s*([^\s=!~,"{}]+)\s*(=~|!~|!=|=)\s*(?:"((?:[^"\\]|\\.)*)"|([^,"]*?))\s*(?:,|$)/sy;

/** Parses Alertmanager's `{a="b", c=~d}`, in which braces and quotes are optional. */
export function parseMatchers(source: string): Matcher[] {
  const text = source.trim().replace(/^\{(.*)\}$/s, "$1").trim(), matchers: Matcher[] = [];
  for (MATCHER.lastIndex = 0; MATCHER.lastIndex < text.length;) {
    const [, name, operator, quoted, bare] = MATCHER.exec(text) ?? [];
    if (name === undefined) throw new Error(`${quote(source)} is not a matcher such as team="ops"`);
    const value = (quoted ?? bare!).replace(/\\([n"\\])/g, (_, it) => it === "n" ? "\n" : it);
    matchers.push(new Matcher(name, operator as MatchOperator, value));
  }
  return matchers;
}

function readMatchers(settings: Settings, prefix = ""): Matcher[] {
  const pairs = (key: string) => settings.pairs(prefix + key);
  return settings.attempt("", () => [
    ...pairs("match").map(([name, value]) => new Matcher(name, "=", value)),
    ...pairs("match_re").map(([name, value]) => new Matcher(name, "=~", `^(?:${value})$`)),
    ...settings.texts(`${prefix}matchers`).flatMap(parseMatchers),
  ]).sort((a, b) => compareText(a.name, b.name) || compareText(a.value, b.value));
}

function readRoute(settings: Settings, parent: typeof DEFAULTS, defined: Defined): Route {
  const missing = (key: string, name: string) =>
    settings.fail(key, `${quote(name)} is not defined`);
  const matchers = readMatchers(settings);
  const receiver = settings.text("receiver", "") || parent.receiver || settings.text("receiver");
  if (!defined.receivers.has(receiver)) missing("receiver", receiver);
  const own = {
    key: `${parent.key && `${parent.key}/`}{${matchers.join()}}`,
    receiver,
    groupBy: settings.has("group_by") ? settings.texts("group_by") : parent.groupBy,
    waitMs: settings.durationMs("group_wait", parent.waitMs),
    intervalMs: settings.durationMs("group_interval", parent.intervalMs),
    repeatMs: settings.durationMs("repeat_interval", parent.repeatMs),
  };
  if (!own.intervalMs || !own.repeatMs) settings.fail("", "an interval cannot be zero");
  const routes = settings.children("routes", ROUTE_KEYS)
    .map((child) => readRoute(child, own, defined));
  const [muted, active] = ["mute_time_intervals", "active_time_intervals"].map((key) =>
    settings.texts(key).flatMap((name) => defined.intervals.get(name) ?? missing(key, name))
  ) as [TimeInterval[], TimeInterval[]];
  const isMuted = (timeMs: number) =>
    muted.some((it) => it(timeMs)) || (active.length > 0 && !active.some((it) => it(timeMs)));
  return { ...own, matchers, continues: settings.flag("continue", false), routes, isMuted };
}

function withoutSecrets(tree: Tree, key: string): Tree {
  if (Array.isArray(tree)) return tree.map((item) => withoutSecrets(item, key));
  if (typeof tree === "string") {
    // `amtool` parses the file, and needs a URL to be one.
    return SECRET_URL.test(key) ? "http://secret.invalid/" : SECRET.test(key) ? "<secret>" : tree;
  }
  return tree && Object.fromEntries(
    Object.entries(tree).filter(([name]) => !SECRET_PART.test(name))
      .map(([name, value]) => [name, withoutSecrets(value, name)]),
  );
}

function textOf(file: Settings): string {
  const parts = file.keys().filter((key) => key !== "tracing").map((key) => {
    const hasSecrets = key === "global" || key === "receivers";
    return [key, hasSecrets ? withoutSecrets(file.tree(key), key) : file.tree(key)];
  });
  return stringify(withoutNulls(Object.fromEntries(parts)), { schema: "failsafe", lineWidth: -1 });
}

/** Reads a file, or an object with the same keys. `ignored` receives those that have no effect. */
export function loadRouting(source: string | object, ignored: string[], view?: ContainerView) {
  const isFile = typeof source === "string", name = isFile ? source : "the option alertmanager";
  const origin = { ...isFile ? originOf(name, view) : { name, folder: resolve(".") }, ignored };
  const file = new Settings(toTree(isFile ? readText(name) : source, name), KEYS, origin);
  const global = file.child("global", GLOBAL_KEYS), receivers = readReceivers(file, global);
  const intervals = readTimeIntervals(file);
  return {
    root: readRoute(file.child("route", ROOT_KEYS), DEFAULTS, { receivers, intervals }),
    receivers,
    inhibitions: file.children("inhibit_rules", INHIBITION_KEYS).map((rule) => ({
      source: readMatchers(rule, "source_"),
      target: readMatchers(rule, "target_"),
      equal: rule.texts("equal"),
    })),
    resolveMs: global.durationMs("resolve_timeout") || 300_000,
    /** The file as YAML, without its secrets. */
    text: () => textOf(file),
  };
}

/** The deepest routes that an alert matches. Among siblings the first wins, unless it continues. */
export function routesOf(route: Route, labels: LabelList): Route[] {
  const matching = route.routes.filter(({ matchers }) => matchesAll(matchers, labels));
  const taken = matching.slice(0, matching.findIndex((it) => !it.continues) + 1 || undefined);
  return taken.length > 0 ? taken.flatMap((child) => routesOf(child, labels)) : [route];
}
