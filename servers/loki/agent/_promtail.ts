/** Promtail's configuration file, turned into the agent's own. */
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { resolve } from "@std/path";
import { type Keys, Settings, SettingsError, type Tree } from "../../common/yaml/settings.ts";
import { readRelabeller, toLabelList, toLabelObject } from "../../series/internal.ts";
import { AGGREGATOR_KEYS, readAggregator } from "./_aggregator.ts";
import { type AgentConfig, loadTree, readLimits, readSource, type Source } from "./_config.ts";
import type { Details, Pairs } from "./_entries.ts";
import { readStages, StagedEntry } from "./_stages.ts";

const HTTP: Keys = [
  { ignored: "follow_redirects" },
  { ignored: "enable_http2" },
  { unsupported: "oauth2" },
  { unsupported: "proxy_url" },
  { unsupported: "no_proxy" },
  { unsupported: "http_headers" },
];
const DISCOVERY = [
  "kubernetes",
  "file",
  "dns",
  "consul",
  "consulagent",
  "digitalocean",
  "dockerswarm",
  "serverset",
  "nerve",
  "marathon",
  "gce",
  "ec2",
  "openstack",
  "azure",
  "triton",
];
/** The ignored keys only tune Promtail's insides. */
const KEYS = {
  top: [
    "client",
    "clients",
    "positions",
    "scrape_configs",
    "limits_config",
    "target_config",
    { ignored: "server" },
    { ignored: "global" },
    { ignored: "options" },
    { ignored: "tracing" },
    { ignored: "wal" },
  ],
  positions: ["filename", { ignored: "sync_period" }, { ignored: "ignore_invalid_yaml" }],
  target_config: [{ ignored: "sync_period" }, { unsupported: "stdin", unless: "false" }],
  limits_config: [
    { ignored: "readline_rate" },
    { ignored: "readline_burst" },
    { ignored: "readline_rate_drop" },
    { ignored: "max_line_size_truncate" },
    { unsupported: "readline_rate_enabled", unless: "false" },
    { unsupported: "max_streams", unless: "0" },
    { unsupported: "max_line_size", unless: "0" },
  ],
  client: [
    "url",
    "tenant_id",
    "external_labels",
    "basic_auth",
    "bearer_token",
    "bearer_token_file",
    "authorization",
    "tls_config",
    { ignored: "name" },
    { ignored: "batchwait" },
    { ignored: "batchsize" },
    { ignored: "backoff_config" },
    { ignored: "timeout" },
    { ignored: "drop_rate_limited_batches" },
    { ignored: "stream_lag_labels" },
    { unsupported: "headers" },
    ...HTTP,
  ],
  basic_auth: ["username", "password", "password_file", { unsupported: "username_file" }],
  authorization: ["credentials", "credentials_file", { unsupported: "type", unless: "Bearer" }],
  tls_config: [
    "ca_file",
    "cert_file",
    "key_file",
    { ignored: "min_version" },
    { ignored: "max_version" },
    { unsupported: "insecure_skip_verify", unless: "false" },
    { unsupported: "server_name" },
    { unsupported: "ca" },
    { unsupported: "cert" },
    { unsupported: "key" },
  ],
  job: [
    "job_name",
    "pipeline_stages",
    "relabel_configs",
    "static_configs",
    "journal",
    "syslog",
    "docker_sd_configs",
    "encoding",
    "decompression",
    { unsupported: "gcplog" },
    { unsupported: "loki_push_api" },
    { unsupported: "windows_events" },
    { unsupported: "kafka" },
    { unsupported: "azure_event_hubs" },
    { unsupported: "gelf" },
    { unsupported: "cloudflare" },
    { unsupported: "heroku_drain" },
    ...DISCOVERY.map((kind) => ({ unsupported: `${kind}_sd_configs` })),
  ],
  decompression: [
    { ignored: "enabled" },
    { ignored: "initial_delay" },
    { unsupported: "format", unless: "gz" },
  ],
  journal: ["max_age", "json", "labels", "path", "matches"],
  syslog: [
    "listen_address",
    "listen_protocol",
    "label_structured_data",
    "labels",
    "use_incoming_timestamp",
    { ignored: "idle_timeout" },
    { ignored: "max_message_length" },
    { ignored: "syslog_format" },
    { unsupported: "use_rfc5424_message", unless: "false" },
    { unsupported: "tls_config" },
  ],
  docker: [
    "host",
    "filters",
    { ignored: "refresh_interval" },
    { ignored: "port" },
    { ignored: "host_networking_host" },
    { ignored: "match_first_network" },
    { unsupported: "basic_auth" },
    { unsupported: "authorization" },
    { unsupported: "bearer_token" },
    { unsupported: "bearer_token_file" },
    { unsupported: "tls_config" },
    ...HTTP,
  ],
} satisfies Record<string, Keys>;
/** The first part of the labels that `relabel_configs` see, by the kind of source. */
const PREFIXES = { journal: "__journal_", syslog: "__syslog_", docker: "__meta_docker_container_" };
const PRIORITIES = "emerg alert crit error warning notice info debug".split(" ");

