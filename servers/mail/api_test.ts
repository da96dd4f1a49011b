// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertObjectMatch, assertStringIncludes } from "@std/assert";
import { once } from "node:events";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { connectWebSocket } from "../../web/websocket/mod.ts";
import { RICH_MESSAGE, sendMail, SmtpClient } from "./_test_client.ts";
import { MailServer } from "./mod.ts";

const PLAIN_MESSAGE = "From: Ada L <ada@a.test>\nTo: bob+news@b.test\nSubject: Plain one\n" +
  "X-Tags: one, Two\n\nHello  there";

/** Starts a server with a plain message, and then a rich one. */
async function startFilled(options = {}) {
  const server = await MailServer.start({ port: 0, ...options });
  const plain = await sendMail(server.url, PLAIN_MESSAGE, ["bob+news@b.test", "hidden@c.test"]);
  const rich = await sendMail(server.url, RICH_MESSAGE, ["bob@b.test", "carl@b.test"]);

  const call = async (route, body) => {
    const [path, method = "GET"] = route.split(" ").reverse();
    const response = await fetch(server.inboxUrl + path, { method, body });
    return { status: response.status, headers: response.headers, text: await response.text() };
  };
  const text = async (route, body) => (await call(route, body)).text;
  const json = async (route) => JSON.parse(await text(route));
  return { server, plain, rich, call, text, json, [Symbol.asyncDispose]: () => server.close() };
}

ifAllowed.test("Mailpit's API lists, reads, marks and deletes", async () => {
  await using it = await startFilled();
  const { plain, rich, json, text } = it;

  const page = await json("/api/v1/messages?start=1&limit=1");
  assertObjectMatch(page, { total: 2, unread: 2, count: 1, tags: ["news", "one", "Two"] });
  assertObjectMatch(page.messages[0], {
    ID: plain,
    From: { Name: "Ada L", Address: "ada@a.test" },
    Cc: null,
    Bcc: [{ Name: "", Address: "hidden@c.test" }],
    Snippet: "Hello there",
  });

  assertObjectMatch(await json("/api/v1/message/latest"), {
    ID: rich,
    MessageID: "two@a.test",
    Subject: "Grüße",
    Date: "2025-07-01T10:00:00+02:00",
    Text: "Café (see https://a.test/plain).",
    Inline: [{ PartID: "1.2.2", FileName: "logo", ContentID: "logo", Size: 3 }],
    Attachments: [{ PartID: "2", FileName: "ä.pdf", ContentType: "application/pdf" }],
  });
  assertEquals(await text(`/api/v1/message/${rich}/part/2`), "PDF");
  assertEquals((await json(`/api/v1/message/${rich}/headers`))["Message-Id"], ["<two@a.test>"]);
  assertMatch(await text(`/api/v1/message/${plain}/raw`), /^Bcc: hidden@c.test\r\n[^]*there\r\n$/);
  assertStringIncludes(await text("/view/latest.html"), `/api/v1/message/${rich}/part/1.2.2`);
  assertEquals(await text("/view/latest.txt?query=subject:plain"), "Hello  there\r\n");

  assertEquals((await json("/api/v1/info")).Unread, 1);
  await text("PUT /api/v1/messages", '{"read":true}');
  await text("PUT /api/v1/tags", JSON.stringify({ IDs: [plain], Tags: ["new"] }));
  assertObjectMatch(await json("/api/v1/info"), { Unread: 0, Tags: { new: 1 } });

  for (const body of ["{", '{"IDs":"a"}']) {
    assertEquals((await it.call("DELETE /api/v1/messages", body)).status, 400);
  }
  await text("DELETE /api/v1/messages", JSON.stringify({ ids: [rich] }));
  assertEquals((await it.call(`/api/v1/message/${rich}`)).status, 404);
  await text("DELETE /api/v1/search?query=to:nobody");
  assertEquals(it.server.stats().messages, 1);
  assertEquals([await text("DELETE /api/v1/messages"), it.server.stats().messages], ["ok", 0]);
});

