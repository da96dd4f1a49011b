// Slow: its tests start threads.
import { assert, assertEquals, assertNotEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { RICH_MESSAGE, sendMail } from "../../../servers/mail/_test_client.ts";
import { startMail, TestServiceError } from "../../testing/mod.ts";

ifAllowed.test("`waitForMessage()` returns each matching message once, with its text and links", async () => {
  await using mail = await startMail({ inboxUsers: { ada: "p@ss" } });
  const waiting = mail.waitForMessage({ to: "BOB@b.test", subject: "Grü", timeoutMs: 60_000 });
  await sendMail(mail.url, "Subject: Other\n\n", ["carl@b.test"]);
  await sendMail(mail.url, RICH_MESSAGE);

  const { from, text, links, attachments } = await waiting;
  assertEquals([from?.name, text], ["Zoë", "Café (see https://a.test/plain)."]);
  assertEquals(links, ["https://a.test/?a=1&b=2", "https://a.test/plain"]);
  assertEquals(attachments[1]!.content, new TextEncoder().encode("PDF"));

  await assertRejects(
    () => mail.waitForMessage({ to: "bob@b.test", timeoutMs: 0 }),
    TestServiceError,
    'The latest are "Other" to carl@b.test; "Grüße" to bob@b.test (read).',
  );
  await assertRejects(() => mail.waitForMessage({ to: undefined as never }), TypeError, '"to"');
  assertEquals((await mail.messages({ from: "zoe@a.test" })).length, 1);
});

ifAllowed.test("a mail catcher forks, resets, follows its clock and refuses writes", async () => {
  await using mail = await startMail({ prepare: (url) => sendMail(url, "Subject: First\n") });
  const fork = await mail.fork();
  const subjects = async () => (await fork.messages()).map(({ subject }) => subject);
  assertNotEquals(fork.inboxUrl, mail.inboxUrl);

  await fork.advanceTime(86_400_000);
  await sendMail(fork.url, "Subject: Second\n");
  const [first, second] = await fork.messages();
  assert(second!.receivedMs - first!.receivedMs >= 86_400_000);
  assertEquals([await subjects(), (await mail.messages()).length], [["First", "Second"], 1]);

  await fork.refuseWrites();
  await assertRejects(() => sendMail(fork.url, "Third"), Error, "452 4.3.1");
  await fork.reset();
  await fork.restart();
  await sendMail(fork.url, "Subject: Fourth\n");
  assertEquals(await subjects(), ["First", "Fourth"]);

  await mail.stop();
  await assertRejects(() => fork.messages(), TestServiceError, "has been stopped");
});
