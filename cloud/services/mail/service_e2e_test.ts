// @ts-nocheck: tests need no type annotations
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertMatch, assertNotEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import nodemailer from "npm:nodemailer@6.10.1";
import { makeCertificates } from "../../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { findProgram } from "../../../_internal/testing/programs.ts";
import { sendMail } from "../../../servers/mail/_test_client.ts";
import { projectWith } from "../../compose/_test_project.ts";
import { Stack } from "../../stack/stack.ts";
import { startMail } from "../../testing/mod.ts";
import { mailService } from "./service.ts";

async function subjectsAt(inboxUrl, headers) {
  const { messages } = await (await fetch(`${inboxUrl}/api/v1/messages`, { headers })).json();
  return messages.map(({ Subject }) => Subject);
}

Deno.test("Nodemailer delivers with STARTTLS and a login", async () => {
  const { ca, cert, key } = await makeCertificates();
  using folder = temporaryFolder();
  Deno.writeTextFileSync(join(folder.path, "cert"), cert);
  Deno.writeTextFileSync(join(folder.path, "key"), key);
  await using mail = await startMail({
    users: { ada: "hush" },
    encryption: "required",
    certFile: join(folder.path, "cert"),
    keyFile: join(folder.path, "key"),
  });
  const send = (pass) =>
    nodemailer.createTransport({
      host: mail.hostname,
      port: mail.port,
      auth: { user: "ada", pass },
      tls: { ca, servername: "localhost" },
    }).sendMail({
      from: "Zoë <zoe@a.test>",
      to: "jürgen@b.test",
      subject: "Bitte bestätigen ✓ ".repeat(5).trim(),
      html: '<a href="https://a.test/confirm?token=1&amp;b=2">Confirm</a>',
      attachments: [{ filename: "Übersicht März.txt", content: ".\r\n€" }],
    });

  await assertRejects(() => send("wrong"), Error, "535");
  await send("hush");
  const { subject, links, attachments: [file] } = await mail.waitForMessage({
    to: "jürgen@b.test",
  });
  assertEquals(subject, "Bitte bestätigen ✓ ".repeat(5).trim());
  assertEquals(links, ["https://a.test/confirm?token=1&b=2"]);
  assertEquals([file.filename, new TextDecoder().decode(file.content)], [
    "Übersicht März.txt",
    ".\r\n€",
  ]);
});

Deno.test("a stack's mail is in its backup, and moves on from ports that are taken", async () => {
  using folder = temporaryFolder();
  const copy = join(folder.path, "copy");
  {
    const service = mailService({ port: 0 });
    await using stack = new Stack([service], { dataDir: join(folder.path, "data") });
    await stack.start();
    await sendMail(service.endpoints[0].url, "Subject: Kept\n");
    Deno.mkdirSync(join(copy, "mail"), { recursive: true });
    await service.backup(join(copy, "mail"));
  }

  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  Deno.writeTextFileSync(join(copy, "ports.json"), JSON.stringify({ mail: taken.addr.port }));
  const service = mailService({ inboxPort: 0 });
  await using stack = new Stack([service], { dataDir: copy, password: "hush", log() {} });
  await stack.start();
  await service.verify();

  const [smtp, inbox] = service.endpoints;
  assertNotEquals(new URL(smtp.url).port, String(taken.addr.port));
  assertEquals(await subjectsAt(inbox.url, { authorization: "Bearer hush" }), ["Kept"]);
  await assertRejects(() => sendMail(smtp.url, "Subject: Stranger\n"), Error, "530");
});

/** Each file sends one message, and must find only that one by the port that the job publishes. */
const PARALLEL_TEST = `
const { equal } = require("node:assert");
const { once } = require("node:events");
const { connect } = require("node:net");
require("node:test")("mail", async () => {
  const smtp = connect(process.env.SMTP_PORT, "127.0.0.1").resume();
  smtp.write("HELO me\\nMAIL FROM:<>\\nRCPT TO:<a@a.test>\\nDATA\\n\\n" + __filename + "\\n.\\nQUIT\\n");
  await once(smtp, "close");
  for (const url of [process.env.MAILPIT_URL, process.env.INBOX]) {
    const { items } = await (await fetch(url + "/api/v2/messages")).json();
    equal(items.map(({ Content }) => Content.Body).join(), __filename + "\\n");
  }
});`;

Deno.test("both ports of a parallel worker lead to its fork of a workflow's service", {
  ignore: !findProgram("node"),
}, async () => {
  await using project = projectWith({
    ".github/workflows/ci.yml": `jobs:
  test:
    services:
      mail: { image: mailhog/mailhog, ports: [1025, 8025] }
    env:
      INBOX: http://127.0.0.1:\${{ job.services.mail.ports['8025'] }}
    steps: [{ run: npm test }]`,
    "a.test.js": PARALLEL_TEST,
    "b.test.js": PARALLEL_TEST,
  });
  const words = "run --job test --parallel=2 --isolate file -- node --test --test-reporter=tap";
  assertMatch(await project.ok(words), /^# pass 2$/m);
});
