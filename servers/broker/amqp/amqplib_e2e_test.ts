import { Buffer } from "node:buffer";
import { assertEquals } from "@std/assert";
import amqp from "npm:amqplib@2.0.1";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Broker } from "../mod.ts";

ifAllowed.test("amqplib publishes a message of many frames, rejects it, and reads its dead letter", async () => {
  await using broker = await Broker.start({ port: 0 });
  const connection = await amqp.connect(`${broker.url}?frameMax=4096`);
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue("dead");
  await channel.assertQueue("jobs", { deadLetterExchange: "", deadLetterRoutingKey: "dead" });
  const body = Buffer.from(crypto.getRandomValues(new Uint8Array(50_000)));
  const price = { "!": "decimal", value: { places: 2, digits: 995 } };
  channel.sendToQueue("jobs", body, { headers: { price }, persistent: true });
  await channel.waitForConfirms();
  await channel.consume("jobs", (message) => channel.reject(message!, false));
  const letter = await new Promise<amqp.Message | null>((take) => channel.consume("dead", take));
  const { headers } = letter!.properties;
  assertEquals([headers!.price, headers!["x-death"]![0]!.reason], [price, "rejected"]);
  assertEquals(letter!.content, body);
  await connection.close();
});
