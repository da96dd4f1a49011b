/** Values of Lua as replies, and as arguments of commands. */
import { LuaTable } from "../../../parser/lua/mod.ts";
import type { Client } from "../_client.ts";
import { formatDouble } from "../data/numbers.ts";

/** Tables inside one another in a reply. */
const MAX_DEPTH = 1_000;

/** A number as a reply: cut to an integer of 64 bits. */
function integerOf(value: number): number | bigint {
  if (value !== value || value >= 2 ** 63 || value < -(2 ** 63)) return -(2n ** 63n);
  const whole = Math.trunc(value);
  return Number.isSafeInteger(whole) ? whole + 0 : BigInt(whole);
}

/** Writes what a script has returned; what booleans become depends on the protocol that the script has chosen. */
export function replyWith(client: Client, value: unknown, scriptResp: 2 | 3, depth = 0): void {
  switch (typeof value) {
    case "string":
      return client.bulk(value);
    case "number":
      return client.int(integerOf(value));
    case "boolean":
      if (scriptResp === 3) return client.bool(value);
      return value ? client.int(1) : client.null();
  }
  if (!(value instanceof LuaTable)) return client.null();
  if (depth > MAX_DEPTH) return client.error("ERR reached lua stack limit");
  const error = value.get("err");
  if (typeof error === "string") {
    return client.error(lineOf(error), value.get("ignore_error_stats_update") === true);
  }
  const status = value.get("ok");
  if (typeof status === "string") return client.simple(lineOf(status));
  const double = value.get("double");
  if (typeof double === "number") return client.double(double);
  const map = value.get("map");
  if (map instanceof LuaTable) {
    const entries = [...map];
    client.map(entries.length);
    for (const part of entries.flat()) replyWith(client, part, scriptResp, depth + 1);
    return;
  }
  const set = value.get("set");
  if (set instanceof LuaTable) {
    const members = [...set];
    client.set(members.length);
    for (const [member] of members) replyWith(client, member, scriptResp, depth + 1);
    return;
  }
  const big = value.get("big_number");
  if (typeof big === "string") {
    const digits = lineOf(big);
    return client.resp === 2 ? client.bulk(digits) : client.raw(`(${digits}\r\n`);
  }
  const verbatim = value.get("verbatim_string");
  if (verbatim instanceof LuaTable) {
    const [text, format] = [verbatim.get("string"), verbatim.get("format")];
    if (typeof text === "string" && typeof format === "string") {
      if (client.resp === 2) return client.bulk(text);
      return client.raw(`=${text.length + 4}\r\n${format.slice(0, 3)}:${text}\r\n`);
    }
  }
  // A nil ends an array.
  const items: unknown[] = [];
  for (let i = 1; value.get(i) !== undefined; i++) items.push(value.get(i));
  client.array(items.length);
  for (const item of items) replyWith(client, item, scriptResp, depth + 1);
}

function lineOf(text: string): string {
  return text.replace(/[\r\n]/g, " ");
}

/** A number as an argument of a command: an integer where it is one, else its shortest digits. */
export function argumentOf(value: number): string {
  return Number.isSafeInteger(value) ? String(value) : formatDouble(value);
}