ifAllowed.test("Mailpit's search has its prefixes, phrases and negations", async () => {
  await using it = await startFilled();
  const { plain, rich } = it;
  const cases = {
    "to:BOB": [rich, plain],
    'to:"Bob" -subject:plain': [rich],
    'subject:"plain one"': [plain],
    '"to:bob@b.test"': [rich],
    "there hello": [plain],
    "to:hidden": [],
    "addressed:hidden bcc:hidden": [plain],
    "from:zoë has:attachment has:inline ä.pdf message-id:two": [rich],
    "tag:two is:tagged !is:read": [plain],
    "tag:tw": [],
    "after:2020/01/01 larger:500": [rich],
    "before:2020-01-01": [],
  };

  for (const [query, expected] of Object.entries(cases)) {
    const { messages } = await it.json(`/api/v1/search?query=${encodeURIComponent(query)}`);
    assertEquals(messages.map(({ ID }) => ID), expected, query);
  }
  for (const query of ["", "after:soon", "larger:much"]) {
    assertEquals((await it.call(`DELETE /api/v1/search?query=${query}`)).status, 400, query);
  }
});

ifAllowed.test("Mailpit's WebSocket announces a new message", async () => {
  await using server = await MailServer.start({ port: 0 });
  await using socket = await connectWebSocket(`ws${server.inboxUrl.slice(4)}/api/events`);
  await socket.ping();
  const id = await sendMail(server.url, PLAIN_MESSAGE);
  assertObjectMatch(JSON.parse(await socket.receive()), { Type: "new", Data: { ID: id } });
});

ifAllowed.test("MailHog's API gives messages as they were sent", async () => {
  await using it = await startFilled({ api: "mailhog" });
  const { plain, rich, json } = it;

  const { total, items: [newest, oldest] } = await json("/api/v2/messages");
  assertEquals([total, newest.ID, newest.MIME.Parts[1].Body], [2, rich, "PDF"]);
  assertEquals(newest.Content.Headers.Subject, ["=?utf-8?b?R3LDvMOfZQ==?="]);
  assertObjectMatch(oldest, {
    From: { Relays: null, Mailbox: "ada", Domain: "a.test", Params: "" },
    Content: { Headers: { "Return-Path": ["<ada@a.test>"] }, Body: "Hello  there" },
    MIME: null,
    Raw: { To: ["bob+news@b.test", "hidden@c.test"], Helo: "client.test" },
  });
  assertEquals(await json("/api/v1/messages"), [newest, oldest]);
  assertEquals(await json(`/api/v1/messages/${plain}`), oldest);

  for (const search of ["to&query=HIDDEN", "from&query=Ada%20L", "containing&query=there"]) {
    assertEquals((await json(`/api/v2/search?kind=${search}`)).items, [oldest]);
  }
  assertEquals((await it.call("/api/v2/search?kind=subject&query=a")).status, 400);
  await it.call(`DELETE /api/v1/messages/${plain}`);
  assertEquals((await json("/api/v2/messages")).items, [newest]);
});

ifAllowed.test("MailDev's API has the forms of versions 2 and 3", async () => {
  await using it = await startFilled();
  const { plain, rich, json } = it;

  assertObjectMatch((await json("/email"))[0], {
    id: plain,
    text: "Hello  there\n",
    from: [{ address: "ada@a.test", name: "Ada L" }],
    calculatedBcc: [{ address: "hidden@c.test", name: "" }],
    attachments: null,
    read: false,
  });
  const [email, ...others] = await json("/api/email?to.address=carl@b.test");
  assertEquals([email.id, email.time, others], [rich, "2025-07-01T08:00:00.000Z", []]);
  assertStringIncludes(email.html, 'src="data:image/png;base64,UE5H"');
  const { generatedFileName } = email.attachments[1];
  assertEquals(await it.text(`/email/${rich}/attachment/${generatedFileName}`), "PDF");

  assertEquals(await json("/email/unknown"), { error: "Email was not found" });
  assertEquals([(await json(`/email/${rich}`)).read, await json("PATCH /email/read-all")], [
    true,
    1,
  ]);
  assertEquals([await json("DELETE /email/all"), await json("/api/email")], [true, []]);
});

