/** AMQP clients without a socket, and a broker on a simulated disk. */
import type { FileSystem } from "../../_internal/disk/file_system.ts";
import { streamPair } from "../../_internal/net/byte_stream.ts";
import { AmqpClient, type Received } from "./amqp/client.ts";
import type { FieldTable } from "./amqp/fields.ts";
import { decodeProperties, type MessageProperties } from "./amqp/message.ts";
import type { MethodName } from "./amqp/methods.ts";
import { LogStore, standalone } from "./log/mod.ts";
import { Broker, type BrokerOptions } from "./mod.ts";

export const bytes = (text: string) => new TextEncoder().encode(text);
export const text = (data: Uint8Array) => new TextDecoder().decode(data);
export const headersOf = ({ properties }: Received) => decodeProperties(properties).headers!;

/** Returns a function that gives integers below its argument. */
export function seeded(seed: number): (below: number) => number {
  return (below) => {
    seed = seed + 0x9e3779b9 | 0;
    let mixed = Math.imul(seed ^ seed >>> 16, 0x21f0aaad);
    mixed = Math.imul(mixed ^ mixed >>> 15, 0x735a2d97);
    return ((mixed ^ mixed >>> 15) >>> 0) % below;
  };
}

/** A client with shorthands for channel 1. */
export class TestClient extends AmqpClient {
  declare(queue: string, settings: FieldTable = {}, durable = true) {
    return this.call(1, "queue.declare", { queue, durable, arguments: settings });
  }

  put(queue: string, body: string, properties?: MessageProperties): void {
    this.publish(1, { routingKey: queue }, bytes(body), properties);
  }

  async get(queue: string, noAck = true): Promise<Received<"basic.get-ok"> | undefined> {
    const got = await this.call(1, "basic.get", { queue, noAck });
    return got.name === "basic.get-ok" ? got : undefined;
  }

  /** Takes all of a queue's messages. */
  async drain(queue: string): Promise<string[]> {
    const bodies = [];
    for (let got; (got = await this.get(queue));) bodies.push(text(got.body));
    return bodies;
  }

  async count(queue: string): Promise<number> {
    return (await this.call(1, "queue.declare", { queue, passive: true })).messageCount;
  }

  /** Returns the next method of a name, and passes over others. */
  async expect<Name extends MethodName>(name: Name): Promise<Received<Name>> {
    while (true) {
      const method = this.skipped.shift() ?? await this.next();
      if (method.name === name) return method as never;
    }
  }
}

export async function connect(broker: Broker, url = "amqp://localhost"): Promise<TestClient> {
  const [near, far] = streamPair();
  broker.serve("amqp", far);
  const client = new TestClient(near);
  await client.open(new URL(url)).catch((error) => {
    near.close();
    throw error;
  });
  return client;
}

/** Starts a broker whose logs are in a file system of the test's. */
export async function startOn(fileSystem: FileSystem, options: BrokerOptions = {}) {
  const store = LogStore.open("data", { fileSystem, segmentBytes: 2 ** 20 });
  const broker = await Broker.start({ port: 0, replication: standalone(store), ...options });
  const close = () => broker.close().then(() => store.close());
  return { broker, store, [Symbol.asyncDispose]: close };
}