function pairsOf(settings: Settings, key = "labels"): Pairs {
  return Object.fromEntries(settings.pairs(key).sort());
}

function withoutInternal(labels: Pairs): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([name]) => !name.startsWith("__")));
}

function readClient(client: Settings, i: number) {
  const url = client.attempt("url", () => new URL(client.text("url")));
  const parts = (["basic_auth", "authorization", "tls_config"] as const)
    .map((key) => client.child(key, KEYS[key]));
  const first = (...keys: string[]) =>
    [client, ...parts].flatMap((part) => keys.map((key) => part.text(key, ""))).find(Boolean);
  const all = {
    url: url.origin + url.pathname.replace(/\/api\/prom\/push$/, "") + url.search,
    id: `${url.host}-${first("tenant_id") ?? ""}${i > 0 ? i : ""}`,
    tenant: first("tenant_id"),
    username: first("username") ?? decodeURIComponent(url.username),
    token: first("password", "bearer_token", "credentials") ?? decodeURIComponent(url.password),
    token_file: first("password_file", "bearer_token_file", "credentials_file"),
    ...Object.fromEntries(["ca_file", "cert_file", "key_file"].map((key) => [key, first(key)])),
  };
  const tree = Object.fromEntries(Object.entries(all).filter(([, value]) => value)) as Tree;
  return readAggregator(new Settings(tree, AGGREGATOR_KEYS, client.origin, `clients[${i}]`));
}

