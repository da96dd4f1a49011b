/**
 * The same seeded requests to the same handlers under `serve()` and `Deno.serve()`: every difference is
 * a fault, or stands in `KNOWN_FIELDS` with its reason. Some hundred requests by default, 10,000 with
 * `GROUNDWORK_SOAK=1`.
 */
import { assertEquals, assertGreater } from "@std/assert";
import { delay } from "@std/async";
import { Buffer } from "node:buffer";
import { join } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { serve } from "./http1.ts";
import { FIELDS, makeHandler, PATHS, QUERIES } from "../testdata/handlers.ts";

const REQUESTS = 400;

/** What a response is, whoever framed it. */
interface Answer {
  status: number;
  fields: string[];
  body: string;
}

/**
 * Differences that are meant.
 * - `connection`, `keep-alive`, `transfer-encoding`, `content-length`: how a message is framed is each
 *   server's own choice; the body that arrives is compared. `date` and `vary` for a compression that
 *   `Deno.serve` does by itself are the platform's.
 */
const KNOWN_FIELDS = new Set([
  "connection",
  "keep-alive",
  "transfer-encoding",
  "content-length",
  "date",
  "vary",
]);

function normalize(answer: Answer): Answer {
  const fields = answer.fields.filter((field) => !KNOWN_FIELDS.has(field.split(":")[0]!)).sort();
  return { ...answer, fields };
}

/** Whether a request has a body, for a handler that does not read it. */
function leavesBody(request: string): boolean {
  const [, path = ""] = request.split(" ", 2);
  return /^(?:content-length|transfer-encoding):/im.test(request.split("\r\n\r\n")[0]!) &&
    !/^\/(?:echo|form)/.test(path);
}

/** Takes a connection's bytes apart; what is not a whole response is left out. */
function parseAnswers(bytes: Buffer, methods: readonly string[]): Answer[] {
  const answers: Answer[] = [];
  let at = 0;
  while (answers.length < methods.length) {
    const end = bytes.indexOf("\r\n\r\n", at);
    if (end < 0) break;
    const [line = "", ...lines] = bytes.toString("latin1", at, end).split("\r\n");
    const status = Number(line.split(" ")[1]);
    at = end + 4;
    if (status < 200) continue;
    const fields = lines.map((field) => field.replace(/^[^:]*/, (name) => name.toLowerCase()));
    const value = (name: string) =>
      fields.find((field) => field.startsWith(`${name}: `))?.slice(name.length + 2);
    let body = Buffer.alloc(0);
    if (methods[answers.length] === "HEAD" || status === 204 || status === 304) {
      // There is none.
    } else if (value("transfer-encoding") === "chunked") {
      const chunks: Buffer[] = [];
      while (true) {
        const lineEnd = bytes.indexOf("\r\n", at);
        const size = Number.parseInt(bytes.toString("latin1", at, lineEnd), 16);
        if (lineEnd < 0 || Number.isNaN(size)) return answers;
        at = lineEnd + 2 + size + 2;
        if (size === 0) break;
        chunks.push(bytes.subarray(lineEnd + 2, lineEnd + 2 + size));
      }
      body = Buffer.concat(chunks);
    } else {
      const length = Number(value("content-length") ?? bytes.length - at);
      if (at + length > bytes.length) return answers;
      body = Buffer.from(bytes.subarray(at, at + length));
      at += length;
    }
    answers.push({ status, fields, body: body.toString("latin1") });
  }
  return answers;
}

/** How a client treats its connection. */
type Manner = "whole" | "cut" | "half-closed" | "gone";

interface Batch {
  /** For each request whether its handler leaves a body unread. */
  unread: boolean[];
  requests: Buffer[];
  methods: string[];
  manner: Manner;
  cutAt: number;
}

async function send(port: number, batch: Batch): Promise<Answer[]> {
  using conn = await Deno.connect({ hostname: "127.0.0.1", port });
  const bytes = Buffer.concat(batch.requests);
  const write = async (part: Uint8Array) => {
    for (let sent = 0; sent < part.length;) sent += await conn.write(part.subarray(sent));
  };
  try {
    if (batch.manner === "gone") {
      await write(bytes.subarray(0, batch.cutAt));
      return [];
    }
    if (batch.manner === "cut") {
      await write(bytes.subarray(0, batch.cutAt));
      await delay(1);
      await write(bytes.subarray(batch.cutAt));
    } else {
      await write(bytes);
    }
    if (batch.manner === "half-closed") await conn.closeWrite();
  } catch {
    // Refused in the middle: the response says why.
  }
  const chunks: Uint8Array[] = [];
  const buffer = new Uint8Array(65_536);
  try {
    for (let count = await conn.read(buffer); count !== null; count = await conn.read(buffer)) {
      chunks.push(buffer.slice(0, count));
    }
  } catch {
    // Reset by the server.
  }
  return parseAnswers(Buffer.concat(chunks), batch.methods);
}

