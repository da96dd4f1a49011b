import { assertEquals, assertMatch } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { bytes, text } from "./_test_helpers.ts";
import { main } from "./cli.ts";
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

Deno.test("`broker produce`, `consume` and `queues` work on a queue", async () => {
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

Deno.test("`broker produce`, `consume`, `topics` and `groups` work on a topic", async () => {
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
