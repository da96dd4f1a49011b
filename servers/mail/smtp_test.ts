import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { Database } from "../../kv/mod.ts";
import { sendMail, SmtpClient } from "./_test_client.ts";
import { MailServer } from "./mod.ts";

/** Says each line, and compares the code of its reply. */
async function assertDialogue(client: SmtpClient, steps: [string, number][]): Promise<void> {
  for (const [line, code] of steps) {
    assertEquals([line, parseInt(await client.say(line))], [line, code]);
  }
}

async function sourcesOf({ inboxUrl }: MailServer): Promise<string[]> {
  const list: { id: number }[] = await (await fetch(`${inboxUrl}/messages`)).json();
  return await Promise.all(
    list.map(async ({ id }) => await (await fetch(`${inboxUrl}/messages/${id}.source`)).text()),
  );
}

const plain = (user: string, password: string) => `AUTH PLAIN ${btoa(`\0${user}\0${password}`)}`;

ifAllowed.test("SMTP insists on the order and the form of commands", async () => {
  await using server = await MailServer.start({
    port: 0,
    api: "mailhog",
    limits: { maxRecipients: 2 },
  });
  await using client = await SmtpClient.dial(server.url);
  assertMatch(await client.read(), /^220 /);

  await assertDialogue(client, [
    ["MAIL FROM:<a@a.test>", 503],
    ["helo me", 250],
    ["RCPT TO:<b@b.test>", 503],
    ["MAIL TO:<a@a.test>", 501],
    ["MAIL FROM:<> BODY=8BITMIME SMTPUTF8", 250],
    ["MAIL FROM:<a@a.test>", 503],
    ["DATA", 503],
    ["RCPT TO:<>", 501],
    ["RCPT TO:<no address>", 501],
    ['RCPT TO:<"b c"@b.test>', 250],
    ["rcpt to: <用户@例子.test>", 250],
    ["RCPT TO:<d@b.test>", 452],
    ["STARTTLS", 502],
    ["RSET", 250],
    ["DATA", 503],
    ["VRFY a", 252],
    ["TURN", 500],
    ["QUIT", 221],
  ]);
  assertEquals([await client.read(), server.stats().messages], ["closed", 0]);
});

ifAllowed.test("SMTP keeps a message's bytes, wherever its packets end", async () => {
  await using server = await MailServer.start({ port: 0 });
  await using client = await SmtpClient.connect(server.url);
  const data = "..a\r\n\r\n..\r\né\n.\nb\r.\r\n.\r\n";

  for (let cut = 0; cut < data.length; cut++) {
    client.socket.write(
      `MAIL FROM:<a@a.test>\r\nRCPT TO:<b@b.test>\r\nDATA\r\n${data.slice(0, cut)}`,
    );
    for (const code of [250, 250, 354]) assertEquals(parseInt(await client.read()), code);
    client.socket.write(data.slice(cut));
    assertMatch(await client.read(), /^250 .*queued as \w+$/);
  }
  assertEquals(await sourcesOf(server), Array(data.length).fill(".a\r\n\r\n.\r\né\n\nb\r.\r\n"));
});

ifAllowed.test("SMTP takes a whole session with bare line feeds, and drops an unfinished message", async () => {
  await using server = await MailServer.start({ port: 0 });
  await using client = await SmtpClient.dial(server.url);
  const start = "MAIL FROM:<a@a.test>\nRCPT TO:<b@b.test>\nDATA\n";

  client.socket.end(`HELO me\n${start}whole\n.\n${start}half\n`);
  while (await client.read() !== "closed");
  assertEquals(await sourcesOf(server), ["whole\n"]);
});

ifAllowed.test("SMTP refuses what is beyond its limits, and goes on", async () => {
  const limits = { maxMessageBytes: 100, maxPendingBytes: 50, maxConnections: 1 };
  await using server = await MailServer.start({ port: 0, limits });
  await using client = await SmtpClient.connect(server.url);
  assertStringIncludes(await client.say("EHLO me"), "SIZE 100\r\n");

  await assertDialogue(client, [["MAIL FROM:<a@a.test> SIZE=101", 552]]);
  await assertRejects(() => client.send("x".repeat(99)), Error, "552 5.3.4");
  await assertRejects(() => client.send("x".repeat(98)), Error, "452 4.3.1");
  await client.send("x".repeat(48));
  assertEquals([server.stats().accepted, server.stats().refused], [1, 3]);

  await using second = await SmtpClient.dial(server.url);
  assertMatch(await second.read(), /^421 /);
  client.socket.write("x".repeat(12_288));
  assertMatch(await client.read(), /^500 .* too long/);
});

