/** The endpoints about the cluster, its health and its sizes. */
import { type Call, type Context, type Endpoint, Reply } from "./_call.ts";
import { classOf, remarkOn } from "./_classes.ts";
import { ACKNOWLEDGED } from "./_creation.ts";
import { illegal } from "./_failure.ts";
import { stateOf } from "./_names.ts";
import { dictionary, own, readAll } from "./_reader.ts";
import { flattened, shownSettings } from "./_settings.ts";
import type { Figures } from "./_shards.ts";
import { matchesAny } from "./_source.ts";

type Row = Record<string, string | number | { bytes: number } | null>;

export const CLUSTER = "groundwork";
export const ROLES = ["data", "ingest", "master"];
const UNITS = ["b", "kb", "mb", "gb", "tb"];
const SHORT_COLUMNS = { h: "health", s: "status", i: "index", dc: "docs.count", ss: "store.size" };
const IMPLEMENTED_SETTINGS = ["action.auto_create_index", "action.destructive_requires_name"];

const CLUSTER_DEFAULTS = {
  "action.auto_create_index": true,
  "cluster.routing.allocation.disk.threshold_enabled": false,
};
/** The columns of `_cat/nodes` for which there are no figures. */
const UNMEASURED = ["diskUsed", "diskTotal", "diskUsedPercent", "fileDescriptorMax"];

export const root: Endpoint = ({ dialect }, { cluster }) => ({
  name: `node-${cluster.place}`,
  cluster_name: CLUSTER,
  cluster_uuid: "_na_",
  version: {
    ...dialect.lineage,
    build_type: CLUSTER,
    build_hash: "unknown",
    build_date: "1970-01-01T00:00:00.000Z",
    build_snapshot: false,
  },
  tagline: dialect.isOpenSearch
    ? "The OpenSearch Project: https://opensearch.org/"
    : "You Know, for Search",
});

function nodeCounts(total: number): object {
  return { total, successful: total, failed: 0 };
}

/** The addresses of all servers, for clients that sniff, whichever the path selects. */
export const nodes: Endpoint = ({ url, dialect }, { cluster }) => ({
  _nodes: nodeCounts(cluster.nodes.length),
  cluster_name: CLUSTER,
  nodes: Object.fromEntries(cluster.nodes.map((node) => {
    const { hostname, port, protocol } = new URL(cluster.urls[node] ?? url);
    const http = { publish_address: `${hostname}:${port || (protocol === "http:" ? 80 : 443)}` };
    const name = `node-${node}`;
    return [name, {
      name,
      host: hostname,
      ip: hostname,
      version: dialect.number,
      roles: ROLES,
      http,
      plugins: [],
    }];
  })),
});

export function sumFigures(all: Figures[]): Figures {
  const of = (name: keyof Figures) => all.reduce((total, figures) => total + figures[name], 0);
  return {
    documents: of("documents"),
    deleted: of("deleted"),
    sizeBytes: of("sizeBytes"),
    segments: of("segments"),
    flushes: of("flushes"),
    flushMs: of("flushMs"),
  };
}

async function survey(call: Call, { cluster }: Context) {
  const names = call.indexes();
  const { results, counts } = await cluster.each(names, "figures", (index) => ({ index }));
  const indexes = names.map((name, at) => ({
    name,
    health: results[at]!.length === cluster.nodes.length ? "green" : "red",
    ...sumFigures(results[at]!),
  }));
  return { indexes, counts };
}

