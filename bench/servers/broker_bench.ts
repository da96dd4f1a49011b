/**
 * The broker beside Debian's RabbitMQ, each as a program of its own with a data folder, and amqplib
 * as the client of both: 100-byte persistent messages through a durable queue, for a second of the
 * server's processor time. Linux only. It prints a row of `deno task bench` for each rate, and to
 * stderr the time of a start and the memory of a long queue.
 */
import { Buffer } from "node:buffer";
import process from "node:process";
import amqp from "npm:amqplib@2.0.1";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { sleep } from "../../_internal/time.ts";
import { missing } from "../../servers/prometheus/http/_test_programs.ts";
import {
  type BrokerProcess,
  HAS_RABBITMQ,
  spawnBroker,
  spawnRabbitMq,
} from "../../servers/broker/_test_processes.ts";
import { AmqpClient } from "../../servers/broker/amqp/client.ts";
import { KafkaClient } from "../../servers/broker/client/mod.ts";
import { Broker } from "../../servers/broker/mod.ts";
import { measureKcat } from "./broker/kcat.ts";
import { IS_WHOLE, isWanted } from "../_only.ts";

const MESSAGES = 40_000, WINDOW = 200, ROUNDS = 3, BACKLOG = 10_000_000;
const BODY = Buffer.alloc(100, "x");
const TICKS_PER_SECOND = 100;

const median = (values: number[]) => values.toSorted((a, b) => a - b)[values.length >> 1]!;
const count = (value: number) => Math.round(value).toLocaleString("en-US");

/** The user and system time of all its threads. */
function cpuSeconds({ pid }: BrokerProcess): number {
  const fields = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ")[1]!.split(" ");
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

/** Fills a queue with 200 unconfirmed at most, then empties it with an acknowledgement for each. */
async function round(server: BrokerProcess): Promise<[publish: number, deliver: number]> {
  const connection = await amqp.connect(server.url, { noDelay: true });
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue("bench", { durable: true });
  const rateOf = async (run: (done: () => void) => unknown) => {
    const before = cpuSeconds(server);
    await new Promise<void>(run);
    await channel.checkQueue("bench");
    // Both write acknowledgements a little later.
    await sleep(300);
    return MESSAGES / (cpuSeconds(server) - before);
  };
  const publish = await rateOf((done) => {
    let [sent, confirmed] = [0, 0];
    const send = () =>
      sent++ < MESSAGES && channel.sendToQueue("bench", BODY, { persistent: true }, (error) => {
        if (error) throw error;
        if (++confirmed === MESSAGES) done();
        else send();
      });
    for (let i = 0; i < WINDOW; i++) send();
  });
  await channel.prefetch(WINDOW);
  const deliver = await rateOf((done) => {
    let received = 0;
    return channel.consume("bench", (message) => {
      channel.ack(message!);
      if (++received === MESSAGES) done();
    });
  });
  await connection.close();
  return [publish, deliver];
}

async function besideRabbitMq(): Promise<void> {
  using folder = temporaryFolder();
  await using ours = await spawnBroker(folder.path);
  await using theirs = await spawnRabbitMq();
  const rounds: Awaited<ReturnType<typeof round>>[][] = [];
  for (let i = 0; i < ROUNDS; i++) rounds.push([await round(ours), await round(theirs)]);
  for (const [index, name] of ["confirmed publishes", "acknowledged deliveries"].entries()) {
    const [ours, peerValue] = [0, 1].map((side) => median(rounds.map((one) => one[side]![index]!)));
    const row = { group: `broker: ${name}`, unit: "a CPU second", ours, peer: "RabbitMQ" };
    console.log(JSON.stringify({ ...row, peerValue, ratio: ours! / peerValue! }));
  }
}

/** Times a start in memory, and all up to a group's first record: by the clock and in processor time. */
async function starts(): Promise<void> {
  const runs: number[][] = [];
  for (let i = 0; i < 11; i++) {
    const [begin, cpu] = [performance.now(), process.cpuUsage()];
    const lap = () => {
      const { user, system } = process.cpuUsage(cpu);
      return [performance.now() - begin, (user + system) / 1_000];
    };
    await using broker = await Broker.start({ port: 0 });
    const started = lap();
    await using client = await KafkaClient.connect(broker.kafkaUrl);
    await client.createTopic("t");
    await client.producer().send("t", { value: "first" });
    await client.consumer({ groupId: "g", topics: ["t"] }).poll();
    runs.push([...started, ...lap()]);
  }
  const names = ["start", "start, CPU", "a group's first record", "a group's first record, CPU"];
  for (const [index, name] of names.entries()) {
    const ms = runs.map((run) => run[index]!);
    console.error(`broker: ${name}: ${median(ms).toFixed(1)} ms, at first ${ms[0]!.toFixed(1)}`);
  }
}

async function backlog(): Promise<void> {
  using folder = temporaryFolder();
  await using server = await spawnBroker(folder.path);
  using client = await AmqpClient.connect(server.url);
  const declare = () => client.call(1, "queue.declare", { queue: "long", durable: true });
  await declare();
  client.publish(1, { routingKey: "long" }, BODY, { deliveryMode: 2 });
  const frames = client.writer.copy();
  for (let sent = 1; sent < BACKLOG; sent++) {
    client.writer.append(frames);
    if (sent % 20_000 === 0) await declare();
  }
  const { messageCount } = await declare();
  const peakKib = Number(
    /VmHWM:\s*(\d+)/.exec(Deno.readTextFileSync(`/proc/${server.pid}/status`))![1],
  );
  console.error(`broker: ${count(messageCount)} queued in at most ${count(peakKib * 1.024e-3)} MB`);
}

if (IS_WHOLE) await starts();
if (missing("kcat")) console.error("broker: kcat is not installed");
else if (isWanted("broker: kcat's produce")) {
  for (const [name, { perCpuSecond: ours }] of Object.entries(await measureKcat())) {
    console.log(JSON.stringify({ group: `broker: kcat's ${name}`, unit: "a CPU second", ours }));
  }
}
if (IS_WHOLE) await backlog();
if (!HAS_RABBITMQ) console.error("broker: rabbitmq-server is not installed");
else if (isWanted("broker: confirmed publishes")) await besideRabbitMq();
