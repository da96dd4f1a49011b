/** The declared exchanges, queues and bindings in memory, and the rules for changing them. */
import {
  BRIDGE_TYPE,
  checkBinding,
  checkExchangeArguments,
  checkQueueArguments,
  comparedArguments,
  EXCHANGE_ARGUMENTS,
  queueTypeOf,
} from "./arguments.ts";
import { Bindings } from "./_bindings.ts";
import {
  type BindingDefinition,
  type Definition,
  type ExchangeDefinition,
  isLasting,
  keyOf,
  type QueueDefinition,
  routingTypeOf,
  type Setting,
} from "./definitions.ts";
import { encodeTable, type FieldTable, fingerprint, NO_FIELDS } from "./fields.ts";
import { type Given, Settings } from "./settings.ts";
import { AmqpError, describe, notFound } from "./errors.ts";
import type { AmqpLimits } from "./limits.ts";

/** A client's request. `owner` is its connection. */
export type Change = Readonly<
  | { verb: "declare" | "unbind"; definition: Definition; owner: string }
  | { verb: "set" | "unset"; definition: Setting }
  | { verb: "deleteExchange"; vhost: string; name: string; ifUnused: boolean }
  | { verb: "deleteQueue"; vhost: string; name: string; id: string }
>;

/** One step of a change, which needs no further checks. */
export type Edit = Readonly<{ exists: boolean; definition: Definition }>;

/** An exchange or a binding counts once more against `maxBindings` for each such part of its arguments. */
const ARGUMENT_UNIT_BYTES = 4_096;

const PREDECLARED = {
  "": "direct",
  "amq.direct": "direct",
  "amq.fanout": "fanout",
  "amq.topic": "topic",
  "amq.headers": "headers",
  "amq.match": "headers",
};

/** The names of one virtual host. */
export class VirtualHost {
  readonly name: string;
  readonly exchanges: Map<string, ExchangeDefinition> = new Map();
  readonly queues: Map<string, QueueDefinition> = new Map();
  /** By the name of their source. */
  readonly bindings: Map<string, Bindings> = new Map();
  /** By the kind and the name of their destination. */
  readonly inbound: Map<string, Set<BindingDefinition>> = new Map();

  constructor(vhost: string) {
    this.name = vhost;
    const rest = { durable: true, autoDelete: false, internal: false, arguments: NO_FIELDS };
    for (const [name, type] of Object.entries(PREDECLARED)) {
      this.exchanges.set(name, { kind: "exchange", vhost, name, type, ...rest });
    }
  }

  exchange(name: string): ExchangeDefinition {
    const exchange = this.exchanges.get(name);
    if (exchange === undefined) throw notFound("exchange", this.name, name);
    return exchange;
  }

  /** Returns a queue that a connection may use. */
  queue(name: string, owner: string): QueueDefinition {
    const queue = this.queues.get(name);
    if (queue === undefined) throw notFound("queue", this.name, name);
    if (queue.owner !== "" && queue.owner !== owner) throw locked(queue);
    return queue;
  }
}

function locked(queue: QueueDefinition): AmqpError {
  const message = `cannot obtain exclusive access to locked ${describe("queue", queue)}`;
  return new AmqpError("resource_locked", message);
}

export function refuseDefaultExchange(name: string): void {
  if (name !== "") return;
  throw new AmqpError("access_refused", "operation not permitted on the default exchange");
}

function refuseReserved(kind: string, name: string): void {
  if (!name.startsWith("amq.")) return;
  throw new AmqpError("access_refused", `${kind} name '${name}' contains reserved prefix 'amq.*'`);
}

function assertEquivalent<Kind extends ExchangeDefinition | QueueDefinition>(
  current: Kind,
  received: Kind,
): void {
  const names = current.kind === "queue"
    ? comparedArguments(current.arguments)
    : Object.keys(EXCHANGE_ARGUMENTS);
  const comparable = (one: Kind): Record<string, unknown> => ({
    type: one.kind === "exchange" ? one.type : undefined,
    durable: one.durable,
    auto_delete: one.autoDelete,
    internal: one.kind === "exchange" && one.internal,
    ...Object.fromEntries(
      names.map((name) => [
        name,
        one.arguments[name] ?? (name === "x-queue-type" ? "classic" : undefined),
      ]),
    ),
  });
  const show = (value: unknown) => {
    if (value === undefined) return "none";
    // A table has no prototype, and so no text.
    return typeof value === "object" && value !== null ? "a compound value" : `'${value}'`;
  };
  const given = comparable(received);
  for (const [name, value] of Object.entries(comparable(current))) {
    if (fingerprint(value as string) === fingerprint(given[name] as string)) continue;
    throw new AmqpError(
      "precondition_failed",
      `inequivalent arg '${name}' for ${describe(current.kind, current)}: ` +
        `received ${show(given[name])} but current is ${show(value)}`,
    );
  }
}

