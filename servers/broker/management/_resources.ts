/** The routes of exchanges, queues, bindings and messages. They declare as a channel does. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { decodeUtf8 } from "../../../_internal/bytes/utf8.ts";
import { type CustomRule, oneOf } from "../../../_internal/options.ts";
import { NAME } from "../amqp/arguments.ts";
import { type Declaration, Declarations } from "../amqp/declarations.ts";
import type { BindingDefinition, ExchangeDefinition } from "../amqp/definitions.ts";
import { field, flag, tableOf, TEXT } from "../amqp/definitions_file.ts";
import { fingerprint, NO_FIELDS } from "../amqp/fields.ts";
import { decodeProperties, weightOf } from "../amqp/message.ts";
import type { Delivery } from "../amqp/queue_port.ts";
import { authorize } from "../amqp/settings.ts";
import { AmqpHost } from "../amqp_host.ts";
import { badRequest, type Call, checked, notAuthorized, type Routes } from "./_call.ts";
import { consumersOf, describeQueues, hostsOf } from "./_monitoring.ts";

/** A `get` ends after this much, whatever its count. */
const MAX_GET_BYTES = 2 ** 24;
const COUNT: CustomRule = { expected: "a count", test: (value) => /^\d+$/.test(String(value)) };
const ACK_MODES = {
  ack_requeue_true: "nack",
  reject_requeue_true: "nack",
  ack_requeue_false: "ack",
  reject_requeue_false: "reject",
} as const;
const PROPERTIES =
  `content_type content_encoding headers delivery_mode priority correlation_id reply_to
  expiration message_id timestamp type user_id app_id cluster_id`.split(/\s+/)
    .map((name) => [name, name.replace(/_(.)/, (_, letter) => letter.toUpperCase())] as const);

const exchangeName = (name: string): string => name === "amq.default" ? "" : name;

/** Returns the request's user as a connection to its virtual host would have it. */
function linkOf({ core, user, params: { vhost } }: Call) {
  const permissions = user === undefined
    ? undefined
    : core.topology.settings.permissionsOf(user, vhost!);
  if (permissions === false) throw notAuthorized("Access refused.");
  const host = core.topology.host(vhost!);
  const unused = { id: "", used: new WeakSet(), exclusiveQueues: new Set<never>() };
  return { core, host, user: user ?? "", permissions, ...unused };
}

async function run(call: Call, name: Declaration["name"], fields: object): Promise<void> {
  await new Declarations(linkOf(call)).run({ ...fields, name } as Declaration);
}

function find<Kind extends "queue" | "exchange">({ core, params }: Call, kind: Kind) {
  const host = core.topology.host(params.vhost!);
  const name = kind === "queue" ? params.name! : exchangeName(params.name!);
  return host[`${kind}s`].get(name) as ReturnType<typeof host[Kind]> | undefined;
}

/** Returns `PUT` and `DELETE` of a queue or an exchange. */
function changesOf(kind: "queue" | "exchange"): Routes[string][1] {
  return {
    async PUT(call) {
      const { body, params } = call;
      const status = find(call, kind) ? 204 : 201;
      const fields = checked(() => ({
        [kind]: exchangeName(field(params, "name", NAME)),
        type: kind === "exchange" && field(body, "type", TEXT, "direct"),
        durable: flag(body, "durable", false),
        autoDelete: flag(body, "auto_delete", false),
        internal: flag(body, "internal", false),
        arguments: tableOf(body, "arguments"),
      }));
      await run(call, `${kind}.declare`, fields);
      return status;
    },
    async DELETE(call) {
      const one = find(call, kind);
      if (one === undefined) return undefined;
      const ifUnused = call.query.get("if-unused") === "true";
      const ifEmpty = call.query.get("if-empty") === "true";
      await run(call, `${kind}.delete`, { [kind]: one.name, ifUnused, ifEmpty });
      return 204;
    },
  };
}

export function exchangeItem(
  { name, vhost, type, durable, autoDelete, ...rest }: ExchangeDefinition,
) {
  const { internal } = rest;
  return {
    name,
    vhost,
    type,
    durable,
    auto_delete: autoDelete,
    internal,
    arguments: rest.arguments,
  };
}

function describeExchange({ core }: Call, exchange: ExchangeDefinition): object {
  return {
    ...exchangeItem(exchange),
    policy: core.topology.settings.policiesOf(exchange).policy?.name,
  };
}