ifAllowed.test("MailCatcher's API numbers messages, from 1 again once all are gone", async () => {
  await using it = await startFilled();
  const { json, text } = it;

  assertObjectMatch((await json("/messages"))[0], {
    id: 1,
    sender: "<ada@a.test>",
    recipients: ["<bob+news@b.test>", "<hidden@c.test>"],
  });
  assertEquals((await json("/messages/2.json")).formats, ["source", "html", "plain"]);
  assertEquals(await text("/messages/2/parts/logo"), "PNG");
  assertEquals((await it.call("/messages/1.html")).status, 404);

  assertEquals((await it.call("DELETE /messages")).status, 204);
  await sendMail(it.server.url, "\nagain");
  assertEquals(await text("/messages/1.plain"), "again\n");
});

ifAllowed.test("in MailHog's place, emptying the inbox has no response body", async () => {
  await using it = await startFilled({ api: "mailhog" });
  assertObjectMatch(await it.call("DELETE /api/v1/messages"), { status: 200, text: "" });
  assertEquals(await it.json("/api/v1/messages"), []);
});

ifAllowed.test("Mailpit's send keeps to the logins and the limits", async () => {
  const body = (length) =>
    JSON.stringify({ From: { Email: "a@a.test" }, Bcc: ["b@b.test"], Text: "x".repeat(length) });
  await using it = await startFilled({ limits: { maxMessageBytes: 2_000_000 } });
  assertEquals((await it.call("POST /api/v1/send", body(1_500_000))).status, 200);
  assertMatch(await it.text("POST /api/v1/send", body(2_000_000)), /larger than maxMessageBytes/);
  assertObjectMatch(it.server.stats(), { messages: 3, accepted: 3, refused: 1 });

  await using closed = await startFilled({ inboxUsers: { ada: "secret" } });
  assertEquals((await closed.call("POST /api/v1/send", body(1))).status, 401);
});

ifAllowed.test("Inbucket's API gives each recipient a mailbox", async () => {
  await using it = await startFilled({ api: "inbucket" });
  const { json, text, call } = it;
  const subjectsOf = async (name) =>
    (await json(`/api/v1/mailbox/${name}`)).map(({ subject }) => subject);
  assertEquals(await subjectsOf("Bob@b.test"), ["Plain one", "Grüße"]);
  assertEquals(await subjectsOf("nobody"), []);

  const { id, from, body, attachments: [file, other] } = await json("/api/v1/mailbox/bob/latest");
  assertEquals([from, body.text], ["Zoë <zoe@a.test>", "Café (see https://a.test/plain)."]);
  assertEquals([await text(new URL(file["download-link"]).pathname), other], ["PDF", undefined]);
  assertStringIncludes(await text(`/api/v1/mailbox/bob/${id}/source`), "Caf=E9");
  await call(`PATCH /api/v1/mailbox/bob/${id}`, '{"seen":true}');
  assertEquals((await json("/api/v1/mailbox/bob")).map(({ seen }) => seen), [false, true]);

  assertEquals((await call(`DELETE /api/v1/mailbox/carl/${id}`)).status, 404);
  assertEquals(await json(`DELETE /api/v1/mailbox/bob/${id}`), "OK");
  assertEquals(await json("DELETE /api/v1/mailbox/hidden"), "OK");
  assertEquals(await Promise.all(["bob", "carl", "hidden"].map(subjectsOf)), [["Plain one"], [
    "Grüße",
  ], []]);
  assertMatch(await text("/api/v2/monitor/messages"), /monitor\/messages is not supported/);
});

