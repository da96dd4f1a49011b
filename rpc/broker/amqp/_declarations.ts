/** The methods of the classes `exchange` and `queue`. */
import type { QueueDefinition } from "./_definitions.ts";
import type { Link } from "./_link.ts";
import type { Fields, Method, MethodName } from "./_methods.ts";
import { REPLY_QUEUE } from "./_replies.ts";
import { refuseDefaultExchange } from "./_topology.ts";
import { AmqpError, notFound } from "./errors.ts";

export type Declaration = Method<
  Exclude<Extract<MethodName, `exchange.${string}` | `queue.${string}`>, `${string}-ok`>
>;

type Response = Partial<Fields<"queue.declare-ok">>;

/** RabbitMQ drops line breaks from names. */
const plain = (name: string): string => name.replace(/[\r\n]/g, "");

/** One channel's declarations. An empty queue name stands for the last one that it has declared. */
export class Declarations {
  readonly #link: Link;
  #lastQueue = "";

  constructor(link: Link) {
    this.#link = link;
  }

  #queueName(name: string): string {
    if (name === "" && this.#lastQueue === "") {
      throw new AmqpError("not_found", "no previously declared queue");
    }
    return plain(name) || this.#lastQueue;
  }

  queue(name: string): QueueDefinition {
    return this.#link.host.queue(this.#queueName(name), this.#link.id);
  }

  /** Returns the fields of the method's response. */
  async run(method: Declaration): Promise<Response | void> {
    const { core, host, id: owner } = this.#link;
    const vhost = host.name;
    switch (method.name) {
      case "exchange.declare": {
        const { type, durable, autoDelete, internal } = method;
        const name = plain(method.exchange);
        refuseDefaultExchange(name);
        if (method.passive) return void host.exchange(name);
        const rest = { type, durable, autoDelete, internal, arguments: method.arguments };
        return core.declareExchange({ kind: "exchange", vhost, name, ...rest });
      }
      case "exchange.delete": {
        const [name, { ifUnused }] = [plain(method.exchange), method];
        return core.catalog.change({ verb: "deleteExchange", vhost, name, ifUnused });
      }
      case "queue.declare":
        return await this.#declareQueue(method);
      case "queue.purge":
        return { messageCount: await core.queues.port(this.queue(method.queue)).purge() };
      case "queue.delete": {
        if (!host.queues.has(this.#queueName(method.queue))) return;
        const queue = this.queue(method.queue);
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
        return core.catalog.change({ verb, definition, owner });
      }
    }
  }

  async #declareQueue(method: Method<"queue.declare">): Promise<Response> {
    const { core, host, id, exclusiveQueues } = this.#link;
    const name = plain(method.queue);
    if (name === REPLY_QUEUE || name.startsWith(`${REPLY_QUEUE}.`)) {
      if (name !== REPLY_QUEUE && !await core.replies.send(name)) {
        throw notFound("queue", host.name, name);
      }
      return { queue: name, consumerCount: 1 };
    }
    const { durable, autoDelete } = method;
    const queue = method.passive ? this.queue(name) : await core.declareQueue({
      vhost: host.name,
      name,
      durable,
      autoDelete,
      owner: method.exclusive ? id : "",
      arguments: method.arguments,
    }, id);
    if (queue.owner !== "") exclusiveQueues.add(queue);
    this.#lastQueue = queue.name;
    const { ready, consumers } = await core.queues.port(queue).counts(!method.passive);
    return { queue: queue.name, messageCount: ready, consumerCount: consumers };
  }
}
