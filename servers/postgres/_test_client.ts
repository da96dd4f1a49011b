/** A client for tests that reports what a server sends as lines of text, without converting any value. */
import { Buffer } from "node:buffer";
import type { Duplex } from "node:stream";
import { maskedSentence } from "./conformance/sentences.ts";
import { arrayOf, BUILTIN_TYPES } from "./types/mod.ts";

const FIRST_USER_OID = 16_384;
const OID_TYPE = 26;
const TYPE_NAMES = new Map(
  BUILTIN_TYPES.filter(({ extension }) => !extension).flatMap((type) => [type, arrayOf(type)])
    .filter(({ oid }) => oid < FIRST_USER_OID).map(({ oid, name }) => [oid, name]),
);
const ERROR_FIELDS = { D: "DETAIL", H: "HINT", n: "CONSTRAINT", c: "COLUMN" };
const SETTINGS = { TimeZone: "UTC", DateStyle: "ISO, MDY" };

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
 * Encodes a type and its fields: `"text"` ends in a zero byte, `'text'` and `x00ff` follow their
 * length, `1h` has 16 bits, `1` has 32, and any other word is its letters. Between backticks, `\n`
 * is a line feed.
 */
function encodeMessage(text: string): Buffer {
  const [type, ...fields] = text.match(/"[^"]*"|'[^']*'|\S+/g)!;
  const sized = (bytes: Buffer) => Buffer.concat([integer(bytes.length, 4), bytes]);
  const parts = fields.map((field) => {
    if (field.startsWith('"')) return Buffer.from(`${field.slice(1, -1)}\0`);
    if (field.startsWith("'")) return sized(Buffer.from(field.slice(1, -1)));
    if (field.startsWith("`")) return Buffer.from(field.slice(1, -1).replaceAll("\\n", "\n"));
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
    .map(([code, name]) => ` ${name}: ${maskedSentence(fields.get(code)!)}`);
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
