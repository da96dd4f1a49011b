/** The descriptions of the cluster that clients and set-up scripts ask for: its state, its licence and its features. */
import type { Call, Context, Endpoint } from "./_call.ts";
import { NO_UUID } from "./data_folder.ts";
import { illegal } from "./_failure.ts";
import { schemasOf, settingsOf } from "./_indexes.ts";
import { mappingsOf } from "./_mappings.ts";
import { stateOf } from "./_names.ts";
import { dictionary, type Json, own } from "./_reader.ts";
import { CLUSTER, ROLES } from "./_status.ts";

type Part = (call: Call, context: Context) => Json | Promise<Json>;

const LICENSE = { uid: NO_UUID, type: "basic", status: "active" };
/** The features that `_xpack` lists, by whether this server has them. */
const FEATURES: Readonly<Record<string, boolean>> = {
  aggregate_metric: false,
  analytics: false,
  archive: false,
  ccr: false,
  data_streams: true,
  data_tiers: false,
  enrich: false,
  eql: false,
  esql: false,
  graph: false,
  // Policies are only stored, but shippers do not start unless they may send theirs.
  ilm: true,
  logstash: false,
  ml: false,
  monitoring: false,
  rollup: false,
  searchable_snapshots: false,
  security: false,
  slm: false,
  spatial: false,
  sql: false,
  transform: false,
  voting_only: false,
  watcher: false,
};

const metadata: Part = async (call, context) => {
  const { catalog } = context;
  const indices = await Promise.all(
    call.indexes().map(async (index): Promise<[string, Json]> => {
      const { aliases, root } = catalog.info(index);
      // An index that cannot be opened still has its state.
      const [schema] = await schemasOf([index], context).catch(() => []);
      return [index, {
        state: stateOf(catalog, index),
        settings: settingsOf(index, call.parameters, context),
        mappings: schema && { _doc: mappingsOf(schema, root) },
        aliases: Object.keys(aliases),
      }];
    }),
  );
  const streams = catalog.names().flatMap((index) => catalog.info(index).stream ?? [])
    .map((
      { name, timestampField },
    ): [string, Json] => [name, { name, timestamp_field: { name: timestampField } }]);
  const { templates } = catalog.state;
  const { template, index_template, component_template, script = {}, pipeline = {} } = templates;
  return {
    metadata: {
      cluster_uuid: NO_UUID,
      templates: template,
      indices: dictionary(indices),
      index_template: { index_template },
      component_template: { component_template },
      data_stream: {
        data_stream: dictionary(streams),
        lifecycles: templates.stream_lifecycle ?? {},
      },
      index_lifecycle: { policies: templates.ilm_policy ?? {} },
      index_state_management: { policies: templates.ism_policy ?? {} },
      stored_scripts: script,
      ingest: { pipeline: Object.entries(pipeline).map(([id, config]) => ({ id, config })) },
    },
  };
};

async function shardsOf(call: Call, { cluster }: Context) {
  const indexes = call.indexes();
  const { failed } = await cluster.each(indexes, "figures", (index) => ({ index }));
  return indexes.flatMap((index) =>
    cluster.nodes.map((shard) => {
      const isMissing = failed.some((one) => one.index === index && one.node === shard);
      const state = isMissing ? "UNASSIGNED" : "STARTED";
      const node = isMissing ? null : `node-${shard}`;
      return { state, primary: true, node, relocating_node: null, shard, index };
    })
  );
}

/** The first server decides between changes that contradict each other. */
const master: Part = (_, { catalog }) => ({
  master_node: "node-0",
  ...catalog.dialect.isOpenSearch && { cluster_manager_node: "node-0" },
});

const PARTS: Readonly<Record<string, Part>> = {
  // The state has no version that all servers share.
  version: () => ({ version: 1, state_uuid: NO_UUID }),
  master_node: master,
  cluster_manager_node: master,
  blocks: () => ({ blocks: {} }),
  nodes: (_, { cluster, catalog }) => ({
    nodes: Object.fromEntries(cluster.nodes.map((node) => {
      const name = `node-${node}`;
      return [name, { name, attributes: {}, roles: ROLES, version: catalog.dialect.number }];
    })),
  }),
  metadata,
  async routing_table(call, context) {
    const byIndex = Map.groupBy(await shardsOf(call, context), ({ index }) => index);
    const indices = [...byIndex].map(([index, shards]): [string, Json] => [index, {
      shards: Object.fromEntries(shards.map((one) => [one.shard, [one]])),
    }]);
    return { routing_table: { indices: dictionary(indices) } };
  },
  async routing_nodes(call, context) {
    const byNode = Map.groupBy(await shardsOf(call, context), ({ node }) => node);
    const unassigned = byNode.get(null) ?? [];
    byNode.delete(null);
    return { routing_nodes: { unassigned, nodes: Object.fromEntries(byNode) } };
  },
  customs: () => ({}),
};

export const clusterState: Endpoint = async (call, context) => {
  const { name = "_all" } = call.path;
  const state: Json = { cluster_name: CLUSTER, cluster_uuid: NO_UUID };
  for (const metric of name === "_all" ? Object.keys(PARTS) : name.split(",")) {
    const part = own(PARTS, metric);
    if (part === undefined) throw illegal(`the cluster's state has no part [${metric}]`);
    Object.assign(state, await part(call, context));
  }
  return state;
};

export const license: Endpoint = () => ({
  license: {
    ...LICENSE,
    issue_date: new Date(0).toISOString(),
    issue_date_in_millis: 0,
    max_nodes: 1_000,
    issued_to: CLUSTER,
    issuer: CLUSTER,
    start_date_in_millis: -1,
  },
});

export const xpack: Endpoint = ({ parameters }) => {
  const features = Object.entries(FEATURES).map((
    [name, has],
  ) => [name, { available: has, enabled: has }]);
  const all = {
    build: { hash: "unknown", date: new Date(0).toISOString() },
    license: { ...LICENSE, mode: LICENSE.type },
    features: Object.fromEntries(features),
  };
  const wanted = parameters.commas("categories") ?? Object.keys(all);
  const shown = Object.entries(all).filter(([name]) => wanted.includes(name));
  return { ...Object.fromEntries(shown), tagline: "You know, for X" };
};
