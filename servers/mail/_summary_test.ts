// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertObjectMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Database } from "../../kv/mod.ts";
import { PIECE_LENGTH } from "./_long_text.ts";
import { RICH_MESSAGE, sendMail, storeInFormat1 } from "./_test_client.ts";
import { MailServer } from "./mod.ts";

async function json(server, path) {
  return await (await fetch(server.inboxUrl + path)).json();
}

async function found(server, query) {
  return (await json(server, `/api/v1/search?query=${encodeURIComponent(query)}`)).messages_count;
}

async function kindsOfKeys(folder) {
  await using database = await Database.open(folder);
  return [...database.keys()].map((key) => Buffer.from(key).toString().split("/")[1]);
}

ifAllowed.test("a folder without summaries opens whole, and gets them from the first list", async () => {
  using folder = temporaryFolder();
  await storeInFormat1(folder.path, [RICH_MESSAGE, "Subject: Second\n\nplain  words"]);

  for (const _ of ["without summaries", "with them"]) {
    await using server = await MailServer.start({ port: 0, dataDir: folder.path });
    const [{ messages }, count] = await Promise.all([
      json(server, "/api/v1/messages"),
      found(server, '"plain words"'),
    ]);
    assertEquals([messages.length, count, await found(server, "ä.pdf has:inline")], [2, 1, 1]);
    assertObjectMatch(messages[0], { Subject: "Second", Snippet: "plain words", Attachments: 0 });
    assertObjectMatch(messages[1], { Subject: "Grüße", Snippet: "Please confirm", Attachments: 1 });
    assertEquals((await json(server, "/messages/1.json")).source, RICH_MESSAGE);
  }
  assertEquals(new Set(await kindsOfKeys(folder.path)).size, 4);
});

ifAllowed.test("a summary of revision 1 is made anew", async () => {
  using folder = temporaryFolder();
  const source = "Content-Type: multipart/mixed; boundary=m\n\n--m\n\none\n--m\n\ntwo\n--m--";
  await storeInFormat1(folder.path, [source]);
  {
    await using database = await Database.open(folder.path);
    const envelope = { from: "ada@a.test", to: ["bob@b.test"] };
    const record = { envelope, fields: [], snippet: "one", attachmentCount: 1, inlineCount: 0 };
    await database.put(Buffer.from("mail1/summary1/id1"), Buffer.from(JSON.stringify(record)));
    await database.put(Buffer.from("mail1/search1/id1"), Buffer.from("one"));
  }

  await using server = await MailServer.start({ port: 0, dataDir: folder.path });
  assertEquals(await found(server, "two -has:attachment"), 1);
});

ifAllowed.test("lists and searches do not read messages, and a summary goes with its message", async () => {
  using folder = temporaryFolder();
  const start = () => MailServer.start({ port: 0, dataDir: folder.path });
  const remove = async (key) => {
    await using database = await Database.open(folder.path);
    await database.delete(Buffer.from(key));
  };
  {
    await using server = await start();
    for (const name of ["first", "second"]) await sendMail(server.url, `Subject: ${name}\n\nbody`);
    await (await fetch(`${server.inboxUrl}/messages/2`, { method: "DELETE" })).text();
  }
  assertEquals(await kindsOfKeys(folder.path), ["entry", "message", "search1", "summary1"]);

  await remove("mail1/message/000000000000001");
  {
    await using server = await start();
    assertEquals(await found(server, "body subject:first"), 1);
    assertEquals((await json(server, "/api/v1/messages")).messages[0].Snippet, "body");
    assertEquals((await json(server, "/messages"))[0].subject, "first");
  }

  // This completes a deletion by a release that knows no summaries.
  await remove("mail1/entry/000000000000001");
  await (await start()).close();
  assertEquals(await kindsOfKeys(folder.path), []);
});

ifAllowed.test("a text is the same wherever its pieces end", async () => {
  await using server = await MailServer.start({ port: 0 });
  const tail = 'Ünï😀 "two"\nwords https://a.test/x <b>end</b>';

  for (let shift = 0; shift < 50; shift += 3) {
    const body = `${"x".repeat(PIECE_LENGTH - shift)} ${tail}`;
    await sendMail(server.url, `Subject: (${shift})\n\n${body}`);

    const [{ text, links }] = (await json(server, `/inbox/v1/messages?subject=(${shift})`)).slice(
      -1,
    );
    assert(text === `${body}\n`, `shift ${shift}`);
    assertEquals(links, ["https://a.test/x"]);
    assertEquals(
      await found(server, `subject:(${shift}) ünï😀 "words https"`),
      1,
      `shift ${shift}`,
    );
  }
  assertEquals((await json(server, "/api/v2/search?kind=containing&query=x%20ÜNÏ😀")).total, 17);
  assertEquals((await json(server, "/inbox/v1/messages?text=x%20Ünï")).length, 17);
});
