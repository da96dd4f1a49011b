/** Replies of Redis as text. */
import { Buffer } from "node:buffer";
import { RespErrorReply, RespStatus, type RespValue } from "../../../servers/redis/mod.ts";
import { textOf, valueOfBytes } from "../../console/grid.ts";

const MAX_REPLY_LINES = 200;
export const MAX_SHOWN_CHARACTERS = 100_000;

/** Shows a byte string as UTF-8, or with escapes if it is not text. */
export function decode(text: unknown): string {
  return textOf(valueOfBytes(Buffer.from(String(text), "latin1")));
}

/** A reply as redis-cli shows it, up to a length that a page can carry. */
export function formatReply(reply: RespValue): string {
  const state = { left: MAX_SHOWN_CHARACTERS };
  const text = layOut(reply, "", state);
  return state.left >= 0 ? text : `${text.slice(0, MAX_SHOWN_CHARACTERS)}…`;
}

function layOut(reply: RespValue, indent: string, state: { left: number }): string {
  const items = itemsOf(reply);
  if (items === undefined) {
    const text = formatScalar(reply);
    state.left -= text.length;
    return text;
  }
  if (items.length === 0) return "(empty array)";
  const lines: string[] = [];
  for (const [index, item] of items.entries()) {
    if (index === MAX_REPLY_LINES || state.left < 0) {
      lines.push(`${indent}… ${items.length - index} more`);
      break;
    }
    const mark = `${index + 1}) `;
    state.left -= indent.length + mark.length;
    const inner = layOut(item, indent + " ".repeat(mark.length), state);
    lines.push(`${index === 0 ? "" : indent}${mark}${inner}`);
  }
  return lines.join("\n");
}

function itemsOf(reply: RespValue): RespValue[] | undefined {
  if (Array.isArray(reply)) return reply;
  if (reply instanceof Set) return [...reply];
  return reply instanceof Map ? [...reply].flat() : undefined;
}

export function formatScalar(reply: RespValue): string {
  if (reply === null) return "(nil)";
  if (typeof reply === "number" || typeof reply === "bigint") return `(integer) ${reply}`;
  if (typeof reply === "boolean") return `(${reply})`;
  if (reply instanceof RespErrorReply) return `(error) ${decode(reply.message)}`;
  if (reply instanceof RespStatus) return decode(reply.text);
  const value = valueOfBytes(Buffer.from(String(reply), "latin1"));
  return typeof value === "string"
    ? JSON.stringify(value)
    : `"${textOf(value).replaceAll('"', '\\"')}"`;
}

/** RESP2 has maps as lists of names and values in turn. */
export function toMap(reply: RespValue): Map<string, RespValue> {
  const flat = reply as RespValue[];
  return new Map(
    Array.from({ length: flat.length / 2 }, (_, i) => [String(flat[2 * i]), flat[2 * i + 1]!]),
  );
}
