/** Very large messages on a small heap, through all APIs and the inbox page. */
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { onSmallHeap } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { SmtpClient, storeInFormat1 } from "../../../servers/mail/_test_client.ts";
import { listenForMail } from "../../../servers/mail/internal.ts";
import { inboxSite } from "./_inbox_site.ts";

const LINE = "a few € short words of a long text \r\n";
const LAST_WORD = "needle";

/** The routes that show the first stored message, and those that list or search all. */
const PATHS = [
  "/api/v1/messages",
  "/api/v1/message/id1",
  "/view/id1.txt",
  "/api/v2/messages",
  `/api/v2/search?kind=containing&query=${LAST_WORD}`,
  "/api/v1/messages/id1",
  "/email?to.address=nobody",
  "/api/email",
  "/email/id1/html",
  "/messages",
  "/messages/1.json",
  `/inbox/v1/messages?text=${LAST_WORD}`,
  `/?q=${LAST_WORD}&view=Text`,
  "/frame/id1",
];

function repeated(line: string, sizeBytes: number): Buffer {
  const lines = Buffer.alloc(sizeBytes - sizeBytes % Buffer.byteLength(line), line);
  return Buffer.concat([lines, Buffer.from(`${LAST_WORD}\r\n`)]);
}

function messageOf(kind: string, sizeBytes: number): Buffer {
  const withHeader = (field: string, body: Buffer) =>
    Buffer.concat([Buffer.from(`${field}\r\n\r\n`), body]);
  if (kind === "text") return withHeader("Subject: Text", repeated(LINE, sizeBytes));
  if (kind === "HTML") {
    return withHeader("Content-Type: text/html", repeated(`<p>${LINE}</p>`, sizeBytes));
  }

  const text = repeated(LINE, Math.floor(sizeBytes * 0.7));
  const lines = Buffer.alloc(sizeBytes);
  let length = 0;
  for (let at = 0; at < text.length; at += 57) {
    length += lines.write(`${text.toString("base64", at, at + 57)}\r\n`, length);
  }
  return withHeader("Content-Transfer-Encoding: base64", lines.subarray(0, length));
}

function listenOn(dataDir: string): ReturnType<typeof listenForMail> {
  return listenForMail({ port: 0, dataDir }, (inbox) => inboxSite(inbox.store));
}

async function send(url: string, source: Uint8Array): Promise<void> {
  await using client = await SmtpClient.connect(url);
  for (const line of ["MAIL FROM:<>", "RCPT TO:<bob@b.test>", "DATA"]) await client.expect(line);
  client.socket.write(source);
  await client.expect(".");
}

async function readEverywhere(source: Uint8Array): Promise<void> {
  using folder = temporaryFolder();
  await storeInFormat1(folder.path, [source]);
  const { lifetime, port } = await listenOn(folder.path);

  try {
    await send(`smtp://127.0.0.1:${port}`, source);
    const get = (path: string) => fetch(new URL(path, lifetime.http.url));
    for (const path of PATHS) {
      const response = await get(path);
      assertEquals(response.status, 200, path);
      await response.body!.pipeTo(new WritableStream());
    }

    const { messages } = await (await get(`/api/v1/search?query=${LAST_WORD}`)).json();
    assertEquals(messages.length, 2);
    for (const { Snippet } of messages) assert(Snippet.startsWith("a few € short"), Snippet);
  } finally {
    await lifetime.close();
  }
}

const CASES = IS_SOAK
  ? ["text", "HTML", "base64"].map((kind) => ({ kind, sizeMb: 50, heapMib: 128 }))
  : [{ kind: "text", sizeMb: 4, heapMib: 112 }];

for (const { kind, sizeMb, heapMib } of CASES) {
  const name =
    `${sizeMb} MB of ${kind}, stored or new, are served with a heap of ${heapMib} MiB (Deno)`;
  ifAllowed.test(
    name,
    () => onSmallHeap(name, heapMib, () => readEverywhere(messageOf(kind, sizeMb * 1e6))),
  );
}

ifAllowed.test("the inbox disarms an element that lies across two pieces of a long message", async () => {
  using folder = temporaryFolder();
  const sources = [1, 3, 6].map((inFirstPiece) =>
    `Content-Type: text/html\n\n${"x".repeat(2 ** 16 - inFirstPiece)}<iframe src=a>`
  );
  await storeInFormat1(folder.path, sources);
  const { lifetime } = await listenOn(folder.path);

  try {
    for (const id of ["id1", "id2", "id3"]) {
      const html = await (await fetch(new URL(`/frame/${id}`, lifetime.http.url))).text();
      assertEquals(html.slice(-17), "x<x-iframe src=a>");
    }
  } finally {
    await lifetime.close();
  }
});
