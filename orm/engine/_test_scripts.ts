/**
 * The scripts in `testdata/cases`: statements, each followed by PostgreSQL's answer.
 *
 * ```text
 * # A comment
 * # Known: why            Required if the engine gives another result, or accepts what PostgreSQL refuses.
 * select 1 as a            A statement. Further lines of it are indented by two blanks.
 * > (a int4)               PostgreSQL's answer: columns, rows, notices, errors and tags.
 * > 1
 * ! ERROR 0A000 …          A known difference: what the engine answers instead.
 * >> 2                     PostgreSQL's answer in the variant, if either answer is another there.
 * !! 3                     A known difference in the variant.
 * ? drop table t           Runs in a transaction that is rolled back.
 * select x -- where        An error of this statement shows its position.
 * select x -- fields       One of this shows its routine, schema, table and type.
 * select f() -- inner      One of this shows its context, and the statement within a routine.
 * select x -- context      One of this shows its context.
 * copy t from stdin <<< "1\n"      The data of COPY, as a string of JSON.
 * @b select 1              Runs in the session `b`.
 * @b& lock t               Starts, and must wait for a lock. A later `@b` alone gives its answer.
 * % P "" "select 1" 0h | S         Messages of the protocol; see `encodeMessage()`.
 * ```
 *
 * A script named `NAME.18.txt` is for version 18, and any other for 15, with the locale `C.UTF-8`. Each also
 * runs in the variant that a Compose file usually asks for: version 18 with the locale `en_US.utf8`.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import type { Duplex } from "node:stream";
import { delay } from "@std/async";
import { Engine, type EngineOptions } from "./mod.ts";
import { arrayOf, BUILTIN_TYPES } from "./types/mod.ts";

export const CASES: URL = new URL("testdata/cases/", import.meta.url);
/** The name of the database in which scripts run. */
export const DATABASE = "cases";

/** The options of the engine in the variant. */
export const VARIANT = { version: 18, locale: "en_US.utf8" } as const;

export interface Answers {
  expected: string[];
  /** The engine's answer, if it is known to differ. */
  differing?: string[] | undefined;
}

export interface Step extends Answers {
  /** The blank lines and comments above it. */
  comments: string[];
  text: string;
  variant?: Answers | undefined;
}

const FIRST_USER_OID = 16_384;
const OID_TYPE = 26;
const TYPE_NAMES = new Map(
  BUILTIN_TYPES.filter(({ extension }) => !extension).flatMap((type) => [type, arrayOf(type)])
    .filter(({ oid }) => oid < FIRST_USER_OID).map(({ oid, name }) => [oid, name]),
);
const ERROR_FIELDS = { D: "DETAIL", H: "HINT", n: "CONSTRAINT", c: "COLUMN" };
/** Stands for an answer of no lines. */
const NOTHING = "(nothing)";
const SETTINGS = { TimeZone: "UTC", DateStyle: "ISO, MDY" };

export function scriptNames(): string[] {
  return Array.from(Deno.readDirSync(CASES), ({ name }) => name).sort();
}

export function versionOf(name: string): number {
  return Number(name.match(/\.(\d+)\.txt$/)?.[1] ?? 15);
}

function readAnswer(answers: Answers, line: string): void {
  const lines = line[0] === ">" ? answers.expected : answers.differing ??= [];
  if (line.slice(2) !== NOTHING) lines.push(line.slice(2));
}

function marked(mark: string, lines: string[] | undefined): string[] {
  return (lines?.length === 0 ? [NOTHING] : lines ?? []).map((line) => `${mark} ${line}`.trimEnd());
}

export function readScript(name: string): Step[] {
  const steps: Step[] = [];
  let comments: string[] = [];
  for (const line of Deno.readTextFileSync(new URL(name, CASES)).split(/\r?\n/)) {
    const last = steps.at(-1)!;
    if (line === "" || line.startsWith("#")) comments.push(line);
    else if (/^(?:>>|!!)/.test(line)) readAnswer(last.variant ??= { expected: [] }, line.slice(1));
    else if (/^[>!]/.test(line)) readAnswer(last, line);
    else if (line.startsWith("  ")) last.text += `\n${line.slice(2)}`;
    else {
      steps.push({ comments, text: line, expected: [] });
      comments = [];
    }
  }
  return steps;
}

export function writeScript(name: string, steps: Step[]): void {
  const lines = steps.flatMap(({ comments, text, expected, differing, variant }) => [
    ...comments,
    text.replaceAll("\n", "\n  "),
    ...expected.length > 0 ? marked(">", expected) : [],
    ...marked("!", differing),
    ...marked(">>", variant?.expected),
    ...marked("!!", variant?.differing),
  ]);
  Deno.writeTextFileSync(new URL(name, CASES), `${lines.join("\n")}\n`);
}

function integer(value: number, sizeBytes: number): Buffer {
  const bytes = Buffer.alloc(sizeBytes);
  bytes.writeIntBE(value, 0, sizeBytes);
  return bytes;
}