function readJob(job: Settings, place: string, stateDir: string, external: Pairs): Source[] {
  const steps = readStages(job, "pipeline_stages"), rule = steps.findLast((it) => it.rule)?.rule;
  steps.push(({ labels }) => {
    for (const name of Object.keys(labels)) if (name.startsWith("__")) delete labels[name];
    Object.assign(labels, { ...external, ...labels });
  });
  const relabeller = readRelabeller(job, "relabel_configs");
  const relabel = (labels: Pairs) => toLabelObject(relabeller(toLabelList(labels)) ?? []);
  const sourceOf = (tree: Tree, rest: object): Source => {
    const source = readSource(tree, place, new Settings(null, [], job.origin), stateDir);
    return { ...source, multiline: rule, job: job.text("job_name", ""), ...rest } as Source;
  };
  const input = (kind: keyof typeof PREFIXES, settings: Settings, tree: Tree) => {
    const fixed = pairsOf(settings), isJson = settings.flag("json", false);
    const usesTime = settings.flag("use_incoming_timestamp", kind !== "syslog");
    const hasData = settings.flag("label_structured_data", false);
    const refine = (
      { meta = {}, line, stamp, isPiece, stream: writer }: Details,
      nowMs: number,
    ) => {
      const known = { ...meta, priority_keyword: PRIORITIES[Number(meta.PRIORITY)] ?? "" };
      const named = Object.entries(known).filter(([it]) => hasData || !it.startsWith("message_sd_"))
        .map((
          [it, value],
        ) => [PREFIXES[kind] + (kind === "journal" ? it.toLowerCase() : it), value]);
      const all = relabel({ ...Object.fromEntries(named), ...fixed });
      const entry = new StagedEntry(steps, withoutInternal(all), nowMs);
      entry.isDropped = Object.keys(all).length === 0;
      entry.line = isJson ? JSON.stringify(meta, Object.keys(meta).sort()) : line!;
      return Object.assign(entry, { writer, isPiece: isPiece && !isJson }, usesTime && { stamp });
    };
    return sourceOf(tree, { refine });
  };
  // As in Promtail, these two exclude other inputs.
  if (job.has("journal")) {
    const own = job.child("journal", KEYS.journal), journal = own.text("path", "") || "system";
    const matches = own.text("matches", "").match(/\S+/g) ?? [];
    return [input("journal", own, { journal, matches, max_age: own.text("max_age", "7h") })];
  }
  if (job.has("syslog")) {
    const own = job.child("syslog", KEYS.syslog), protocol = own.text("listen_protocol", "tcp");
    const syslog = own.text("listen_address").replace(/^:/, "0.0.0.0:");
    return [input("syslog", own, { syslog, protocol })];
  }
  job.child("decompression", KEYS.decompression);
  const sources = job.children("docker_sd_configs", KEYS.docker).map((own) => {
    const filters = own.children("filters", ["name", "values"])
      .flatMap((it) => it.texts("values").map((value) => `${it.text("name")}=${value}`));
    return input("docker", own, { docker: own.text("host"), filters });
  });
  for (const group of job.children("static_configs", ["targets", "labels"])) {
    const target = relabel({ __address__: group.texts("targets")[0] ?? "", ...pairsOf(group) });
    const { __path__: path, __path_exclude__: exclude, __host__: host = hostname() } = target;
    if (!path || host !== hostname()) continue;
    const labels = withoutInternal(target), encoding = job.text("encoding", "") || null;
    const unwrap = (line: string, nowMs: number, filename = "") =>
      new StagedEntry(steps, { ...labels, filename }, nowMs).resume(line, "unwrapped");
    sources.push(sourceOf({ path, exclude: exclude ? [exclude] : [], encoding }, { unwrap }));
  }
  return sources;
}

/** @throws {SettingsError} With all that is wrong or not supported. */
export function readPromtail(tree: Tree, { name }: Settings["origin"]): AgentConfig {
  const ignored: string[] = [], problems: string[] = [];
  const origin = { name, folder: resolve("."), ignored, problems };
  const top = new Settings(tree, KEYS.top, origin), own = top.child("positions", KEYS.positions);
  const path = resolve(own.text("filename", "/var/log/positions.yaml"));
  const stateDir = `${path}.groundwork`, saved = existsSync(path) ? loadTree(path)[0] : null;
  const inherited = new Map(new Settings(saved, undefined, origin).pairs("positions"));
  for (const key of ["target_config", "limits_config"] as const) top.child(key, KEYS[key]);
  const clients = top.children("clients", KEYS.client);
  if (top.has("client") || clients.length === 0) clients.push(top.child("client", KEYS.client));
  const aggregators = clients.flatMap((it, i) => it.collect(() => readClient(it, i)) ?? []);
  const [external, ...others] = clients.map((it) => pairsOf(it, "external_labels"));
  if (others.some((it) => JSON.stringify(it) !== JSON.stringify(external))) {
    problems.push("clients: they must all have the same external_labels");
  }
  const sources = top.children("scrape_configs", KEYS.job).flatMap((job, i) =>
    job.collect(() => readJob(job, `scrape_configs[${i}]`, stateDir, external!)) ?? []
  );
  if (sources.length + problems.length === 0) problems.push("no job has anything to read");
  const lines = problems.map((it) => `\n  ${it.replace(`Cannot load ${name}: `, "")}`);
  if (lines.length > 0) throw new SettingsError(`Cannot load ${name}:${lines.join("")}`);
  const limits = readLimits(new Settings(null, [], origin));
  return { name: hostname(), stateDir, sources, aggregators, limits, inherited, ignored };
}
