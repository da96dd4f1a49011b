import { copyFileSync, linkSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "@std/path";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { type ByteStream, closeStream, unread } from "../../../_internal/net/byte_stream.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import type { BorrowedPorts, BrokerSnapshot } from "../../../servers/broker/internal.ts";
import { LogStore, standalone } from "../../../servers/broker/log/mod.ts";
import type { Broker } from "../../../servers/broker/mod.ts";
import { HOSTNAME } from "../../drivers/control.ts";
import {
  type Driver,
  type DriverContext,
  requireNothingAfter,
  type Server,
  settingsReader,
} from "../../drivers/driver.ts";
import { BROKER, type BrokerSettings } from "./definition.ts";
import { brokerStarter } from "./_settings.ts";

type Context = DriverContext<BrokerSettings, BrokerSnapshot>;
type Protocol = keyof BorrowedPorts;

/** The folder on the disk in memory. */
const ROOT = "broker";
/** Time for what clients have sent without waiting for a response to arrive. */
const SETTLE_MS = 10;
const CAPITAL_A = 0x41;

const starterOf = settingsReader(({ settings, stack }: Context) => {
  const password = stack?.access?.password;
  return brokerStarter({ ...settings, ...password && { password } });
});

/** A broker behind its doors. */
export class OpenBroker implements Server<BrokerSnapshot> {
  readonly #context: Context;
  readonly #disk = new MemoryFileSystem({ record: false });
  #ports!: BorrowedPorts;
  #start!: Awaited<ReturnType<typeof brokerStarter>>;
  #store!: LogStore;
  #broker!: Broker;
  #isFull = false;

  private constructor(context: Context) {
    this.#context = context;
  }

  static async open(context: Context): Promise<OpenBroker> {
    const server = new OpenBroker(context);
    server.#start = await starterOf(context);
    server.#ports = await server.#openDoors();
    await server.#startBroker();
    if (context.data === undefined) return server;

    await server.#broker.restore(context.data).catch(async (error) => {
      await server.close();
      throw error;
    });
    return server;
  }

  get broker(): Broker {
    return this.#broker;
  }

  async #openDoors(): Promise<BorrowedPorts> {
    const { doors } = this.#context;
    const open = (name: string, protocol?: Protocol) =>
      doors.open(name, { keepAlive: true }, (client) => void this.#serve(client, protocol));
    if (doors.isShared) {
      const port = await open("rabbitmq");
      return { amqp: port, kafka: port, management: port };
    }
    return {
      amqp: await open("rabbitmq", "amqp"),
      kafka: await open("kafka", "kafka"),
      management: await open("management", "management"),
    };
  }

  /** AMQP begins with its name, HTTP with another capital, and Kafka with a length that is far below 0x41000000. */
  async #serve(client: ByteStream, protocol: Protocol | undefined): Promise<void> {
    if (protocol !== undefined) return await this.#broker.serve(protocol, client);

    const bytes = new Uint8Array(1);
    if (await client.read(bytes).catch(() => null) === null) return closeStream(client);
    const first = bytes[0]!;
    const spoken = first < CAPITAL_A ? "kafka" : first === CAPITAL_A ? "amqp" : "management";
    await this.#broker.serve(spoken, unread(client, first));
  }

  async #startBroker(): Promise<void> {
    const { folder, clock, stack, log } = this.#context;
    const fileSystem = this.#disk;
    fileSystem.fail = undefined;
    const store = this.#store = folder === undefined
      ? LogStore.open(ROOT, { fileSystem, clock, sync: "never", segmentBytes: 2 ** 22 })
      : LogStore.open(folder, { log });

    const options = { hostname: stack?.hostname ?? HOSTNAME, clock, clientClock: systemClock, log };
    this.#broker = await this.#start({ ...options, replication: standalone(store) }, this.#ports)
      .catch(async (error) => {
        await store.close();
        throw error;
      });
    fileSystem.fail = ({ name }) => this.#isFull && name === "append" ? "ENOSPC" : undefined;
  }

  async capture(): Promise<BrokerSnapshot> {
    await sleep(SETTLE_MS);
    return await this.#broker.capture();
  }

  async restore(data: BrokerSnapshot): Promise<void> {
    await sleep(SETTLE_MS);
    await this.#broker.restore(data);
  }

  /** A queued message would wait for its TTL or its delay until the clock is there again. */
  async goBack(timeMs: number, setClock: () => number): Promise<void> {
    const { amqp } = await this.capture();
    for (const messages of amqp.messages.values()) {
      for (const { time } of messages) requireNothingAfter(timeMs, "a queued message", time);
    }
    setClock();
  }

  async afterRestart(): Promise<void> {
    await this.close();
    await this.#startBroker();
  }

  setReadOnly(isReadOnly: boolean): void {
    this.#isFull = isReadOnly;
  }

  check(): Promise<void> {
    const failure = this.#store.failure;
    if (failure !== undefined) return Promise.reject(failure);
    const isFull = this.#broker.stats().amqp.isBlocked;
    return isFull ? Promise.reject(new Error("the disk is full")) : Promise.resolve();
  }

  stats(): Record<string, number> {
    const { amqp, kafka } = this.#broker.stats();
    return {
      connections: amqp.connections + kafka.connections,
      topics: kafka.topics,
      messages_published_total: amqp.published,
      messages_delivered_total: amqp.delivered,
      records_written_total: kafka.recordsIn,
    };
  }

  /** Copies without yielding, so that all logs are of one moment. Only a log's last segment grows. */
  backup(target: string): Promise<void> {
    return Promise.resolve().then(() => {
      const folder = this.#context.folder!;
      for (const entry of readdirSync(folder, { withFileTypes: true })) {
        if (!entry.isDirectory()) continue;
        const names = readdirSync(join(folder, entry.name)).sort();
        const sealed = names.filter((name) => name.endsWith(".log")).slice(0, -1);
        mkdirSync(join(target, entry.name), { mode: 0o700 });
        for (const name of names.filter((name) => !name.endsWith(".tmp"))) {
          const [from, to] = [join(folder, entry.name, name), join(target, entry.name, name)];
          try {
            (sealed.includes(name) ? linkSync : copyFileSync)(from, to);
          } catch {
            copyFileSync(from, to);
          }
        }
      }
      return this.#broker.completeCopy(target);
    });
  }

  needsLogin(): boolean {
    return this.#broker.needsLogin();
  }

  async verify(): Promise<void> {
    const store = this.#store;
    for (const name of store.names()) {
      for (const _ of store.log(name).records(0)) await turnIfDue();
    }
  }

  async close(): Promise<void> {
    await this.#broker.close();
    await this.#store.close();
  }
}

/** The driver of the message broker. */
export const driver: Driver<BrokerSettings, BrokerSnapshot, OpenBroker> = {
  definition: BROKER,
  open: OpenBroker.open,
};
