import { assert, assertEquals } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { Random } from "../../_internal/random.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { sleep } from "../../_internal/time.ts";
import { codecs } from "../../kv/mod.ts";
import { KafkaClient, KafkaError } from "../broker/client/mod.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";

const PARTITIONS = [0, 1, 2];
const BATCH = 20;

/** A broker in a process of its own, which keeps its ports and its folder. */
class Member {
  readonly port = freePort();
  readonly #args: string[];
  #child: Deno.ChildProcess | undefined;

  constructor(program: string, args: string[]) {
    const ports = ["--amqp-port", "0", "--kafka-port", `${this.port}`];
    const path = fromFileUrl(new URL(program, import.meta.url));
    this.#args = ["run", "-A", "--no-check", ...STD_FLAGS, path, ...args, ...ports];
  }

  async start(): Promise<void> {
    const options = { args: this.#args, env: { BROKER_SECRET: "s" }, stdout: "piped" } as const;
    const child = this.#child = new Deno.Command(Deno.execPath(), options).spawn();
    const listening = Promise.withResolvers<void>();
    const write = (text: string) => void (text.includes("is listening") && listening.resolve());
    child.stdout.pipeThrough(new TextDecoderStream()).pipeTo(new WritableStream({ write }))
      .finally(() => listening.reject(new Error("The broker has ended")));
    await listening.promise;
  }

  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    child?.kill("SIGKILL");
    assertEquals((await child?.status)?.signal ?? "SIGKILL", "SIGKILL");
  }
}

async function numbersIn(client: KafkaClient, topic: string, partition: number) {
  const numbers: number[] = [];
  for (let offset = 0;;) {
    const { records, nextOffset } = await client.read({ topic, partition, offset });
    if (nextOffset === offset) return numbers;
    for (const { value } of records) numbers.push(codecs.json.decode(value!));
    offset = nextOffset;
  }
}

/** Sends counters to `in` and copies them to `out` in transactions, while members are killed. */
async function survive(members: Member[], kills: number, seed: number): Promise<void> {
  await Promise.all(members.map((member) => member.start()));
  const urls = members.map(({ port }) => `127.0.0.1:${port}`);
  await using client = await KafkaClient.connect(urls, { timeoutMs: 120_000 });
  const options = { partitions: PARTITIONS.length, configs: { "segment.bytes": 100_000 } };
  for (const topic of ["in", "out"]) await client.createTopic(topic, options);
  let [acknowledged, transactions, aborts, isOver] = [0, 0, 0, false];
  const aborting = new Random(seed);
  const random = new Random(seed + 1);

  const producing = (async () => {
    const producer = client.producer({ value: codecs.json });
    for (; !isOver; acknowledged += BATCH) {
      const values = Array.from({ length: BATCH }, (_, i) => acknowledged + i);
      await producer.send(
        "in",
        PARTITIONS.flatMap((partition) => values.map((value) => ({ partition, value }))),
      );
    }
  })();
  const copying = (async () => {
    const consumer = client.consumer({ groupId: "copy", topics: ["in"] });
    const producer = client.producer({ transactionalId: "copy" });
    for (const onPurpose = new Error("on purpose");;) {
      const wasOver = isOver && await producing.then(() => true);
      const records = await consumer.poll({ waitMs: 100 });
      if (records.length === 0 && wasOver && (await client.groups())[0]!.lag === 0) return;
      await producer.transaction(async () => {
        await producer.send("out", records.map(({ partition, value }) => ({ partition, value })));
        if (aborting.chance(0.1)) throw onPurpose;
      }, { consumer }).then(() => transactions += Math.sign(records.length), (error) => {
        if (error !== onPurpose && !(error instanceof KafkaError)) throw error;
        aborts++;
      });
    }
  })();
  const killing = (async () => {
    for (let kill = 0; kill < kills && !isOver; kill++) {
      for (const before = transactions; transactions === before && !isOver;) await sleep(2);
      await sleep(random.below(30));
      const member = random.pick(members);
      await member.kill();
      // The rest of a cluster must go on without it.
      const needed = transactions + (members.length > 1 && kill % 2 === 0 ? 2 : 0);
      while (transactions < needed && !isOver) await sleep(2);
      await member.start();
    }
  })();
  await Promise.race([killing, producing, copying]).finally(() => isOver = true).finally(() =>
    killing
  );
  await Promise.all([producing, copying]);

  assert(transactions >= kills);
  for (const topic of ["in", "out"]) {
    for (const partition of PARTITIONS) {
      const numbers = await numbersIn(client, topic, partition);
      const wrong = numbers.findIndex((number, i) => number !== i);
      assertEquals([numbers.length, wrong], [acknowledged, -1], `${topic}-${partition}`);
    }
  }
  if (IS_SOAK) {
    console.log({ kills, records: acknowledged * PARTITIONS.length, transactions, aborts });
  }
}

ifAllowed.test("a broker that is killed loses no record, and a transaction loop copies each once (seeded)", async () => {
  for (const seed of drawSeeds(1)) {
    using folder = temporaryFolder();
    const member = new Member("../broker/cli.ts", ["serve", "--data", folder.path]);
    await survive([member], IS_SOAK ? 10 : 2, seed).finally(() => member.kill());
  }
});

ifAllowed.test("a cluster whose members are killed loses no record, and the loop copies each once (seeded)", async () => {
  for (const seed of drawSeeds(1)) {
    using folder = temporaryFolder();
    const peers = [1, 2, 3].map((id) => `${id}=127.0.0.1:${freePort()}`).join();
    const members = [1, 2, 3].map((id) =>
      new Member("cli.ts", ["--id", `${id}`, "--peers", peers, "--data", `${folder.path}/${id}`])
    );
    await survive(members, IS_SOAK ? 5 : 2, seed).finally(() =>
      Promise.all(members.map((one) => one.kill()))
    );
  }
});
