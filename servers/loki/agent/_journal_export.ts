/**
 * systemd's Journal Export Format, as `journalctl -o export` writes it. An empty line ends an entry.
 * A field is `NAME=value` on one line; or its name on a line, a 64-bit little-endian length, that
 * many bytes and a line feed.
 */
import { Buffer } from "node:buffer";
import { decodeLine } from "../_decode_line.ts";
import { LogsError } from "../errors.ts";
import { SEVERITIES } from "../syslog/parse.ts";
import type { Details } from "./_entries.ts";
import { stampOf } from "./_line_time.ts";

/** The fields that tell apart the programs whose entries are mixed in the journal. */
const WRITER = "SYSLOG_IDENTIFIER _COMM _PID _SYSTEMD_UNIT _HOSTNAME CONTAINER_ID".split(" ");
const USED = "MESSAGE PRIORITY __CURSOR __REALTIME_TIMESTAMP CONTAINER_PARTIAL_MESSAGE";
const KEPT: ReadonlySet<string> = new Set([...USED.split(" "), ...WRITER]);
/** Of the other fields, an entry keeps so many, if they are short. */
const MAX_FIELDS = 256, MAX_FIELD_BYTES = 4096;
const NAME = /^(\w{1,255})(?:[=\n]|$)/;

export type TakeEntry = (message: string, details: Details, isCut: boolean, cursor: string) => void;

/** Holds at most one field of `maxBytes`; the rest of a longer one, such as a core dump, is dropped. */
export class JournalExportParser {
  #pending: Buffer = Buffer.alloc(0);
  /** The bytes still to drop; `Infinity` up to the next line feed. */
  #skipBytes = 0;
  readonly #fields = new Map<string, string>();
  #isCut = false;

  constructor(readonly maxBytes: number, readonly take: TakeEntry) {}

  /** @throws {LogsError} `bad_data` if the bytes have another format. */
  push(chunk: Uint8Array): void {
    const bytes = Buffer.concat([this.#pending, chunk]);
    let at = 0;
    while (at < bytes.length) {
      const next = this.#skipBytes > 0 ? this.#skip(bytes, at) : this.#field(bytes, at);
      if (next === at) break;
      at = next;
    }
    this.#pending = bytes.subarray(at);
  }

  /** Ends the current entry. */
  end(): void {
    const get = (name: string) => this.#fields.get(name) ?? "", time = get("__REALTIME_TIMESTAMP");
    if (this.#fields.has("MESSAGE")) {
      const level = SEVERITIES[parseInt(get("PRIORITY"))] ?? "";
      const stamp = /^\d{1,16}$/.test(time) ? stampOf(BigInt(time) * 1000n) : undefined;
      const details = {
        meta: Object.fromEntries([...this.#fields].filter(([name]) => !name.startsWith("__"))),
        stamp,
        isTimeStated: stamp !== undefined,
        stream: WRITER.map(get).join("\n"),
        isPiece: get("CONTAINER_PARTIAL_MESSAGE") === "true",
        labels: { app: get("SYSLOG_IDENTIFIER") || get("_COMM") },
        fields: { level, unit: get("_SYSTEMD_UNIT"), pid: get("_PID") },
      };
      this.take(get("MESSAGE"), details, this.#isCut, get("__CURSOR"));
    }
    this.#fields.clear();
    this.#isCut = false;
  }

  #skip(bytes: Buffer, at: number): number {
    const isLine = this.#skipBytes === Infinity;
    const end = isLine ? bytes.indexOf(10, at) + 1 || Infinity : at + this.#skipBytes;
    this.#skipBytes = Math.max(0, end - bytes.length);
    return Math.min(end, bytes.length);
  }

  #field(bytes: Buffer, at: number): number {
    if (bytes[at] === 10) {
      this.end();
      return at + 1;
    }
    const name = NAME.exec(bytes.toString("latin1", at, at + 257))?.[1];
    if (name === undefined) {
      const reason = "it is not in the journal's export format; use journalctl -o export";
      throw new LogsError("bad_data", `Cannot read standard input: ${reason}`);
    }
    const isBinary = bytes[at + name.length] === 10, start = at + name.length + (isBinary ? 9 : 1);
    if (start > bytes.length) return at;
    const lineFeed = isBinary
      ? start + Number(bytes.readBigUInt64LE(start - 8))
      : (bytes.indexOf(10, start) + 1 || Infinity) - 1;
    const end = Math.min(lineFeed, start + this.maxBytes);
    if (end >= bytes.length) return at;
    const hasRoom = this.#fields.size < MAX_FIELDS && end - start <= MAX_FIELD_BYTES;
    if (hasRoom || KEPT.has(name)) this.#fields.set(name, decodeLine(bytes, start, end));
    this.#isCut ||= name === "MESSAGE" && end < lineFeed;
    this.#skipBytes = lineFeed + 1 - end;
    return end;
  }
}
