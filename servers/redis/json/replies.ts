/** The replies that `JSON.*` commands share. */
import type { Caller } from "../commands/caller.ts";
import { CommandError } from "../data/values.ts";
import { isLong, isNumber, isObject, type JsonNode } from "./node.ts";
import { COMPACT, type Layout, stringify } from "./stringify.ts";

/** How values are sent: as JSON texts, as RESP3 for scalars that are not strings, or all as RESP3. */
export type Format = "STRING" | "STRINGS" | "EXPAND1" | "EXPAND";

/** The reply to a FORMAT that a command does not have. */
export const WRONG_FORMAT: CommandError = new CommandError("ERR wrong reply format");
/** The reply to FORMAT before HELLO 3. */
export const FORMAT_NEEDS_RESP3: CommandError = new CommandError(
  "ERR FORMAT argument is not supported on RESP2",
);

/** Reads the argument of FORMAT; `text` is the command's name for JSON texts. @throws the reply. */
export function formatOf(word: string, text: "STRING" | "STRINGS"): Format {
  if (word === text || word === "EXPAND1" || word === "EXPAND") return word;
  throw WRONG_FORMAT;
}

/** Returns the reply to a legacy path that selects nothing, or nothing of the right type. Redis Stack names the path. */
export function noPath(client: Caller, path: string, alternative?: string): CommandError {
  const subject = client.engine.config.isRedisStack ? `Path '${path}'` : "Path";
  return new CommandError(
    `ERR ${subject} does not exist${alternative ? ` or ${alternative}` : ""}`,
  );
}

/** Returns the reply to a value of another type. Redis Stack says what it has found. */
export function wrongType(client: Caller, expected: string, found: string): CommandError {
  const detail = client.engine.config.isRedisStack ? ` but found ${found}` : "";
  return new CommandError(`WRONGTYPE wrong type of path value - expected ${expected}${detail}`);
}

/** Returns the reply to too few or too many arguments. */
export function wrongCount(client: Caller): CommandError {
  const { name } = client.engine.running;
  return new CommandError(`ERR wrong number of arguments for '${name}' command`);
}

/** Writes an array with a reply for each result, and null for each that is undefined. */
export function replyEach<Result>(
  client: Caller,
  results: readonly (Result | undefined)[],
  reply: (result: Result) => void,
): void {
  client.array(results.length);
  for (const result of results) {
    if (result === undefined) client.null();
    else reply(result);
  }
}

/** Writes a number as an integer or a double. */
export function replyNumber(client: Caller, value: bigint | number): void {
  if (isLong(value)) client.int(value);
  else client.double(Number(value));
}

/** Writes a value in a format. */
export function replyValue(
  client: Caller,
  node: JsonNode,
  format: Format,
  layout: Layout = COMPACT,
): void {
  if (format.startsWith("STRING")) return client.bulk(stringify(node, layout));
  if (node === null) return client.null();
  if (typeof node === "boolean") return client.bool(node);
  if (isNumber(node)) return replyNumber(client, node);
  if (format === "EXPAND1") return client.bulk(stringify(node, layout));
  if (typeof node === "string") return client.bulk(node);
  if (!isObject(node)) return replyEach(client, node, (item) => replyValue(client, item, format));

  client.map(node.size);
  for (const [name, value] of node) {
    client.bulk(name);
    replyValue(client, value, format);
  }
}

/** Writes a value as JSON.RESP does: a container is an array that begins with its bracket. */
export function replyResp(client: Caller, node: JsonNode): void {
  if (typeof node === "boolean") return client.simple(String(node));
  if (node === null || typeof node !== "object") return replyValue(client, node, "EXPAND");

  const items = isObject(node) ? [...node].flatMap((member): JsonNode[] => member) : node;
  client.array(items.length + 1);
  client.simple(isObject(node) ? "{" : "[");
  for (const item of items) replyResp(client, item);
}
