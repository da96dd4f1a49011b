import { assertEquals, assertStringIncludes } from "@std/assert";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { AmqpClient } from "../../../servers/broker/_test_internal.ts";
import { KafkaClient } from "../../../servers/broker/client/mod.ts";
import { brokerService } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { CUT_OFF, LOW_CONTRAST } from "../../console/_test_pages.ts";
import { webConsole } from "../console/service.ts";

const executable = findChromium();
const MARKUP = "<b id=markup>order 7</b>";

ifAllowed.test("the broker's page leaves out the product that it does not stand in for", async () => {
  const cases = [
    [{ version: 4 }, ["Exchanges", "Live", "Queues"]],
    [{ kafkaVersion: 4 }, ["Live", "Topics"]],
    [{ version: 4, topics: { orders: 1 } }, ["Exchanges", "Live", "Queues", "Topics"]],
  ] as const;
  for (const [settings, titles] of cases) {
    using folder = temporaryFolder();
    const services = [brokerService({ port: 0, ...settings }), webConsole({ port: 0 })];
    await using stack = new Stack(services, { dataDir: folder.path });
    await stack.start();

    const html = await (await fetch(`${services[1]!.endpoints[0]!.url}broker`)).text();
    assertEquals(html.match(/(?<=>)(?:Exchanges|Live|Queues|Topics)(?=<)/g), [...titles]);
  }
});

ifAllowed.test(
  "the broker's page follows a topic, shows lag, and sends dead letters again (needs Chromium)",
  { ignore: executable === undefined },
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const services = [brokerService({ port: 0 }), webConsole({ port: 0 })];
    await cleanup.use(new Stack(services, { dataDir: cleanup.use(temporaryFolder()).path }))
      .start();
    const [amqpUrl, kafkaUrl] = services[0]!.endpoints.map(({ url }) => url);
    const amqp = cleanup.use(await AmqpClient.connect(amqpUrl!));
    const kafka = cleanup.use(await KafkaClient.connect(kafkaUrl!));
    const dead = { "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "mail.dead" };
    await amqp.call(1, "queue.declare", { queue: "mail.dead" });
    await amqp.call(1, "queue.declare", { queue: "mail", arguments: dead });
    amqp.publish(1, { routingKey: "mail" }, new TextEncoder().encode('{"to":"ada"}'), {
      messageId: MARKUP,
      contentType: "application/json",
    });
    await amqp.call(1, "basic.get", { queue: "mail" });
    amqp.send(1, "basic.reject", { deliveryTag: 1 });
    await kafka.createTopic("orders");
    await kafka.commit("billing", [{ topic: "orders", partition: 0, offset: 0 }]);

    const browser = cleanup.use(await Chromium.launch(executable!));
    const page = await browser.open(
      `${services[1]!.endpoints[0]!.url}broker?topic=orders`,
      1440,
      900,
    );
    const textOf = (selector: string) => `document.querySelector("${selector}")?.textContent`;
    await page.waitForValue(textOf("#messages .empty"), "It has no records.");
    await kafka.producer().send("orders", { key: "eu", value: MARKUP });
    await page.waitForValue(textOf("#messages .body"), MARKUP);
    await page.waitForValue(textOf("#groups tbody td:last-child"), "1");
    await page.waitForValue(textOf("#dead tbody .text"), "rejected");
    await page.navigate(await page.evaluate(`document.querySelector("#dead a").href`));
    assertStringIncludes(
      await page.evaluate(textOf(".message .facts")),
      `contentTypeapplication/jsonmessageId${MARKUP}`,
    );
    const [death] = JSON.parse(await page.evaluate(textOf(".headers")))["x-death"];
    assertEquals([death.count, death.queue, death["routing-keys"]], [1, "mail", ["mail"]]);
    for (const width of [1440, 390]) {
      await page.resize(width, 900);
      assertEquals([await page.evaluate(CUT_OFF), await page.evaluate(LOW_CONTRAST)], [[], []]);
      await page.setDark(true);
    }
    await page.evaluate(`document.querySelector("#dead button").click()`);
    await page.waitForValue(textOf(".notice"), "Sent 1 dead letter again.");
    assertEquals((await amqp.call(1, "basic.get", { queue: "mail" })).name, "basic.get-ok");

    const base = `${services[1]!.endpoints[0]!.url}broker`;
    const shows = (selector: string, text: RegExp) =>
      page.waitFor(`${text}.test(${textOf(selector)})`);
    const submit = (action: string, fields = {}) =>
      page.evaluate(`{
        const button = document.querySelector("[value=${action}]");
        for (const [name, text] of Object.entries(${
        JSON.stringify(fields)
      })) button.form.elements[name].value = text;
        window.confirm = () => true;
        button.click();
      }`);
    await page.navigate(`${base}?view=publish`);
    await submit("publish", { to: "topic orders", headers: '{"a":"b"}', body: "two" });
    await shows(".notice", /Sent to the topic orders/);
    await submit("publish", { to: "queue mail", headers: '{"lang":"de"}', body: '{"n":1}' });
    await shows(".notice", /Sent to 1 queue/);
    await page.navigate(`${base}?queue=mail`);
    await shows(".message", /routingKeymail[^]*n: 1[^]*"lang": "de"/);
    await submit("purge");
    await shows(".notice", /Purged 1 from mail/);
    await page.navigate(`${base}?topic=orders`);
    await shows(".message", /offset1[^]*two[^]*"a": "b"/);
    await submit("delete");
    await shows("#topics", /No topics/);
    await page.navigate(`${base}?view=exchanges`);
    await shows("#Bindings", /mail\.dead/);
    await page.navigate(`${base}?view=connections`);
    await shows("#Connections", /guest/);
    await page.navigate(`${base}?view=live`);
    await page.waitFor("traffic.dataset.isWatching");
    await amqp.call(1, "basic.get", { queue: "missing" }).catch(() => {});
    await kafka.createTopic("more");
    await shows("#traffic tbody", /CreateTopics more.*basic\.get queue='missing'no queue/);
  },
);