ifAllowed.test("smtp4dev's API lists, reads, marks and deletes", async () => {
  await using it = await startFilled({ api: "smtp4dev" });
  const { json, text, call } = it;
  const page = await json("/api/Messages?page=2&pageSize=1");
  assertObjectMatch(page, { rowCount: 2, pageCount: 2, results: [{ subject: "Plain one" }] });
  assertEquals((await call(`/api/messages/${page.results[0].id}/html`)).status, 404);

  const { rowCount, results: [{ id }] } = await json("/api/messages?searchTerms=CARL");
  assertMatch(id, /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/);
  const { parts: [{ attachments: [file] }] } = await json(`/api/messages/${id}`);
  assertEquals([rowCount, file.fileName, await text(`/${file.url}`)], [1, "ä.pdf", "PDF"]);
  assertObjectMatch(await json(`/api/messages/${id}`), {
    parts: [{ messageId: id, isAttachment: false }],
  });
  assertEquals(await text(`/api/messages/${id}/plaintext`), "Café (see https://a.test/plain).");
  await call(`POST /api/messages/${id}/markRead`);
  assertEquals((await json("/api/messages")).results.map(({ isUnread }) => isUnread), [
    false,
    true,
  ]);

  for (
    const route of ["/api/sessions", "/api/messages/new", "DELETE /api/messages/*?mailboxName=a"]
  ) {
    assertEquals((await call(route)).status, 501, route);
  }
  await call(`DELETE /api/messages/${id}`);
  assertEquals(it.server.stats().messages, 1);
  await call("DELETE /api/messages/*");
  assertObjectMatch(await json("/api/messages"), { rowCount: 0, pageCount: 0 });
});

ifAllowed.test("no API sends mail on, or lets a message run in its origin", async () => {
  await using it = await startFilled();
  const { rich } = it;

  const sending = [`/api/v1/message/${rich}/release`, `/api/v1/messages/${rich}/release`];
  for (const path of [...sending, `/email/${rich}/relay`, `/api/email/${rich}/relay/a@a.test`]) {
    const { status, text } = await it.call(`POST ${path}`, "{}");
    assertEquals(status, 501);
    assertStringIncludes(text, `${path} is not supported: this server never sends mail on`);
  }

  const showing = ["/view/latest.html", `/email/${rich}/html`, "/messages/2.html"];
  for (const path of [...showing, "/api/v1/message/latest/part/2"]) {
    const policy = (await it.call(path)).headers.get("content-security-policy");
    assertMatch(policy, /^sandbox allow-popups allow-popups-to-escape-sandbox; default-src 'none'/);
  }
});

ifAllowed.test("`inboxUsers` guards every route but the health checks", async () => {
  await using it = await startFilled({ inboxUsers: { ada: "hush" } });
  for (
    const path of ["/api/v1/messages", "/email", "/messages", "/inbox/v1/messages", "/api/events"]
  ) {
    assertEquals((await it.call(path)).status, 401, path);
  }
  assertEquals(await it.json("/readyz"), true);

  for (const [login, status] of [["ada:hush", 200], ["bob:hush", 401]]) {
    const headers = { authorization: `Basic ${btoa(login)}` };
    const response = await fetch(`${it.server.inboxUrl}/email`, { headers });
    await response.text();
    assertEquals(response.status, status);
  }
});

ifAllowed.test("a page of another site neither reads nor deletes mail", async () => {
  await using it = await startFilled();
  const cases = [["127.0.0.1", "Origin: http://page.example\r\n", 403], ["page.example", "", 421]];

  for (const [host, field, status] of cases) {
    await using client = await SmtpClient.dial(it.server.inboxUrl);
    client.socket.write(`DELETE /messages HTTP/1.1\r\nHost: ${host}\r\n${field}\r\n`);
    const [head] = await once(client.socket, "data");
    assertStringIncludes(`${head}`, `HTTP/1.1 ${status} `);
  }
  assertEquals(it.server.stats().messages, 2);
});