async function healthOf(call: Call, context: Context) {
  const { cluster } = context;
  const [{ counts }, pings] = await Promise.all([
    survey(call, context),
    Promise.allSettled(cluster.nodes.map((node) => cluster.call(node, "ping", null))),
  ]);
  const present = pings.filter(({ status }) => status === "fulfilled").length;
  const isWhole = counts.failed === 0 && present === pings.length && !context.catalog.problem();
  return {
    cluster_name: CLUSTER,
    status: isWhole ? "green" : "red",
    timed_out: false,
    number_of_nodes: present,
    number_of_data_nodes: present,
    active_primary_shards: counts.successful,
    active_shards: counts.successful,
    relocating_shards: 0,
    initializing_shards: 0,
    unassigned_shards: counts.failed,
    unassigned_primary_shards: counts.failed,
    delayed_unassigned_shards: 0,
    number_of_pending_tasks: 0,
    number_of_in_flight_fetch: 0,
    task_max_waiting_in_queue_millis: 0,
    active_shards_percent_as_number: counts.total ? 100 * counts.successful / counts.total : 100,
  };
}

export const health: Endpoint = async (call, context) => {
  const wanted = call.parameters.choice("wait_for_status", "green", "yellow", "red") ?? "red";
  call.parameters.choice("level", "cluster");
  const body = await healthOf(call, context);
  const [, relation = "", count] =
    /^([<>]?=?)(\d+)$/.exec(call.parameters.string("wait_for_nodes") ?? ">=1") ?? [];
  if (count === undefined) {
    throw illegal("[wait_for_nodes] must be a number, or one behind <, <=, > or >=");
  }
  const side = ["<", "=", ">"][1 + Math.sign(body.number_of_nodes - Number(count))]!;
  const isLate = (body.status === "red" && wanted !== "red") || !(relation || "=").includes(side);
  return Reply.of({ ...body, timed_out: isLate }, isLate ? 408 : 200);
};

function shownFigures(
  { documents, deleted, sizeBytes, segments, flushes, flushMs }: Figures,
): object {
  return {
    docs: { count: documents, deleted },
    store: { size_in_bytes: sizeBytes },
    segments: { count: segments },
    flush: { total: flushes, periodic: 0, total_time_in_millis: flushMs },
  };
}

export const stats: Endpoint = async (call, context) => {
  const { indexes, counts } = await survey(call, context);
  const shown = (figures: Figures) => ({
    primaries: shownFigures(figures),
    total: shownFigures(figures),
  });
  const indices = dictionary(indexes.map((index) => {
    const { name, health } = index;
    return [name, {
      uuid: context.catalog.info(name).uuid,
      health,
      status: stateOf(context.catalog, name),
      ...shown(index),
    }];
  }));
  return { _shards: counts, _all: shown(sumFigures(indexes)), indices };
};

export const clusterStats: Endpoint = async (call, context) => {
  const { indexes } = await survey(call, context);
  return {
    _nodes: nodeCounts(context.cluster.nodes.length),
    cluster_name: CLUSTER,
    indices: { count: indexes.length, ...shownFigures(sumFigures(indexes)) },
    nodes: { count: { total: context.cluster.nodes.length }, versions: [call.dialect.number] },
  };
};

/** The figures of this server, whichever the path selects. */
export const nodeStats: Endpoint = async (_, { catalog, cluster, clock, counts }) => {
  const own = await Promise.allSettled(
    catalog.names().map((index) => cluster.call(cluster.place, "figures", { index })),
  );
  const figures = sumFigures(
    own.flatMap((result) => result.status === "fulfilled" ? result.value : []),
  );
  const indices = {
    ...shownFigures(figures),
    indexing: { index_total: counts.documentsWritten },
    search: { query_total: counts.searches },
  };
  const name = `node-${cluster.place}`;
  return {
    _nodes: nodeCounts(1),
    cluster_name: CLUSTER,
    nodes: { [name]: { timestamp: clock.now(), name, roles: ROLES, indices } },
  };
};

export const getClusterSettings: Endpoint = ({ parameters, dialect }, { catalog }) => {
  const requiresName = dialect.isAtLeast({ elasticsearch: "8" });
  const isFlat = parameters.boolean("flat_settings") ?? false;
  return {
    persistent: shownSettings(catalog.state.settings, "", isFlat),
    transient: shownSettings(catalog.transient, "", isFlat),
    defaults: parameters.boolean("include_defaults")
      ? shownSettings(
        { ...CLUSTER_DEFAULTS, "action.destructive_requires_name": requiresName },
        "",
        isFlat,
      )
      : undefined,
  };
};

