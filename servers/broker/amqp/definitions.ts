/** The exchanges, queues, bindings and settings that clients declare, as plain data that a table can hold. */
import { BRIDGE_TYPE, DELAYED_TYPE } from "./arguments.ts";
import { type FieldTable, type FieldValue, fingerprint } from "./fields.ts";

export type ExchangeDefinition = Readonly<{
  kind: "exchange";
  vhost: string;
  name: string;
  type: string;
  durable: boolean;
  autoDelete: boolean;
  internal: boolean;
  arguments: FieldTable;
}>;

export type QueueDefinition = Readonly<{
  kind: "queue";
  vhost: string;
  name: string;
  /** Tells it from earlier queues of its name. */
  id: string;
  durable: boolean;
  autoDelete: boolean;
  /** The connection that has an exclusive queue; empty for others. */
  owner: string;
  /** The broker that declared it, and that broker's run. A transient queue lives there. */
  home: number;
  run: string;
  arguments: FieldTable;
  /** Whether RabbitMQ's restrictions for its type hold. Queues of the library lack it, and a stored queue may. */
  isStrict?: true | undefined;
}>;

export type BindingDefinition = Readonly<{
  kind: "binding";
  vhost: string;
  source: string;
  target: "queue" | "exchange";
  destination: string;
  routingKey: string;
  arguments: FieldTable;
}>;

/** The values of settings, by the section of RabbitMQ's `definitions.json`. */
export interface Sections {
  vhosts: { description: string; tags: string[]; default_queue_type?: string | undefined };
  /** The default user is deleted by storing it with `isDeleted`. */
  users: { password_hash: string; hashing_algorithm: string; tags: string[]; isDeleted?: true };
  permissions: { configure: string; write: string; read: string };
  policies: { pattern: string; "apply-to": string; definition: FieldTable; priority: number };
  operator_policies: Sections["policies"];
  global_parameters: { value: FieldValue };
}

/** Permissions have the name of their user. Users and global parameters have an empty `vhost`. */
export type Setting<Section extends keyof Sections = keyof Sections> = Readonly<
  { kind: "setting"; section: Section; vhost: string; name: string; value: Sections[Section] }
>;

export type Definition = ExchangeDefinition | QueueDefinition | BindingDefinition | Setting;

/** Returns a text that identifies a definition. */
export function keyOf(definition: Definition): string {
  if (definition.kind !== "binding") {
    const kind = definition.kind === "setting" ? definition.section : definition.kind;
    return JSON.stringify([kind, definition.vhost, definition.name]);
  }
  const { vhost, source, target, destination, routingKey } = definition;
  return JSON.stringify([vhost, source, target, destination, routingKey]) +
    fingerprint(definition.arguments);
}

/** Tells whether a queue outlives its broker. An exclusive one ends with its connection. */
export function isLasting(queue: QueueDefinition): boolean {
  return queue.durable && queue.owner === "";
}

/** Returns the name of a queue's log. */
export function logNameOf(queue: QueueDefinition): string {
  return `amqp:${isLasting(queue) ? "queue" : "transient"}:${queue.id}`;
}

/** Returns the type by which an exchange matches its bindings. */
export function routingTypeOf(exchange: ExchangeDefinition): string {
  if (exchange.type === DELAYED_TYPE) return exchange.arguments["x-delayed-type"] as string;
  return exchange.type === BRIDGE_TYPE ? "topic" : exchange.type;
}