export function bindingItem({ source, vhost, destination, target, ...rest }: BindingDefinition) {
  const ends = { source, vhost, destination, destination_type: target };
  return { ...ends, routing_key: rest.routingKey, arguments: rest.arguments };
}

/** Returns the name that a binding has among those between the same ends. */
function propertiesKey(routingKey: string, table: BindingDefinition["arguments"]): string {
  const key = encodeURIComponent(routingKey).replaceAll("~", "%7E");
  if (Object.keys(table).length === 0) return key || "~";
  return `${key}~${createHash("sha256").update(fingerprint(table)).digest("hex").slice(0, 12)}`;
}

/** Lists the bindings with some ends, beginning with those that each queue has to the default exchange. */
function bindingsOf(call: Call, ends: Partial<BindingDefinition> = {}) {
  const all = hostsOf(call).flatMap(({ name: vhost, queues, bindings }): BindingDefinition[] => [
    ...[...queues.keys()].sort().map((name) => {
      const implicit = { source: "", destination: name, routingKey: name, arguments: NO_FIELDS };
      return { kind: "binding", vhost, target: "queue", ...implicit } as const;
    }),
    ...[...bindings.keys()].sort().flatMap((source) => [...bindings.get(source)!.all]),
  ]);
  return all.filter((one) =>
    Object.entries(ends).every(([key, end]) => one[key as "source"] === end)
  )
    .map((one) => ({
      ...bindingItem(one),
      properties_key: propertiesKey(one.routingKey, one.arguments),
    }));
}

function endsOf({ params: { source, type, destination } }: Call) {
  if (type !== "q" && type !== "e") throw badRequest("the type of a destination is q or e");
  const target = type === "q" ? "queue" : "exchange";
  return { source: exchangeName(source!), target, destination: destination! } as const;
}

function changeBinding(call: Call, verb: "bind" | "unbind", routingKey: string, table: object) {
  const { source, target, destination } = endsOf(call);
  const ends = target === "queue"
    ? { exchange: source, queue: destination }
    : { source, destination };
  return run(call, `${target}.${verb}`, { ...ends, routingKey, arguments: table });
}

function findBinding(call: Call) {
  const { key } = call.params;
  // Some clients encode the key once more, as they do any part of a path, and others do not.
  return bindingsOf(call, endsOf(call)).find(({ properties_key: own }) =>
    own === key || decodeURIComponent(own) === key
  );
}

async function publish(call: Call): Promise<object> {
  const { body, core, user, params } = call;
  const exchange = exchangeName(params.name!);
  const link = linkOf(call);
  checked(() => authorize(link, "write", "exchange", exchange));
  const { given, routingKey, payload } = checked(() => ({
    given: tableOf(body, "properties"),
    routingKey: field<string>(body, "routing_key", NAME),
    payload: Buffer.from(
      field<string>(body, "payload", TEXT),
      field(body, "payload_encoding", oneOf("string", "base64")) === "string" ? "utf8" : "base64",
    ),
  }));
  if (user !== undefined && (given.user_id ?? user) !== user) {
    throw badRequest(`user_id property set to '${given.user_id}' but the user is '${user}'`);
  }
  const properties = Object.fromEntries(PROPERTIES.map(([name, own]) => [own, given[name]]));
  if (typeof given.timestamp === "number") properties.timestamp = new Date(given.timestamp * 1_000);
  const count = await new AmqpHost(core, params.vhost!, {})
    .publish({ exchange, routingKey }, payload, properties).catch((error) => {
      throw error instanceof TypeError || error instanceof RangeError || error.code === "not_found"
        ? badRequest(error.message)
        : error;
    });
  return { routed: count > 0 };
}

