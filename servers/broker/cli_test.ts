import { assertEquals, assertMatch } from "@std/assert";
import { closeStream } from "../../_internal/net/byte_stream.ts";
import { dial } from "../../_internal/net/dial.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { bytes, text } from "./_test_helpers.ts";
import { main } from "./cli.ts";
import { requester } from "./kafka/_test_broker.ts";
import { Broker } from "./mod.ts";

function terminal(env: Record<string, string>, signal = new AbortController().signal) {
  return async (line: string, ...chunks: string[]) => {
    let output = "";
    const code = await main(line.split(" "), {
      async *input() {
        yield* chunks.map(bytes);
      },
      write: (data) =>
        Promise.resolve(void (output += typeof data === "string" ? data : text(data))),
      error: (line) => output += line,
      env: (name) => env[name],
      signal,
    });
    return code === 0 ? output : `${code}: ${output}`;
  };
}

ifAllowed.test("`broker produce`, `consume` and `queues` work on a queue", async () => {
  await using broker = await Broker.start({ port: 0 });
  const stop = new AbortController();
  const run = terminal({ AMQP_URL: broker.url }, stop.signal);
  assertEquals(await run("produce --queue jobs", "a\r\nb", "b\nc\nd"), "");
  assertEquals(await run("consume --queue jobs --count 2"), "a\nbb\n");
  assertMatch(await run("queues"), /^QUEUE +READY .*\njobs +2 +0 +0 +0\n$/);
  assertEquals(await run("produce --exchange amq.direct lost"), "1: No queue takes the message.");
  assertMatch(await run("consume --queue nope"), /^1: NOT_FOUND/);
  const following = run("consume --queue jobs");
  await until(async () => (await broker.amqp.queues())[0]!.acknowledged === 4);
  stop.abort();
  assertEquals(await following, "c\nd\n");
});

ifAllowed.test("`broker produce`, `consume`, `topics` and `groups` work on a topic", async () => {
  await using broker = await Broker.start({ port: 0 });
  const run = terminal({ KAFKA_URL: broker.kafkaUrl });
  assertEquals(await run("produce --topic clicks --key k a b c"), "");
  assertEquals(await run("consume --topic clicks --count 3"), "a\nb\nc\n");
  assertEquals(await run("consume --topic clicks --group g --count 1"), "a\n");
  assertEquals(await run("consume --topic clicks --group g --count 1"), "b\n");
  assertMatch(await run("topics"), /\nclicks +1 +3\n$/);
  assertMatch(await run("groups"), /LAG\ng +Empty +0 +1\n$/);
});

Deno.test("`broker` refuses wrong arguments with exit code 2", async () => {
  const run = terminal({});
  const lines = [
    "serve --host 0.0.0.0",
    "serve --user ada",
    "serve --sync never",
    "serve --port 1 --amqp-port 2",
    "produce x",
    "consume --queue q --group g",
    "queues --url kafka://localhost",
    "topic",
  ];
  for (const line of lines) assertMatch(await run(line), /^2: /, line);
  assertMatch(await run("serve --help"), /--kafka-port/);
});

/** Runs `serve` with some flags, and calls `use` with the line that names its addresses. */
async function serving(flags: string, env: Record<string, string>, use: (line: string) => unknown) {
  const stop = new AbortController();
  const listening = Promise.withResolvers<string>();
  const ended = main(`serve --port 0 --log-format json ${flags}`.trim().split(" "), {
    async *input() {},
    write: (data) => Promise.resolve(listening.resolve(data as string)),
    error: (line) => void (line.startsWith("{") || listening.reject(new Error(line))),
    env: (name) => env[name],
    signal: stop.signal,
  });
  try {
    await use(await listening.promise);
  } finally {
    stop.abort();
    assertEquals(await ended, 0);
  }
}

ifAllowed.test("`broker serve` names its addresses, and takes users, definitions and configs", async () => {
  await serving("", {}, (line) => {
    assertMatch(
      line,
      /^Listening on amqp:\/\/guest:guest@127.0.0.1:\d+ and kafka:\/\/127.0.0.1:\d+\n$/,
    );
  });
  using folder = temporaryFolder();
  const file = (name: string, content: string) => {
    Deno.writeTextFileSync(`${folder.path}/${name}`, content);
    return `${folder.path}/${name}`;
  };
  const flags = [
    `--users-file ${file("users", "ada=a=b\r\n\n#bob=old\n")}`,
    `--definitions ${file("definitions", '{"queues":[{"name":"given","vhost":"v"}]}')}`,
    `--vhost v --kafka-config num.partitions=3 --data ${folder.path}/data --sync never`,
    "--auto-create-topics true --max-message 1kb",
  ];
  await serving(flags.join(" "), { BROKER_PASSWORD: "sesame" }, async (line) => {
    const [, amqp, kafka] = /amqp:\/\/admin@(\S+) and kafka:\/\/admin@(\S+)/.exec(line)!;
    const run = terminal({ AMQP_URL: `amqp://ada:a%3Db@${amqp}/v`, KAFKA_URL: `kafka://${kafka}` });
    assertMatch(await run("queues"), /\ngiven /);
    const commentedOut = terminal({ AMQP_URL: `amqp://%23bob:old@${amqp}/v` });
    assertMatch(await commentedOut("queues"), /^1: .*ACCESS_REFUSED/);
    assertMatch(await run(`produce --queue given ${"x".repeat(2_000)}`), /^1: PRECONDITION_FAILED/);
    const login = `--password-file ${file("password", "sesame\n")}`;
    assertEquals(await run(`produce --topic t a ${login}`), "");
    assertMatch(await run(`topics ${login}`), /\nt +3 +1\n$/);
  });
  const run = terminal({});
  assertEquals(await run(`repair ${folder.path}/data`), "The folder can be used.\n");
  assertMatch(
    await run(`serve --port 0 --definitions ${file("bad", "{")}`),
    /^1: Cannot load .*bad/,
  );
  assertMatch(await run("serve --port 0 --kafka-config x"), /^2: .*needs NAME=VALUE/);
  assertMatch(await run("serve --port 0 --advertise a:b"), /^2: .*needs HOST\[:PORT\]/);
});

ifAllowed.test("`broker serve --advertise` takes a host, with or without a port", async () => {
  for (const [given, hostname, port] of [["[::1]:7", "::1", 7], ["a.invalid", "a.invalid"]]) {
    await serving(`--advertise ${given}`, {}, async (line) => {
      const own = Number(/(\d+)\n/.exec(line)![1]);
      // No client: it would dial the address that it is told.
      const stream = await dial({ hostname: "127.0.0.1", port: own });
      const { brokers } = await requester(stream)("DescribeCluster", {}).finally(() =>
        closeStream(stream)
      );
      assertEquals(brokers.map((one) => [one.hostname, one.port]), [[hostname, port ?? own]]);
    });
  }
});

ifAllowed.test("`broker produce` and `consume` say when a queue refuses a message or is deleted", async () => {
  await using broker = await Broker.start({ port: 0 });
  const run = terminal({ AMQP_URL: broker.url });
  const full = { "x-max-length": 1, "x-overflow": "reject-publish" };
  await broker.amqp.declareQueue("q", { arguments: full });
  assertEquals(await run("produce --queue q a b"), "1: The broker has refused a message.");
  assertMatch(await run("produce --queue q --key k a"), /^2: .*--key has no effect/);
  const following = run("consume --queue q");
  await until(async () => (await broker.amqp.queues())[0]!.acknowledged === 1);
  await broker.amqp.deleteQueue("q");
  assertEquals(await following, "1: a\nThe queue q has been deleted.");
});