function message(type: string, ...parts: Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  return Buffer.concat([Buffer.from(type), integer(body.length + 4, 4), body]);
}

/**
 * Encodes a type and its fields: `"text"` ends in a zero byte, `'text'` and `x00ff` follow their length,
 * `1h` has 16 bits, `1` has 32, and any other word is its letters.
 */
function encodeMessage(text: string): Buffer {
  const [type, ...fields] = text.match(/"[^"]*"|'[^']*'|\S+/g)!;
  const sized = (bytes: Buffer) => Buffer.concat([integer(bytes.length, 4), bytes]);
  const parts = fields.map((field) => {
    if (field.startsWith('"')) return Buffer.from(`${field.slice(1, -1)}\0`);
    if (field.startsWith("'")) return sized(Buffer.from(field.slice(1, -1)));
    if (field.startsWith("x")) return sized(Buffer.from(field.slice(1), "hex"));
    if (/^-?\d/.test(field)) return integer(parseInt(field), field.endsWith("h") ? 2 : 4);
    return Buffer.from(field);
  });
  return message(type, ...parts);
}

interface Column {
  label: string;
  typeOid: number;
  isBinary: boolean;
}

function readColumns(body: Buffer): Column[] {
  let at = 2;
  return Array.from({ length: body.readInt16BE() }, () => {
    const end = body.indexOf(0, at);
    const name = body.toString("utf8", at, end);
    const typeOid = body.readInt32BE(end + 7);
    const modifier = body.readInt32BE(end + 13);
    at = end + 19;
    const type = (TYPE_NAMES.get(typeOid) ?? "other") + (modifier < 0 ? "" : `:${modifier}`);
    const label = name === "?column?" || name === type ? type : `${name} ${type}`;
    return { label, typeOid, isBinary: body.readInt16BE(end + 17) === 1 };
  });
}

function readRow(body: Buffer, columns: Column[]): string {
  let at = 2;
  return Array.from({ length: body.readInt16BE() }, (_, index) => {
    const length = body.readInt32BE(at);
    at += 4;
    if (length < 0) return "NULL";
    const text = body.toString(columns[index]?.isBinary ? "hex" : "utf8", at, at += length);
    // Each server counts the OIDs of new objects in its own way.
    return columns[index]?.typeOid === OID_TYPE && Number(text) >= FIRST_USER_OID ? "OID" : text;
  }).join("|");
}

function readReport(body: Buffer, sql = ""): string {
  const fields = new Map(body.toString().split("\0").map((field) => [field[0], field.slice(1)]));
  const more = Object.entries(ERROR_FIELDS).filter(([code]) => fields.has(code))
    .map(([code, name]) => ` ${name}: ${fields.get(code)}`);
  if (sql.endsWith("-- fields")) more.push(` IN: ${[..."Rstd"].map((code) => fields.get(code))}`);
  if (sql.endsWith("-- inner")) {
    const inner = { P: "AT", q: "QUERY", p: "QUERY AT", W: "CONTEXT" };
    for (const [code, label] of Object.entries(inner)) {
      if (fields.has(code)) more.push(` ${label}: ${fields.get(code)}`);
    }
  }
  if (sql.endsWith("-- context")) more.push(` CONTEXT: ${fields.get("W")}`);
  if (sql.endsWith("-- where")) more.push(` AT: ${fields.get("P")}`);
  return `${fields.get("S")} ${fields.get("C")} ${fields.get("M")}${more.join("")}`;
}

/** Writes control characters and a final blank as escapes, so that an answer is one visible line. */
function visible(line: string): string {
  return line.replace(/[\p{Cc}\u2028\u2029]|\s$/gu, (character) => {
    if (character === "\n") return "\\n";
    return character === "\t" ? "\\t" : `\\x${character.charCodeAt(0).toString(16)};`;
  });
}

