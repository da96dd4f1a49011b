/** The routes that show a broker's state: counts, health, connections, channels and consumers. */
import process from "node:process";
import { authorityOf } from "../../../_internal/net/address.ts";
import { systemClock } from "../../../_internal/time.ts";
import { BRIDGE_TYPE, DELAYED_TYPE, queueTypeOf, ROUTING_TYPES } from "../amqp/arguments.ts";
import type { Connection } from "../amqp/connection.ts";
import type { QueueDefinition } from "../amqp/definitions.ts";
import type { VirtualHost } from "../amqp/topology.ts";
import { AmqpError } from "../amqp/errors.ts";
import { type Call, nodeOf, type Routes } from "./_call.ts";

type Counts = Record<string, number>;

/** A rate is that since an earlier request, at least this long ago. */
const SAMPLE_MS = 1_000;
const samples = new WeakMap<object, { time: number; counts: Counts; rates: Counts }>();
const OK = { status: "ok" };

/** Adds `NAME_details` with its rate to each count of something. */
function withRates(owner: object, counts: Counts): object {
  const time = systemClock.monotonic();
  let last = samples.get(owner);
  if (last === undefined || time - last.time >= SAMPLE_MS) {
    const rateOf = (name: string) =>
      last ? Math.round((counts[name]! - last.counts[name]!) * 1e4 / (time - last.time)) / 10 : 0;
    const rates = Object.fromEntries(Object.keys(counts).map((name) => [name, rateOf(name)]));
    last = { time, counts, rates };
    samples.set(owner, last);
  }
  const details = Object.entries(last.rates).map(([name, rate]) => [`${name}_details`, { rate }]);
  return { ...counts, ...Object.fromEntries(details) };
}

/** Returns the virtual hosts that a request is about. */
export function hostsOf({ core: { topology }, sees }: Call): VirtualHost[] {
  const names = topology.settings.all("vhosts").map(({ name }) => name);
  return names.filter(sees).sort().map((name) => topology.host(name));
}

export function queueItem({ name, vhost, durable, autoDelete, ...rest }: QueueDefinition) {
  return { name, vhost, durable, auto_delete: autoDelete, arguments: rest.arguments };
}

function queuesOf(hosts: VirtualHost[]): QueueDefinition[] {
  return hosts.flatMap(({ queues }) => [...queues.keys()].sort().map((name) => queues.get(name)!));
}

export function describeQueues(call: Call, queues = queuesOf(hostsOf(call))) {
  const { core } = call;
  return Promise.all(queues.map(async (queue) => {
    const counts = await core.queues.port(queue).counts(false).catch(() => undefined);
    const { ready = 0, unacknowledged = 0, published = 0, acknowledged = 0 } = counts ?? {};
    const { policy, operator, definition } = core.topology.settings.policiesOf(queue);
    const messages = {
      messages: ready + unacknowledged,
      messages_ready: ready,
      messages_unacknowledged: unacknowledged,
    };
    const deliveries = acknowledged + unacknowledged;
    const traffic = { publish: published, deliver_get: deliveries, ack: acknowledged };
    return {
      ...queueItem(queue),
      type: queueTypeOf(queue.arguments),
      exclusive: queue.owner !== "",
      node: nodeOf(queue.home),
      state: counts ? "running" : "down",
      consumers: counts?.consumers ?? 0,
      policy: policy?.name ?? null,
      operator_policy: operator?.name ?? null,
      effective_policy_definition: definition,
      ...withRates(queue, messages) as typeof messages,
      message_stats: withRates(core.queues.has(queue) ? core.queues.port(queue) : queue, traffic),
    };
  }));
}

/** Sums the messages and the consumers of some virtual hosts. */
export async function totalsOf(call: Call, owner: object, hosts: VirtualHost[]) {
  const queues = await describeQueues(call, queuesOf(hosts));
  const sum = (key: "consumers" | `messages${"" | "_ready" | "_unacknowledged"}`) =>
    queues.reduce((total, queue) => total + queue[key], 0);
  const keys = ["messages", "messages_ready", "messages_unacknowledged"] as const;
  const messages = withRates(owner, Object.fromEntries(keys.map((key) => [key, sum(key)])));
  return { messages, queues: queues.length, consumers: sum("consumers") };
}