async function get(call: Call): Promise<object> {
  const { body } = call;
  const { count, mode, encoding, truncate } = checked(() => ({
    count: Number(field(body, "count", COUNT)),
    mode: field<keyof typeof ACK_MODES>(body, "ackmode", oneOf(...Object.keys(ACK_MODES))),
    encoding: field(body, "encoding", oneOf("auto", "base64")),
    truncate: Number(field(body, "truncate", COUNT, Number.MAX_SAFE_INTEGER)),
  }));
  const port = call.core.queues.port(new Declarations(linkOf(call)).source(call.params.name!));
  const taken: (Delivery & { ready: number })[] = [];
  try {
    for (let bytes = 0; taken.length < count && bytes < MAX_GET_BYTES;) {
      const got = await port.get();
      if (got === undefined) break;
      taken.push(got);
      bytes += weightOf(got.message);
    }
  } catch (error) {
    port.settle(taken.map(({ id }) => id), "release");
    throw error;
  }
  port.settle(taken.map(({ id }) => id), ACK_MODES[mode]);
  return taken.map(({ message, redelivered, ready }) => {
    const bytes = message.body.subarray(0, truncate);
    const text = encoding === "auto" ? decodeUtf8(bytes, 0, bytes.length) : undefined;
    const own = decodeProperties(message.properties) as Record<string, unknown>;
    return {
      payload_bytes: message.body.length,
      redelivered,
      exchange: message.exchange,
      routing_key: message.routingKey,
      message_count: ready,
      properties: Object.fromEntries(PROPERTIES.map(([name, key]) => [name, own[key]])),
      payload: text ?? Buffer.from(bytes).toString("base64"),
      payload_encoding: text === undefined ? "base64" : "string",
    };
  });
}

export const RESOURCES: Routes = {
  "exchanges/*": ["management", {
    GET: (call) =>
      hostsOf(call).flatMap(({ exchanges }) =>
        [...exchanges.keys()].sort().map((name) => describeExchange(call, exchanges.get(name)!))
      ),
  }],
  "exchanges/:vhost/:name": ["management", {
    GET: (call) => find(call, "exchange") && describeExchange(call, find(call, "exchange")!),
    ...changesOf("exchange"),
  }],
  "exchanges/:vhost/:name/publish": ["management", { POST: publish }],
  "exchanges/:vhost/:name/bindings/source": ["management", {
    GET: (call) => bindingsOf(call, { source: exchangeName(call.params.name!) }),
  }],
  "exchanges/:vhost/:name/bindings/destination": ["management", {
    GET: (call) => bindingsOf(call, { target: "exchange", destination: call.params.name! }),
  }],
  "queues/*": ["management", { GET: (call) => describeQueues(call) }],
  "queues/:vhost/:name": ["management", {
    async GET(call) {
      const queue = find(call, "queue");
      if (queue === undefined) return undefined;
      const details = consumersOf(call).filter((one) => one.queue.name === queue.name);
      return { ...(await describeQueues(call, [queue]))[0], consumer_details: details };
    },
    ...changesOf("queue"),
  }],
  "queues/:vhost/:name/contents": ["management", {
    DELETE: (call) => run(call, "queue.purge", { queue: call.params.name }).then(() => 204),
  }],
  "queues/:vhost/:name/get": ["management", { POST: get }],
  "queues/:vhost/:name/bindings": ["management", {
    GET: (call) =>
      find(call, "queue") && bindingsOf(call, { target: "queue", destination: call.params.name! }),
  }],
  "bindings/*": ["management", { GET: (call) => bindingsOf(call) }],
  "bindings/:vhost/e/:source/:type/:destination": ["management", {
    GET: (call) => bindingsOf(call, endsOf(call)),
    async POST(call) {
      const key = checked(() => field(call.body, "routing_key", NAME, ""));
      const table = checked(() => tableOf(call.body, "arguments"));
      await changeBinding(call, "bind", key, table);
      const place = [call.params.destination!, propertiesKey(key, table)].map(encodeURIComponent);
      return new Response(null, { status: 201, headers: { location: place.join("/") } });
    },
  }],
  "bindings/:vhost/e/:source/:type/:destination/:key": ["management", {
    GET: findBinding,
    async DELETE(call) {
      const binding = findBinding(call);
      if (binding) await changeBinding(call, "unbind", binding.routing_key, binding.arguments);
      return binding && 204;
    },
  }],
  "aliveness-test/:vhost": ["management", {
    async GET(call) {
      await run(call, "queue.declare", { queue: "aliveness-test", arguments: NO_FIELDS });
      const own = { ...call, params: { ...call.params, name: "aliveness-test" } };
      await new AmqpHost(call.core, call.params.vhost!).publish("aliveness-test", "");
      await get({ ...own, body: { count: 1, ackmode: "ack_requeue_false", encoding: "auto" } });
      return { status: "ok" };
    },
  }],
};