/** Whether a statement reads a table and leaves the order of the rows open. */
function isUnordered(sql: string): boolean {
  return /\b(?:from|table|join) +[a-z_"][\w."]*(?![\w."(])|\b(?:group by|distinct|union|except|intersect|join|returning)\b/i
    .test(sql) && !/\border by [^()]*(?:\([^()]*\)[^()]*)*$/i.test(sql);
}

/** A client that reports what the server sends, without converting any value. */
export class Client {
  readonly #socket: Duplex;
  readonly #chunks: AsyncIterator<Uint8Array>;
  #received = Buffer.alloc(0);

  private constructor(socket: Duplex) {
    this.#socket = socket;
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  /** Logs in as `postgres`, whom the server must trust. */
  static async start(socket: Duplex, database: string): Promise<Client> {
    const client = new Client(socket);
    const options = Object.entries({ user: "postgres", database, ...SETTINGS }).flat().join("\0");
    socket.write(message("", integer(3 << 16, 4), Buffer.from(`${options}\0\0`)));
    await client.#answer("");
    return client;
  }

  query(text: string): Promise<string[]> {
    const [sql, copyData = '""'] = text.split(" <<< ") as [string, string?];
    this.#socket.write(message("Q", Buffer.from(`${sql}\0`)));
    return this.#answer(sql, JSON.parse(copyData));
  }

  /** Sends messages, of which only the last is answered by ReadyForQuery. */
  send(messages: string): Promise<string[]> {
    this.#socket.write(Buffer.concat(messages.split(" | ").map(encodeMessage)));
    return this.#answer(undefined);
  }

  close(): void {
    this.#socket.destroy();
  }

  async #next(): Promise<[type: string, body: Buffer] | undefined> {
    while (this.#received.length < 5 || this.#received.length <= this.#received.readInt32BE(1)) {
      const { value, done } = await this.#chunks.next();
      if (done) return undefined;
      this.#received = Buffer.concat([this.#received, value]);
    }
    const bytes = this.#received;
    const end = 1 + bytes.readInt32BE(1);
    this.#received = bytes.subarray(end);
    return [String.fromCharCode(bytes[0]!), bytes.subarray(5, end)];
  }

  /** Without `sql`, every message is reported; with it, those that say nothing new are left out. */
  async #answer(sql: string | undefined, copyData = ""): Promise<string[]> {
    const lines: string[] = [];
    let columns: Column[] = [];
    let rows: string[] = [];
    let isDescribed = false;
    for (let next = await this.#next(); next !== undefined; next = await this.#next()) {
      const [type, body] = next;
      if (type === "T") {
        columns = readColumns(body);
        isDescribed = true;
        lines.push(`(${columns.map(({ label }) => label).join(", ")})`);
      } else if (type === "D") rows.push(readRow(body, columns));
      else if (type === "d") rows.push(body.toString());
      else if (type === "N") {
        // Servers differ in whether they describe the rows before they run the statement.
        lines.splice(lines.length - Number(isDescribed), 0, readReport(body));
      } else if (type === "A") lines.push(`NOTIFY ${body.toString("utf8", 4).split("\0", 2)}`);
      else if (type === "G" && sql !== undefined) {
        this.#socket.write(Buffer.concat([message("d", Buffer.from(copyData)), message("c")]));
      } else if (type === "E") {
        // Servers differ in how much they have sent before they meet an error.
        if (isDescribed && sql !== undefined) lines.pop();
        isDescribed = false;
        rows = [];
        lines.push(readReport(body, sql));
      } else {
        lines.push(...(sql !== undefined && isUnordered(sql) ? rows.sort() : rows));
        rows = [];
        isDescribed = false;
        if (type === "C") {
          const tag = body.toString("utf8", 0, body.length - 1);
          const isPlain = /^SELECT|^INSERT 0 1$/.test(tag) || sql?.toUpperCase().includes(tag);
          if (sql === undefined || !isPlain) lines.push(tag);
        } else if (sql === undefined) lines.push(`${type} ${body.toString("hex")}`.trim());
        if (type === "Z") break;
      }
    }
    return lines.map(visible);
  }
}

/** Runs the steps of a script, and returns their answers. */
export async function runScript(steps: Step[], connect: () => Duplex): Promise<string[][]> {
  const clients = new Map<string, Client>();
  const waiting = new Map<string, Promise<string[]>>();
  const clientOf = async (name: string) =>
    clients.get(name) ?? clients.set(name, await Client.start(connect(), DATABASE)).get(name)!;

  async function untilWaiting(answer: Promise<string[]>): Promise<string[]> {
    let early: string[] | undefined;
    answer.then((lines) => early = lines);
    const observer = await clientOf("observer");
    while (early === undefined) {
      const [, count] = await observer.query("select count(*) from pg_locks where not granted");
      if (Number(count) >= waiting.size) return [];
      await delay(1);
    }
    return ["It did not wait"];
  }

  async function run(text: string): Promise<string[]> {
    const [, name = "", mode, sql] = text.match(/^(?:@(\w+))?([&?%]?) ?(.*)/s)!;
    const client = await clientOf(name);
    if (mode === "%") return await client.send(sql!);
    if (mode === "&") return await untilWaiting(waiting.set(name, client.query(sql!)).get(name)!);
    if (sql === "") return await waiting.get(name)!.finally(() => waiting.delete(name));
    if (mode === "") return await client.query(sql!);
    await client.query("begin");
    const answer = await client.query(sql!);
    await client.query("rollback");
    return answer;
  }

  try {
    const answers: string[][] = [];
    for (const { text } of steps) answers.push(await run(text));
    return answers;
  } finally {
    for (const client of clients.values()) client.close();
  }
}

/** Runs the steps of a script on a new engine. */
export async function runOnEngine(
  steps: Step[],
  options: { version: number; locale?: string },
  open = (options: EngineOptions) => Engine.open(undefined, options),
): Promise<string[][]> {
  const hasSlots = steps.some(({ text }) => text.includes("pg_create_logical_replication_slot"));
  const settings = hasSlots ? { wal_level: "logical" } : {};
  await using engine = await open({ ...options, database: DATABASE, settings });
  return await runScript(steps, () => engine.socket());
}