function connectionsOf({ amqp, user, has, params }: Call): Connection[] {
  return amqp.connections.filter((one) =>
    (has("monitoring") || one.user === user) && one.host.name === (params.vhost ?? one.host.name) &&
    one.user === (params.user ?? one.user) &&
    (params.connection === undefined || placeOf(one).name === params.connection)
  );
}

function placeOf({ stream, id }: Connection) {
  const peer = stream.remoteAddr as Deno.NetAddr | undefined;
  const own = stream.localAddr as Deno.NetAddr | undefined;
  if (!peer?.port || !own?.port) return { name: id };
  const name = [peer, own].map(({ hostname, port }) => authorityOf(hostname, port)).join(" -> ");
  return {
    name,
    peer_host: peer.hostname,
    peer_port: peer.port,
    host: own.hostname,
    port: own.port,
  };
}

function describeConnections(call: Call): object[] {
  return connectionsOf(call).map((connection) => ({
    ...placeOf(connection),
    node: nodeOf(call.self),
    user: connection.user,
    vhost: connection.host.name,
    state: call.core.alarm.isOn ? "blocking" : "running",
    type: "network",
    protocol: "AMQP 0-9-1",
    channels: connection.channels.size,
    frame_max: connection.frameMax,
    timeout: connection.heartbeatMs / 1_000,
    connected_at: Math.floor(connection.openedAt),
    client_properties: connection.properties,
    user_provided_name: connection.properties.connection_name,
  }));
}

function channelsOf(call: Call) {
  return connectionsOf(call).flatMap((connection) =>
    [...connection.channels].map(([number, channel]) => {
      const { name, peer_host, peer_port } = placeOf(connection);
      const own = {
        name: `${name} (${number})`,
        number,
        node: nodeOf(call.self),
        user: connection.user,
      };
      const details = { ...own, connection_name: name, peer_host, peer_port };
      return { ...channel, details, vhost: connection.host.name };
    })
  );
}

function describeChannels(call: Call) {
  return channelsOf(call).map(({ details, vhost, publisher, deliveries }) => {
    const { connection_name: name, peer_host, peer_port, ...own } = details;
    return {
      ...own,
      vhost,
      connection_details: { name, peer_host, peer_port },
      state: "running",
      confirm: publisher.mode === "confirm",
      transactional: publisher.mode === "transaction",
      consumer_count: deliveries.consumers.length,
      messages_unacknowledged: deliveries.unsettledCount,
      prefetch_count: deliveries.prefetch,
      global_prefetch_count: deliveries.sharedPrefetch,
    };
  });
}

export function consumersOf(call: Call) {
  const all = channelsOf({ ...call, has: () => true }).filter(({ vhost }) => call.sees(vhost));
  return all.flatMap(({ details, vhost, deliveries }) =>
    deliveries.consumers.map(({ tag, queue, noAck, exclusive, prefetch, priority }) => ({
      consumer_tag: tag,
      queue: { name: queue.name, vhost },
      channel_details: details,
      ack_required: !noAck,
      exclusive,
      prefetch_count: prefetch,
      active: true,
      arguments: priority === 0 ? {} : { "x-priority": priority },
    }))
  );
}

function closeConnections(call: Call): 204 | undefined {
  const connections = connectionsOf({ ...call, has: () => call.has("administrator") });
  const reason = call.headers.get("x-reason") ?? "Closed via management plugin";
  const error = new AmqpError("connection_forced", reason);
  for (const connection of connections) connection.close(error);
  return connections.length > 0 || call.params.user ? 204 : undefined;
}

export function clusterNameOf({ core, members }: Call): unknown {
  const named = core.topology.settings.get("global_parameters", "", "cluster_name");
  return named?.value.value ?? nodeOf(members[0]!);
}

