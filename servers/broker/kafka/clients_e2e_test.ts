// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { KafkaClient } from "../client/mod.ts";
import { COMPRESSIONS } from "../log/compression.ts";
import { RecordBatch } from "../log/record_batch.ts";
import { bytes, readAll, testBroker, text } from "./_test_broker.ts";

const PYTHON = "/usr/bin/python3";
const script = (name: string) => fromFileUrl(new URL(`testdata/${name}`, import.meta.url));
const passwordOf = (user: string) => user === "ada" ? "secret" : undefined;

function testWith(
  needed: "kcat" | "confluent_kafka" | "kafka",
  name: string,
  fn: () => Promise<void>,
) {
  const [program, ...args] = needed === "kcat"
    ? ["kcat", "-V"]
    : [PYTHON, "-c", `import ${needed}`];
  let ignore = true;
  try {
    ignore = !new Deno.Command(program!, { args }).outputSync().success;
  } catch {
    // The program is not installed.
  }
  ifAllowed.test({
    name: ignore ? `${name} (ignored: ${needed} is not installed)` : name,
    ignore,
    fn,
  });
}

async function run(program: string, args: string[], input = ""): Promise<string> {
  const options = { args, stdin: "piped", stdout: "piped", stderr: "piped" } as const;
  const child = new Deno.Command(program, options).spawn();
  const [{ success, stdout, stderr }] = await Promise.all([
    child.output(),
    ReadableStream.from([bytes(input)]).pipeTo(child.stdin),
  ]);
  assert(success, `${text(stdout)}${text(stderr)}`);
  return text(stdout)!;
}

testWith(
  "kcat",
  "kcat and KafkaClient read each other's batches in every compression",
  async () => {
    await using broker = testBroker();
    const login = ["security.protocol=sasl_plaintext", "sasl.mechanism=SCRAM-SHA-256"];
    const settings = [
      ...login,
      "sasl.username=ada",
      "sasl.password=secret",
      "fetch.wait.max.ms=10",
      "api.version.request.timeout.ms=120000",
      "socket.connection.setup.timeout.ms=120000",
      // A batch of one record would not be compressed.
      "linger.ms=500",
    ];
    const address = `127.0.0.1:${await broker.listen({ passwordOf })}`;
    const kcat = (args: string[], input?: string) =>
      run(
        "kcat",
        ["-b", address, "-m", "120", ...settings.flatMap((setting) => ["-X", setting]), ...args],
        input,
      );
    const lines = Array.from({ length: 3000 }, (_, i) => `${i} ${"ab".repeat(i % 50)}`);
    await Promise.all(COMPRESSIONS.map(async (compression) => {
      const topic = compression;
      await kcat(["-P", "-t", topic, "-X", `compression.codec=${compression}`], lines.join("\n"));
      const log = broker.store.log(
        broker.store.names().find((name) => name.includes(`:${topic}-`))!,
      );
      assertEquals(new RecordBatch(log.read(1500, 1)).compression, compression);
      assertEquals((await readAll(broker.client, topic)).map(({ value }) => text(value)), lines);
      await broker.client.producer({ compression }).send(topic, lines.map((value) => ({ value })));
      assertEquals(await kcat(["-C", "-t", topic, "-e"]), `${lines.join("\n")}\n`.repeat(2));
    }));
    assertEquals(await kcat(["-G", "g", "-o", "beginning", "-c", "1", "lz4"]), "0 \n");
    assertEquals(broker.warnings, []);
  },
);

testWith(
  "confluent_kafka",
  "confluent-kafka runs transactions and a cooperative rebalance",
  async () => {
    await using broker = testBroker();
    const output = await run(PYTHON, [
      script("confluent.py"),
      `127.0.0.1:${await broker.listen()}`,
    ]);
    assertEquals(output.trim().split("\n"), [
      "retention 9000000",
      "zombie _FENCED",
      "offsets [-1, -1, -1, -1]",
      "offsets [1, 1, 1, 1]",
      "committed ['0', '1', '2', '3']",
      "revoked 2 kept 2",
      "groups ['check', 'copy']",
      "topics ['out']",
    ]);
    assertEquals(broker.warnings, []);
  },
);

testWith(
  "kafka",
  "kafka-python logs in, and puts keys in the same partitions as KafkaClient",
  async () => {
    await using broker = testBroker();
    const address = `127.0.0.1:${await broker.listen({ passwordOf })}`;
    assertEquals(
      await run(PYTHON, [script("kafka_python.py"), address]),
      "a ab abc abcd abcde abcdef abcdefg abcdefgh\n[('g', 'consumer')] 8\n",
    );
    const theirs = await readAll(broker.client, "t");
    const ours = await broker.client.producer().send(
      "t",
      theirs.map(({ key }) => ({ key, value: "" })),
    );
    assertEquals(ours.map(({ partition }) => partition), theirs.map(({ partition }) => partition));
  },
);

testWith(
  "confluent_kafka",
  "KafkaClient produces, fetches and joins a group on librdkafka's mock",
  async () => {
    const options = { args: [script("mock_cluster.py")], stdin: "piped", stdout: "piped" } as const;
    const mock = new Deno.Command(PYTHON, options).spawn();
    const output = mock.stdout.getReader();
    try {
      await using client = await KafkaClient.connect(text((await output.read()).value!)!.trim());
      const keys = [..."abcdefghijkl"];
      const sent = await client.producer().send("t", keys.map((key) => ({ key, value: key })));
      assert(new Set(sent.map(({ partition }) => partition)).size > 1);
      const consumer = client.consumer({ groupId: "g", topics: ["t"] });
      const seen = [];
      while (seen.length < keys.length) seen.push(...await consumer.poll());
      assertEquals(seen.map(({ value }) => text(value)).sort(), keys);
      await consumer.commit();
      consumer.rewind();
      await client.producer().send("t", { value: "next" });
      assertEquals((await consumer.poll()).map(({ value }) => text(value)), ["next"]);
    } finally {
      await Promise.all([mock.stdin.close(), output.cancel(), mock.status]);
    }
  },
);
