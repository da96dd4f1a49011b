/** Formats replies as redis-cli does. Strings are byte strings. */
import { quote } from "../../../servers/redis/internal.ts";
import {
  RespErrorReply,
  RespPush,
  RespStatus,
  type RespValue,
} from "../../../servers/redis/mod.ts";

function numberText(value: number | bigint): string {
  return String(value).replace("Infinity", "inf").replace("NaN", "nan");
}

function itemsOf(
  value: RespValue[] | Set<RespValue> | Map<RespValue, RespValue> | RespPush,
): RespValue[] {
  if (value instanceof Map) return [...value].flat();
  return value instanceof RespPush ? value.items : [...value];
}

/** The form for a pipe, without the last line's end. */
export function formatRaw(value: RespValue, delimiter: string): string {
  if (value === null) return "";
  if (typeof value === "string") return value;
  if (typeof value === "boolean") return `(${value})`;
  if (typeof value !== "object") return numberText(value);
  if (value instanceof RespErrorReply) return `${value.message}\n`;
  if (value instanceof RespStatus) return value.text;
  const format = (item: RespValue) => formatRaw(item, delimiter);
  if (value instanceof Map) {
    return [...value].map((pair) => pair.map(format).join(" ")).join(delimiter);
  }
  return itemsOf(value).map(format).join(delimiter);
}

/** The form for a terminal, without the last line's end. */
export function formatForTerminal(value: RespValue, indent = ""): string {
  if (value === null) return "(nil)";
  if (typeof value === "string") return quote(value);
  if (typeof value === "boolean") return `(${value})`;
  if (typeof value === "bigint" || Number.isInteger(value)) return `(integer) ${value}`;
  if (typeof value === "number") return `(double) ${numberText(value)}`;
  if (value instanceof RespErrorReply) return `(error) ${value.message}`;
  if (value instanceof RespStatus) return value.text;

  const [kind, mark] = value instanceof Map
    ? ["hash", "#"]
    : value instanceof Set
    ? ["set", "~"]
    : ["array", ")"];
  const entries = value instanceof Map ? [...value] : itemsOf(value).map((item) => [item]);
  const width = String(entries.length).length;
  const inner = indent + " ".repeat(width + 2);
  const lines = entries.map((entry, at) => {
    const text = entry.map((item) => formatForTerminal(item, inner)).join(" => ");
    return `${String(at + 1).padStart(width)}${mark} ${text}`;
  });
  return lines.join(`\n${indent}`) || `(empty ${kind})`;
}

export function formatCsv(value: RespValue): string {
  if (value === null) return "NULL";
  if (typeof value === "string") return quote(value);
  if (typeof value !== "object") return String(value);
  if (value instanceof RespErrorReply) return `ERROR,${quote(value.message)}`;
  return value instanceof RespStatus ? quote(value.text) : itemsOf(value).map(formatCsv).join(",");
}