export class Topology {
  /** All that has been declared, by key. */
  readonly definitions: Map<string, Definition> = new Map();
  readonly settings: Settings;
  readonly #hosts = new Map<string, VirtualHost>();
  readonly #limits: AmqpLimits;
  readonly #observe: (edit: Edit) => void;
  #queueCount = 0;
  #extraCount = 0;

  constructor(limits: AmqpLimits, given: Given, observe: (edit: Edit) => void) {
    this.settings = new Settings(given);
    this.#limits = limits;
    this.#observe = observe;
  }

  host(name: string): VirtualHost {
    if (!this.#hosts.has(name)) this.#hosts.set(name, new VirtualHost(name));
    return this.#hosts.get(name)!;
  }

  /** Tells whether something that exists outlives a restart. */
  isDurable(definition: Definition): boolean {
    if (definition.kind === "setting") return true;
    if (definition.kind === "queue") return isLasting(definition);
    if (definition.kind === "exchange") return definition.durable;
    const { exchanges, queues } = this.host(definition.vhost);
    const { source, target, destination } = definition;
    return this.isDurable(exchanges.get(source)!) &&
      this.isDurable((target === "queue" ? queues : exchanges).get(destination)!);
  }

  /** Applies an edit; one that has been applied already changes nothing. */
  apply({ exists, definition }: Edit): void {
    const key = keyOf(definition);
    const old = this.definitions.get(key);
    if (old !== undefined) {
      if (exists && fingerprint(old as FieldTable) === fingerprint(definition as FieldTable)) {
        return;
      }
      this.definitions.delete(key);
      this.#index(old, false);
    }
    if (!exists) return;
    this.definitions.set(key, definition);
    this.#index(definition, true);
  }

  #index(definition: Definition, exists: boolean): void {
    const host = this.host(definition.vhost);
    if (definition.kind !== "setting" && definition.arguments !== NO_FIELDS) {
      const extra = Math.floor(encodeTable(definition.arguments).length / ARGUMENT_UNIT_BYTES);
      this.#extraCount += exists ? extra : -extra;
    }
    if (definition.kind === "setting") this.settings.index(definition, exists);
    else if (definition.kind === "binding") {
      const { source, target, destination } = definition;
      const outbound = host.bindings.get(source) ?? new Bindings();
      const inbound = host.inbound.get(target + destination) ?? new Set();
      for (const set of [outbound, inbound]) set[exists ? "add" : "delete"](definition);
      if (outbound.all.size > 0) host.bindings.set(source, outbound);
      else host.bindings.delete(source);
      if (inbound.size > 0) host.inbound.set(target + destination, inbound);
      else host.inbound.delete(target + destination);
    } else {
      const names: Map<string, Definition> = host[`${definition.kind}s`];
      if (exists) names.set(definition.name, definition);
      else names.delete(definition.name);
      if (definition.kind === "queue") this.#queueCount += exists ? 1 : -1;
    }
    this.#observe({ exists, definition });
  }