/** A valid request, and its method. */
function makeRequest(pick: (below: number) => number, isLast: boolean): [Buffer, string] {
  const path = PATHS[pick(PATHS.length)]!;
  const hasBody = path === "/form" || pick(3) === 0;
  const methods = hasBody
    ? ["POST", "PUT", "PATCH", "DELETE"]
    : ["GET", "GET", "GET", "HEAD", "OPTIONS", "POST"];
  const method = methods[pick(methods.length)]!;
  const lines = [`${method} ${path}${QUERIES[pick(QUERIES.length)]} HTTP/1.1`, "Host: a.test"];
  const names = new Set<string>();
  for (let count = pick(5); count > 0; count--) {
    const field = FIELDS[pick(FIELDS.length)]!;
    const name = field.split(":")[0]!.toLowerCase();
    // Of fields that are no lists there is one.
    if (names.has(name) && !/^(?:x-|accept)/.test(name)) continue;
    names.add(name);
    lines.push(field);
  }
  if (isLast) lines.push("Connection: close");
  if (!hasBody) return [Buffer.from(lines.join("\r\n") + "\r\n\r\n", "latin1"), method];
  const text = path === "/form"
    ? "a=1&b=%C3%A4+c&a=2"
    : "body ä ".repeat(1 + pick(3) * pick(2_000));
  const body = Buffer.from(text);
  if (path === "/form") lines.push("Content-Type: application/x-www-form-urlencoded");
  if (pick(2) === 0) {
    lines.push(`Content-Length: ${body.length}`);
    return [Buffer.concat([Buffer.from(lines.join("\r\n") + "\r\n\r\n", "latin1"), body]), method];
  }
  const parts: Buffer[] = [
    Buffer.from([...lines, "Transfer-Encoding: chunked"].join("\r\n") + "\r\n\r\n", "latin1"),
  ];
  for (let at = 0; at < body.length;) {
    const size = Math.min(body.length - at, 1 + pick(5_000));
    parts.push(
      Buffer.from(`${size.toString(16)}\r\n`),
      body.subarray(at, at + size),
      Buffer.from("\r\n"),
    );
    at += size;
  }
  return [Buffer.concat([...parts, Buffer.from("0\r\n\r\n")]), method];
}

ifAllowed.test(`\`serve()\` and \`Deno.serve()\` answer random requests alike (seeded)`, async () => {
  const root = await Deno.makeTempDir();
  const path = join(root, "file.txt");
  await Deno.writeTextFile(path, "0123456789");
  await Deno.mkdir(join(root, "folder"));
  await Deno.utime(path, new Date("2024-01-01"), new Date("2024-01-01"));
  const handler = makeHandler(root);
  const onError = () => new Response("failed", { status: 500 });
  const ours = serve({ port: 0, onError }, handler);
  const theirs = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen() {}, onError }, handler);
  try {
    for (const seed of drawSeeds([20_250_110])) {
      const pick = randomIntegers(seed);
      let responses = 0;
      for (let sent = 0; sent < REQUESTS;) {
        const batches = Array.from({ length: 8 }, (): Batch => {
          const count = 1 + pick(3);
          const made = Array.from(
            { length: count },
            (_, index) => makeRequest(pick, index === count - 1),
          );
          const requests = made.map(([bytes]) => bytes);
          const length = requests.reduce((sum, bytes) => sum + bytes.length, 0);
          const manners: Manner[] = ["whole", "whole", "cut", "half-closed", "gone"];
          const manner = manners[pick(manners.length)]!;
          sent += count;
          const unread = requests.map((bytes) => leavesBody(bytes.toString("latin1")));
          return {
            unread,
            requests,
            methods: made.map(([, method]) => method),
            manner,
            cutAt: pick(length),
          };
        });
        await Promise.all(batches.map(async (batch) => {
          const [own, other] = await Promise.all([
            send(ours.addr.port, batch),
            // It drops the requests of a client that ended its half, who may still read: what ours sends
            // to that one is what it would send to any other.
            send(theirs.addr.port, {
              ...batch,
              manner: batch.manner === "gone" ? "gone" : "whole",
            }),
          ]);
          const text = batch.requests.map((bytes) => bytes.toString("latin1").slice(0, 400)).join(
            "\n",
          );
          const message = `seed ${seed}, request ${sent}, ${batch.manner}: ${text}`;
          // `Deno.serve` ends a connection after a body that no handler read to its end, and responses may
          // be lost to the reset; ours goes on.
          const isCutOff = batch.unread.includes(true) && other.length < own.length;
          const compared = isCutOff ? own.slice(0, other.length) : own;
          assertEquals(compared.map(normalize), other.map(normalize), message);
          responses += compared.length;
        }));
      }
      assertGreater(responses, REQUESTS / 4);
    }
  } finally {
    await ours.close();
    await theirs.shutdown();
    await Deno.remove(root, { recursive: true });
  }
});