export const putClusterSettings: Endpoint = async (call, context) => {
  const change = readAll("cluster settings", await call.json(), (body) => ({
    persistent: flattened(body.object("persistent") ?? {}),
    transient: flattened(body.object("transient") ?? {}),
  }));
  for (const [name, value] of [change.persistent, change.transient].flatMap(Object.entries)) {
    if (
      IMPLEMENTED_SETTINGS.includes(name) || classOf("cluster_settings", name, value) === "tuning"
    ) continue;
    throw illegal(
      `setting [${name}] is not supported: ${remarkOn("cluster_settings", name, value)}`,
    );
  }
  await context.cluster.change({ type: "cluster", ...change });
  return { ...ACKNOWLEDGED, ...await getClusterSettings(call, context) };
};

function cellText(cell: Row[string], unit: string | undefined): string {
  if (cell === null) return "";
  if (typeof cell !== "object") return `${cell}`;
  if (unit) return `${Math.floor(cell.bytes / 1024 ** UNITS.indexOf(unit))}`;
  const power = Math.max(0, UNITS.findLastIndex((_, at) => cell.bytes >= 1024 ** at));
  return `${Math.floor(cell.bytes / 1024 ** power * 10) / 10}${UNITS[power]}`;
}

/** Responds with a table of `_cat`, as text or JSON. */
function table({ parameters, request }: Call, columns: string[], rows: Row[]): object {
  const known = (name: string) => {
    const found = columns.filter((column) =>
      matchesAny([own(SHORT_COLUMNS, name) ?? name], column)
    );
    if (found.length > 0) return found;
    throw illegal(`there is no column [${name}]; the columns are ${columns.join(", ")}`);
  };
  const shown = parameters.commas("h")?.flatMap(known) ?? columns;
  for (const criterion of parameters.commas("s")?.reverse() ?? []) {
    const [name, order] = criterion.split(":"), [column] = known(name!);
    const key = (row: Row) => (row[column!] as { bytes: number })?.bytes ?? row[column!];
    const sign = order === "desc" ? -1 : 1;
    rows.sort((one, other) => sign * (+(key(one) > key(other)) - +(key(one) < key(other))));
  }
  const unit = parameters.choice("bytes", ...UNITS),
    format = parameters.choice("format", "json", "text", "txt");
  const cells = rows.map((row) => shown.map((column) => cellText(own(row, column)!, unit)));
  if (format ? format === "json" : /^[^,]*json/.test(request.headers.get("accept") ?? "")) {
    return cells.map((row) => Object.fromEntries(row.map((cell, at) => [shown[at], cell || null])));
  }
  if (parameters.boolean("v")) cells.unshift(shown);
  const widths = shown.map((_, at) => Math.max(...cells.map((row) => row[at]!.length)));
  // floor-ignore: the layout is that of Elasticsearch's _cat
  const lines = cells.map((row) => row.map((cell, at) => cell.padEnd(widths[at]!)).join(" "));
  return new Reply(lines.map((line) => `${line.trimEnd()}\n`).join(""), 200, false);
}

export const catIndices: Endpoint = async (call, context) => {
  const wanted = call.parameters.choice("health", "green", "yellow", "red");
  const rows = (await survey(call, context)).indexes.map((index) => ({
    "health": index.health,
    "status": stateOf(context.catalog, index.name),
    "index": index.name,
    "uuid": context.catalog.info(index.name).uuid,
    "pri": context.cluster.nodes.length,
    "rep": 0,
    "docs.count": index.documents,
    "docs.deleted": index.deleted,
    "store.size": { bytes: index.sizeBytes },
    "pri.store.size": { bytes: index.sizeBytes },
  })).filter(({ health }) => health === (wanted ?? health));
  const columns =
    "health status index uuid pri rep docs.count docs.deleted store.size pri.store.size";
  return table(call, columns.split(" "), rows);
};

