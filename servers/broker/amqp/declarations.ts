/** The methods of the classes `exchange` and `queue`. */
import { queueTypeOf, refuseFloats } from "./arguments.ts";
import { keyOf, type QueueDefinition } from "./definitions.ts";
import type { Link } from "./link.ts";
import type { Fields, Method, MethodName } from "./methods.ts";
import { REPLY_QUEUE } from "./_replies.ts";
import { refuseDefaultExchange } from "./topology.ts";
import { type Actor, authorize } from "./settings.ts";
import { AmqpError, describe, notFound } from "./errors.ts";

export type Declaration = Method<
  Exclude<Extract<MethodName, `exchange.${string}` | `queue.${string}`>, `${string}-ok`>
>;

type Response = Partial<Fields<"queue.declare-ok">>;

/** RabbitMQ drops line breaks from names. */
const plain = (name: string): string => name.replace(/[\r\n]/g, "");

export function refuseOnQuorum(queue: QueueDefinition, feature: string): void {
  if (!queue.isStrict || queueTypeOf(queue.arguments) !== "quorum") return;
  throw new AmqpError("not_implemented", `${describe("queue", queue)} does not support ${feature}`);
}

type Declarer = Actor & Pick<Link, "core" | "id" | "used" | "exclusiveQueues">;

/** One channel's declarations. An empty queue name stands for the last one that it has declared. */
export class Declarations {
  readonly #link: Declarer;
  #lastQueue = "";

  constructor(link: Declarer) {
    this.#link = link;
  }

  #queueName(name: string): string {
    if (name === "" && this.#lastQueue === "") {
      throw new AmqpError("not_found", "no previously declared queue");
    }
    return plain(name) || this.#lastQueue;
  }

  #queue(name: string): QueueDefinition {
    return this.#link.host.queue(this.#queueName(name), this.#link.id);
  }

  /** Returns a queue that the client takes messages from. */
  source(name: string): QueueDefinition {
    authorize(this.#link, "read", "queue", this.#queueName(name));
    const queue = this.#queue(name);
    this.#link.used.add(queue);
    return queue;
  }

  /** Checks a declaration. One that names an exchange to pass messages to needs the rights of a binding. */
  #authorize(kind: "queue" | "exchange", name: string, next: unknown): void {
    authorize(this.#link, "configure", kind, name);
    if (typeof next !== "string") return;
    authorize(this.#link, "read", kind, name);
    authorize(this.#link, "write", "exchange", next);
  }

  /** Returns the fields of the method's response. */
  async run(method: Declaration): Promise<Response | void> {
    const { core, host, used, id: owner } = this.#link;
    const vhost = host.name;
    switch (method.name) {
      case "exchange.declare": {
        const { type, durable, autoDelete, internal } = method;
        const name = plain(method.exchange);
        refuseDefaultExchange(name);
        if (!method.passive) {
          this.#authorize("exchange", name, method.arguments["alternate-exchange"]);
          const rest = { type, durable, autoDelete, internal, arguments: method.arguments };
          await core.declareExchange({ kind: "exchange", vhost, name, ...rest });
        }
        return void used.add(host.exchange(name));
      }
      case "exchange.delete": {
        const [name, { ifUnused }] = [plain(method.exchange), method];
        authorize(this.#link, "configure", "exchange", name);
        return core.catalog.change({ verb: "deleteExchange", vhost, name, ifUnused });
      }
      case "queue.declare":
        return await this.#declareQueue(method);
      case "queue.purge":
        return { messageCount: await core.queues.port(this.source(method.queue)).purge() };
      case "queue.delete": {
        authorize(this.#link, "configure", "queue", this.#queueName(method.queue));
        if (!host.queues.has(this.#queueName(method.queue))) return;
        const queue = this.#queue(method.queue);
        if (method.ifUnused || method.ifEmpty) refuseOnQuorum(queue, "if-unused and if-empty");
        const messageCount = await core.deleteQueue(queue, method);
        this.#link.exclusiveQueues.delete(queue);
        return { messageCount };
      }
      default: {
        const isQueue = "queue" in method;
        const destination = isQueue ? this.#queueName(method.queue) : plain(method.destination);
        const definition = {
          kind: "binding",
          vhost,
          source: plain(isQueue ? method.exchange : method.source),
          target: isQueue ? "queue" : "exchange",
          destination,
          routingKey: method.routingKey || (isQueue && method.queue === "" ? destination : ""),
          arguments: method.arguments,
        } as const;
        const verb = method.name.endsWith(".bind") ? "declare" : "unbind";
        authorize(this.#link, "write", definition.target, destination);
        authorize(this.#link, "read", "exchange", definition.source);
        await core.catalog.change({ verb, definition, owner });
        return void used.add(core.topology.definitions.get(keyOf(definition)) ?? definition);
      }
    }
  }

  async #declareQueue(method: Method<"queue.declare">, isRetry = false): Promise<Response> {
    const { core, host, id, exclusiveQueues, used } = this.#link;
    const name = plain(method.queue);
    if (name === REPLY_QUEUE || name.startsWith(`${REPLY_QUEUE}.`)) {
      if (name !== REPLY_QUEUE && !await core.replies.send(name)) {
        throw notFound("queue", host.name, name);
      }
      return { queue: name, consumerCount: 1 };
    }
    const { durable, autoDelete } = method;
    if (!method.passive) {
      this.#authorize("queue", name || "amq.gen-", method.arguments["x-dead-letter-exchange"]);
      const owner = describe("queue", { vhost: host.name, name });
      if (!host.queues.has(name)) refuseFloats(owner, method.arguments);
    }
    const queue = method.passive ? this.#queue(name) : await core.declareQueue({
      vhost: host.name,
      name,
      durable,
      autoDelete,
      owner: method.exclusive ? id : "",
      arguments: method.arguments,
      isStrict: true,
    }, id);
    if (queue.owner !== "") exclusiveQueues.add(queue);
    used.add(queue);
    this.#lastQueue = queue.name;
    try {
      const { ready, consumers } = await core.queues.port(queue).counts(true);
      return { queue: queue.name, messageCount: ready, consumerCount: consumers };
    } catch (error) {
      // The queue was deleted meanwhile, as one is whose broker has gone.
      if (method.passive || isRetry || (error as AmqpError).code !== "not_found") throw error;
      return await this.#declareQueue(method, true);
    }
  }
}