async function overview(call: Call): Promise<object> {
  const hosts = hostsOf({ ...call, sees: (vhost) => call.has("monitoring") || call.sees(vhost) });
  const { messages, queues, consumers } = await totalsOf(call, call.core, hosts);
  const { published, delivered } = call.amqp.stats();
  const types = [...ROUTING_TYPES, DELAYED_TYPE, BRIDGE_TYPE];
  return {
    product_name: "RabbitMQ",
    product_version: call.core.version.text,
    rabbitmq_version: call.core.version.text,
    management_version: call.core.version.text,
    erlang_version: "",
    rates_mode: "basic",
    cluster_name: clusterNameOf(call),
    node: nodeOf(call.self),
    exchange_types: types.map((name) => ({ name, description: "", enabled: true })),
    message_stats: withRates(call.amqp, { publish: published, deliver_get: delivered }),
    queue_totals: messages,
    object_totals: {
      channels: channelsOf(call).length,
      connections: connectionsOf(call).length,
      consumers,
      exchanges: hosts.reduce((sum, { exchanges }) => sum + exchanges.size, 0),
      queues,
    },
    listeners: call.listeners().map((listener) => ({ node: nodeOf(call.self), ...listener })),
  };
}

function describeNodes({ core, amqp, self, members, startedAt }: Call) {
  return Promise.all(members.map(async (id) => ({
    name: nodeOf(id),
    type: "disc",
    running: id === self || Boolean(await core.catalog.runOf(id)),
    partitions: [],
    ...id === self && {
      uptime: Math.floor(systemClock.monotonic() - startedAt),
      mem_used: process.memoryUsage().rss,
      mem_alarm: false,
      disk_free_alarm: core.alarm.isOn,
      sockets_used: amqp.stats().connections,
    },
  })));
}

/** Returns the route of a health check. `faultOf` gives the reason for which it fails. */
function health(faultOf: (call: Call) => string | false | Promise<string | false>): Routes[string] {
  return ["management", {
    async GET(call) {
      const reason = await faultOf(call);
      return reason ? Response.json({ status: "failed", reason }, { status: 503 }) : OK;
    },
  }];
}

const ALARMS = health(({ core }) => core.alarm.isOn && "resource alarm(s) in effect: disk");
const LISTENER = health(({ listeners, params: { port, protocol } }) =>
  !listeners().some((one) => `${one.port}` === port || one.protocol === protocol) &&
  "No active listener"
);

export const MONITORING: Routes = {
  overview: ["management", { GET: overview }],
  nodes: ["monitoring", { GET: describeNodes }],
  "nodes/:name": ["monitoring", {
    GET: async (call) => (await describeNodes(call)).find(({ name }) => name === call.params.name),
  }],
  connections: ["management", { GET: describeConnections }],
  "vhosts/:vhost/connections": ["management", { GET: describeConnections }],
  "connections/username/:user": ["management", {
    GET: describeConnections,
    DELETE: closeConnections,
  }],
  "connections/:connection": ["management", {
    GET: (call) => describeConnections(call)[0],
    DELETE: closeConnections,
  }],
  channels: ["management", { GET: describeChannels }],
  "vhosts/:vhost/channels": ["management", { GET: describeChannels }],
  "connections/:connection/channels": ["management", { GET: describeChannels }],
  "channels/:name": ["management", {
    GET: (call) => describeChannels(call).find(({ name }) => name === call.params.name),
  }],
  "consumers/*": ["management", { GET: consumersOf }],
  "healthchecks/node": ALARMS,
  "healthchecks/node/:name": ALARMS,
  "health/checks/alarms": ALARMS,
  "health/checks/local-alarms": ALARMS,
  "health/checks/port-listener/:port": LISTENER,
  "health/checks/protocol-listener/:protocol": LISTENER,
  "health/checks/virtual-hosts": health(() => false),
  "health/checks/node-is-mirror-sync-critical": health(() => false),
  "health/checks/node-is-quorum-critical": health(async (call) => {
    const others = (await describeNodes(call)).filter(({ running }) => running).length - 1;
    return call.core.isClustered && 2 * others <= call.members.length &&
      "the other brokers that are up are not a majority";
  }),
};