function timed(call: Call, { clock }: Context, cells: Row): object {
  const timestamp = new Date(clock.now()).toISOString().slice(11, 19);
  const row = { epoch: Math.floor(clock.now() / 1000), timestamp, ...cells };
  return table(call, Object.keys(row), [row]);
}

export const catHealth: Endpoint = async (call, context) => {
  const { status, number_of_nodes, active_shards, unassigned_shards } = await healthOf(
    call,
    context,
  );
  return timed(call, context, {
    "cluster": CLUSTER,
    status,
    "node.total": number_of_nodes,
    "node.data": number_of_nodes,
    "shards": active_shards,
    "pri": active_shards,
    "unassign": unassigned_shards,
  });
};

export const catCount: Endpoint = async (call, context) =>
  timed(call, context, { count: sumFigures((await survey(call, context)).indexes).documents });

export const catShards: Endpoint = async (call, { cluster }) => {
  const rows = await Promise.all(
    call.indexes().flatMap((index) =>
      cluster.nodes.map(async (shard) => {
        const figures = await cluster.call(shard, "figures", { index }).catch(() => undefined);
        const store = { bytes: figures?.sizeBytes ?? 0 };
        const state = figures ? "STARTED" : "UNASSIGNED";
        return {
          index,
          shard,
          prirep: "p",
          state,
          docs: figures?.documents ?? 0,
          store,
          node: `node-${shard}`,
        };
      })
    ),
  );
  return table(call, ["index", "shard", "prirep", "state", "docs", "store", "node"], rows);
};

export const catNodes: Endpoint = (call, { cluster }) => {
  const rows = cluster.nodes.map((node): Row => {
    const { hostname } = new URL(cluster.urls[node] ?? call.url);
    const name = `node-${node}`;
    const empty = Object.fromEntries(UNMEASURED.map((column) => [column, null]));
    return {
      id: name,
      name,
      role: "dim",
      host: hostname,
      ip: hostname,
      version: call.dialect.number,
      ...empty,
    };
  });
  return table(call, Object.keys(rows[0]!), rows);
};

export const catPlugins: Endpoint = (call) => table(call, ["name", "component", "version"], []);

export const catAliases: Endpoint = (call, { catalog }) => {
  const kinds = call.parameters.commas("expand_wildcards") ?? ["all"];
  const showsHidden = kinds.includes("all") || kinds.includes("hidden");
  const rows = catalog.names().flatMap((index) =>
    Object.entries(catalog.info(index).aliases)
      .filter(([, { is_hidden }]) => showsHidden || !is_hidden)
      .map(([alias, definition]) => ({
        "alias": alias,
        "index": index,
        "filter": definition.filter ? "*" : "-",
        "routing.index": definition.index_routing ?? "-",
        "routing.search": definition.search_routing ?? "-",
        "is_write_index": `${definition.is_write_index ?? "-"}`,
      }))
  ).filter(({ alias }) => matchesAny(call.path.name?.split(",") ?? ["*"], alias));
  const columns = ["alias", "index", "filter", "routing.index", "routing.search", "is_write_index"];
  return table(call, columns, rows);
};

export const catTemplates: Endpoint = (call, { catalog }) => {
  const listed = (items: unknown = []) => `[${[items].flat().join(", ")}]`;
  const rows = (["template", "index_template"] as const).flatMap((kind) =>
    Object.entries(catalog.state.templates[kind]).map(([name, json]) => ({
      name,
      index_patterns: listed(json.index_patterns),
      order: Number(json.order ?? json.priority ?? 0),
      version: json.version === undefined ? null : Number(json.version),
      composed_of: kind === "template" ? null : listed(json.composed_of),
    }))
  ).filter(({ name }) => matchesAny(call.path.name?.split(",") ?? ["*"], name));
  return table(call, ["name", "index_patterns", "order", "version", "composed_of"], rows);
};