  /** Checks a change, and returns its edits without applying them. */
  plan(change: Change): Edit[] {
    switch (change.verb) {
      case "declare": {
        const { definition, owner } = change;
        if (definition.kind === "binding") this.#checkBinding(definition, owner);
        else if (definition.kind === "queue") this.#checkQueue(definition, owner);
        else if (definition.kind === "exchange" && !this.#checkExchange(definition)) return [];
        if (this.definitions.has(keyOf(definition))) return [];
        this.#checkRoom(definition);
        return [{ exists: true, definition }];
      }
      case "set": {
        const old = this.definitions.get(keyOf(change.definition)) as Setting | undefined;
        if (old === undefined) this.#checkRoom(change.definition);
        else if (fingerprint(old.value) === fingerprint(change.definition.value)) return [];
        return [{ exists: true, definition: change.definition }];
      }
      case "unset": {
        const { section, vhost, name } = change.definition;
        const key = keyOf(change.definition);
        // A virtual host takes all that it has with it, and a user its permissions.
        const goes = (one: Definition) =>
          section === "vhosts" ? one.vhost === vhost : section === "users" &&
            one.kind === "setting" && one.section === "permissions" && one.name === name;
        return [...this.definitions].filter(([itsKey, one]) => itsKey === key || goes(one))
          .map(([, definition]) => ({ exists: false, definition }));
      }
      case "unbind": {
        const binding = change.definition as BindingDefinition;
        refuseDefaultExchange(binding.source);
        if (binding.target === "exchange") refuseDefaultExchange(binding.destination);
        const host = this.host(binding.vhost);
        if (binding.target === "queue" && host.queues.has(binding.destination)) {
          host.queue(binding.destination, change.owner);
        }
        return this.#removal(this.definitions.get(keyOf(binding)));
      }
      case "deleteQueue": {
        const queue = this.host(change.vhost).queues.get(change.name);
        return this.#removal(queue?.id === change.id ? queue : undefined);
      }
      case "deleteExchange": {
        const host = this.host(change.vhost);
        refuseDefaultExchange(change.name);
        refuseReserved("exchange", change.name);
        if (change.ifUnused && host.bindings.has(change.name)) {
          throw new AmqpError("precondition_failed", `${describe("exchange", change)} in use`);
        }
        return this.#removal(host.exchanges.get(change.name));
      }
    }
  }

  #checkRoom({ kind }: Definition): void {
    const [limit, count] = kind === "queue"
      ? ["maxQueues", this.#queueCount] as const
      : ["maxBindings", this.definitions.size - this.#queueCount + this.#extraCount] as const;
    if (count < this.#limits[limit]) return;
    const message = `cannot declare another ${kind}: ${limit} (${this.#limits[limit]}) is reached`;
    throw new AmqpError("precondition_failed", message);
  }

  /** Tells whether the exchange is new. */
  #checkExchange(exchange: ExchangeDefinition): boolean {
    refuseDefaultExchange(exchange.name);
    checkExchangeArguments(describe("exchange", exchange), exchange.type, exchange.arguments);
    const current = this.host(exchange.vhost).exchanges.get(exchange.name);
    if (current === undefined) refuseReserved("exchange", exchange.name);
    else assertEquivalent(current, exchange);
    if (exchange.type === BRIDGE_TYPE && !/^(?!\.\.?$|__)[\w.-]{1,249}$/.test(exchange.name)) {
      throw new AmqpError("precondition_failed", `'${exchange.name}' cannot name a Kafka topic`);
    }
    return current === undefined;
  }

  #checkQueue(queue: QueueDefinition, owner: string): void {
    const host = this.host(queue.vhost);
    if (host.queues.has(queue.name)) {
      const current = host.queue(queue.name, owner);
      if (current.owner !== queue.owner) throw locked(current);
      return assertEquivalent(current, queue);
    }
    const isUnnamed = queue.name === `amq.gen-${queue.id}`;
    if (!isUnnamed) refuseReserved("queue", queue.name);
    checkQueueArguments(describe("queue", queue), queue.arguments, queue.isStrict === true);
    if (queueTypeOf(queue.arguments) !== "quorum") return;
    const fault =
      queue.isStrict && (queue.autoDelete && "auto-delete" || isUnnamed && "server-named") ||
      queue.owner !== "" && "exclusive-owner" || !queue.durable && "non-durable";
    if (!fault) return;
    const message = `invalid property '${fault}' for quorum ${describe("queue", queue)}`;
    throw new AmqpError("precondition_failed", message);
  }

  #checkBinding(binding: BindingDefinition, owner: string): void {
    const host = this.host(binding.vhost);
    refuseDefaultExchange(binding.source);
    if (binding.target === "exchange") refuseDefaultExchange(binding.destination);
    const source = host.exchange(binding.source);
    host[binding.target](binding.destination, owner);
    const name = `a binding of ${describe("exchange", source)}`;
    checkBinding(name, routingTypeOf(source), binding.routingKey, binding.arguments);
  }

  /** Removes something with its bindings, and the auto-delete exchanges that lose their last. */
  #removal(first: Definition | undefined): Edit[] {
    if (first === undefined || first.kind === "setting") return [];
    const host = this.host(first.vhost);
    const gone = new Set([first]);
    const lost = new Map<string, number>();
    for (const one of gone) {
      if (one.kind === "binding") {
        const source = host.exchange(one.source);
        const count = (lost.get(one.source) ?? 0) + 1;
        lost.set(one.source, count);
        if (source.autoDelete && count === host.bindings.get(one.source)!.all.size) {
          gone.add(source);
        }
        continue;
      }
      for (const binding of host.inbound.get(one.kind + one.name) ?? []) gone.add(binding);
      if (one.kind === "queue") continue;
      for (const binding of host.bindings.get(one.name)?.all ?? []) gone.add(binding);
    }
    return [...gone].map((definition) => ({ exists: false, definition }));
  }
}