ifAllowed.test("AUTH takes any login by default, and only the users' if there are some", async () => {
  await using open = await MailServer.start({ port: 0 });
  await using anybody = await SmtpClient.connect(open.url);
  await assertDialogue(anybody, [[plain("x", "y"), 235], [plain("x", "y"), 503]]);

  await using server = await MailServer.start({ port: 0, users: { ada: "hush" } });
  await using client = await SmtpClient.connect(server.url);
  await assertDialogue(client, [
    ["MAIL FROM:<a@a.test>", 530],
    [plain("ada", "wrong"), 535],
    [plain("constructor", "hush"), 535],
    ["AUTH CRAM-MD5", 504],
    ["AUTH PLAIN !", 501],
    ["AUTH PLAIN", 334],
    ["*", 501],
    ["AUTH LOGIN", 334],
    [btoa("ada"), 334],
    [btoa("hush"), 235],
    ["MAIL FROM:<a@a.test>", 250],
  ]);

  await using without = await MailServer.start({ port: 0, hiddenExtensions: ["AUTH"] });
  await using refused = await SmtpClient.connect(without.url);
  assertEquals((await refused.say("EHLO me")).includes("AUTH"), false);
  await assertDialogue(refused, [[plain("x", "y"), 502]]);
});

ifAllowed.test("STARTTLS can be required, and forgets all that came before it", async () => {
  const { ca, cert, key } = await makeCertificates();
  await using server = await MailServer.start({
    port: 0,
    tls: { cert, key },
    encryption: "required",
  });
  await using client = await SmtpClient.connect(server.url);
  await assertDialogue(client, [["MAIL FROM:<a@a.test>", 530], [plain("x", "y"), 530]]);

  assertMatch(await client.say("STARTTLS\r\nEHLO early"), /^220 /);
  await client.secure(ca);
  await assertDialogue(client, [["MAIL FROM:<a@a.test>", 503], ["EHLO me", 250], [
    "STARTTLS",
    503,
  ]]);
  await client.send("x".repeat(100_000));
  assertEquals(server.stats().storedBytes, 100_002);
});

ifAllowed.test("implicit TLS works with a certificate that the server makes", async () => {
  await using server = await MailServer.start({ port: 0, encryption: "implicit" });
  await using client = await SmtpClient.dial(server.url);
  await client.secure();
  assertMatch(`${server.url} ${await client.read()}`, /^smtps:\S+ 220 /);
});

ifAllowed.test("the oldest messages go when there are too many, too large or too old ones", async () => {
  const clock = new ManualClock();
  const limits = { maxMessages: 2, maxStoredBytes: 20, maxAgeMs: 90_000 };
  await using server = await MailServer.start({ port: 0, limits, clock });

  for (const text of ["a", "b", "c"]) await sendMail(server.url, text);
  assertEquals(await sourcesOf(server), ["b\r\n", "c\r\n"]);
  await sendMail(server.url, "d".repeat(16));
  assertEquals(server.stats().messages, 1);

  await clock.advance(120_000);
  await until("the expiry", () => server.stats().messages === 0);
});

ifAllowed.test("a folder with other data, or with a later format, is refused and left alone", async () => {
  for (const name of ["a", "mail2/entry/1"]) {
    using folder = temporaryFolder();
    const key = new TextEncoder().encode(name);
    {
      await using database = await Database.open(folder.path);
      await database.put(key, key);
    }

    const start = () => MailServer.start({ port: 0, dataDir: folder.path });
    await assertRejects(start, Error, "another kind of data");
    await using database = await Database.open(folder.path);
    assertEquals(await database.has(key), true);
  }
});

ifAllowed.test("in MailCatcher's place, SMTP offers AUTH only if it needs a login", async () => {
  for (const options of [{}, { users: { ada: "secret" } }]) {
    await using server = await MailServer.start({ port: 0, api: "mailcatcher", ...options });
    await using client = await SmtpClient.connect(server.url);
    assertEquals((await client.say("EHLO me")).includes("AUTH"), "users" in options);
    await assertDialogue(client, [[plain("ada", "secret"), 235]]);
  }
});

ifAllowed.test("MailCatcher's plain text keeps the CRLF of SMTP only if it is not ASCII", async () => {
  await using server = await MailServer.start({ port: 0, api: "mailcatcher" });
  const header = "Content-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding:";
  await sendMail(server.url, `${header} 7bit\n\none\ntwo`);
  await sendMail(server.url, `${header} quoted-printable\n\ncaf=C3=A9`);

  const read = async (id: number) =>
    await (await fetch(`${server.inboxUrl}/messages/${id}.plain`)).text();
  assertEquals([await read(1), await read(2)], ["one\ntwo\n", "café\r\n"]);
});
