import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { testBroker } from "../kafka/_test_broker.ts";
import { KafkaClient } from "./mod.ts";

ifAllowed.test("a percent sign in a URL's password stands for itself, unless it escapes UTF-8", async () => {
  for (const password of ["100%", "é%e9"]) {
    await using broker = testBroker();
    const port = await broker.listen({ passwordOf: () => password });
    const url = `kafka://ada:${password}@127.0.0.1:${port}`;
    await using client = await KafkaClient.connect(url, { timeoutMs: 120_000 });
    assertEquals(await client.topics(), []);
  }
});
