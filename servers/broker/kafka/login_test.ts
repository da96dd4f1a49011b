import { assertEquals, assertRejects } from "@std/assert";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { KafkaClient } from "../client/mod.ts";
import { bytes, type requester, testBroker } from "./_test_broker.ts";
import { ERRORS } from "./protocol/kafka_error.ts";

const LISTENER = { passwordOf: () => "secret" };
const CONFIGS = { "connections.max.reauth.ms": "5000" };

async function logIn(send: ReturnType<typeof requester>, user: string, mechanism = "PLAIN") {
  await send("SaslHandshake", { mechanism });
  return await send("SaslAuthenticate", { token: bytes(`\0${user}\0secret`) });
}

Deno.test("a login expires after `connections.max.reauth.ms`, unless it is repeated", async () => {
  const clock = new ManualClock();
  await using broker = testBroker({ clock, configs: CONFIGS });
  const { send } = broker.raw(LISTENER);
  assertEquals((await logIn(send, "ada")).lifetimeMs, 5000);

  await clock.advance(6000);
  assertEquals((await logIn(send, "ada")).lifetimeMs, 5000);
  await clock.advance(4000);
  assertEquals((await send("Metadata", {})).brokers.length, 1);

  await clock.advance(1001);
  await assertRejects(() => send("Metadata", {}), Error, "closed");
});

Deno.test("a login has no lifetime by default", async () => {
  await using broker = testBroker();
  assertEquals((await logIn(broker.raw(LISTENER).send, "ada")).lifetimeMs, 0);
});

Deno.test("a repeated login keeps its user and its mechanism", async () => {
  await using broker = testBroker({ configs: CONFIGS });
  for (
    const [user, mechanism, changed] of [["bob", "PLAIN", "user"], [
      "ada",
      "SCRAM-SHA-256",
      "mechanism",
    ]]
  ) {
    const { send, ended } = broker.raw(LISTENER);
    await logIn(send, "ada");
    const { error, message } = await logIn(send, user!, mechanism);
    assertEquals([error, message], [
      ERRORS.sasl_authentication_failed,
      `a repeated login must keep its ${changed}`,
    ]);
    await ended;
  }
});

ifAllowed.test("`KafkaClient` repeats a login on its connection", async () => {
  // The broker's clock stands still, so a slow machine loses no connection.
  const configs = { "connections.max.reauth.ms": "1" };
  await using broker = testBroker({ clock: new ManualClock(), configs });
  let logins = 0;
  const port = await broker.listen({
    port: 0,
    passwordOf() {
      logins++;
      return "secret";
    },
  });
  await using client = await KafkaClient.connect(`kafka://ada:secret@127.0.0.1:${port}`);
  await until("the login is repeated", async () => {
    await client.topics();
    return logins > broker.service.stats().connections;
  });
  assertEquals(broker.warnings, []);
});
