/** The commands that read documents. */
import type { Caller } from "../commands/caller.ts";
import { JsonValue } from "../data/json.ts";
import { CommandError } from "../data/values.ts";
import { indexArgument } from "./change.ts";
import { NO_DOCUMENT, readDocument } from "./document.ts";
import { Members } from "./members.ts";
import { isEqual, isObject, type JsonNode, type JsonObject, sizeOf, typeName } from "./node.ts";
import { checkUtf8, parseJson } from "./parse.ts";
import { Path } from "./path.ts";
import {
  type Format,
  FORMAT_NEEDS_RESP3,
  formatOf,
  noPath,
  replyEach,
  replyResp,
  replyValue,
  wrongCount,
  wrongType,
} from "./replies.ts";
import { COMPACT, type Layout, stringify } from "./stringify.ts";

/** Returns the one result of a legacy path. @throws the reply if there is none. */
function firstOf(client: Caller, path: Path, root: JsonNode, shown = path.query): JsonNode {
  const [first] = path.values(root);
  if (first === undefined) throw noPath(client, shown);
  return first;
}

/** The same for commands that take a malformed path for one that selects nothing. */
function valuesOrNone(path: Path, root: JsonNode): JsonNode[] {
  return path.isRoot || path.isValid ? path.values(root) : [];
}

function readGetArguments(
  client: Caller,
  args: string[],
): { paths: Path[]; format: Format; layout: Layout } {
  const paths: Path[] = [];
  const layout = { ...COMPACT };
  let format: Format = "STRING";
  for (let at = 2; at < args.length; at++) {
    const word = args[at]!.toLowerCase();
    const next = (): string => {
      if (++at === args.length) throw wrongCount(client);
      return checkUtf8(args[at]!);
    };
    if (word === "indent" || word === "newline" || word === "space") layout[word] = next();
    else if (word === "format") {
      if (client.resp === 2 && paths.length === 0) throw FORMAT_NEEDS_RESP3;
      format = formatOf(next(), "STRING");
    } else if (word !== "noescape") paths.push(new Path(args[at]));
  }
  if (paths.length === 0) paths.push(new Path());
  return { paths, format: client.resp === 2 ? "STRING" : format, layout };
}

/** JSON.GET */
export function get(client: Caller, args: string[]): void {
  const { paths, format, layout } = readGetArguments(client, args);
  const root = readDocument(client, args[1]!)?.root;
  if (root === undefined) return client.null();

  if (format !== "STRING") {
    const results = paths.map((path) => valuesOrNone(path, root));
    const replyOne = (node: JsonNode) => replyValue(client, node, format, layout);
    return replyEach(client, results, (values) => replyEach(client, values, replyOne));
  }

  const isLegacy = paths.every((path) => path.isLegacy);
  const resultOf = (path: Path, shown?: string): JsonNode =>
    isLegacy ? firstOf(client, path, root, shown) : path.values(root);
  if (paths.length === 1) return client.bulk(stringify(resultOf(paths[0]!), layout));

  const results = new Members<JsonNode>();
  for (const path of paths) {
    if (path.isValid) results.set(path.source, resultOf(path, path.source));
  }
  client.bulk(stringify(results, layout));
}

/** JSON.MGET */
export function mget(client: Caller, args: string[]): void {
  const path = new Path(args.at(-1));
  const texts = args.slice(1, -1).map((key) => {
    const value = client.db.peek(key);
    if (value !== undefined && !(value instanceof JsonValue)) return undefined;
    const root = readDocument(client, key)?.root;
    if (root === undefined || !path.isValid) return undefined;

    const values = path.values(root);
    const result = path.isLegacy ? values[0] : values;
    return result === undefined ? undefined : stringify(result);
  });
  replyEach(client, texts, (text) => client.bulk(text));
}

/** JSON.TYPE */
export function type(client: Caller, args: string[]): void {
  const path = new Path(args[2]);
  const root = readDocument(client, args[1]!)?.root;
  const values = root === undefined
    ? undefined
    : path.isLegacy
    ? valuesOrNone(path, root)
    : path.values(root);
  const names = values?.map(typeName);

  if (client.resp === 3) client.array(1);
  if (names === undefined || path.isLegacy) client.bulkOrNull(names?.[0]);
  else client.bulks(names);
}

/** JSON.RESP */
export function resp(client: Caller, args: string[]): void {
  const path = new Path(args[2]);
  const root = readDocument(client, args[1]!)?.root;
  if (root === undefined) client.null();
  else if (path.isLegacy) replyResp(client, firstOf(client, path, root));
  else replyEach(client, path.values(root), (node) => replyResp(client, node));
}

/** A question about values of one type, and what it replies where there is none. */
interface Question<Answer> {
  /** Returns undefined for a value of another type. */
  ask(node: JsonNode): Answer | undefined;
  reply(client: Caller, answer: Answer): void;
  /** The error for a missing key, if it is not the usual one. A legacy path gets null. */
  noKey?(client: Caller, path: Path): CommandError;
  /** How the error for a legacy path that selects nothing names it, if not as a JSONPath. */
  shown?(path: Path): string;
  /** The error for a legacy path to another type. */
  otherType(client: Caller, path: Path, found: string): CommandError;
  /** Whether a legacy path that selects nothing gets null, and not an error. */
  allowsNoMatch?: boolean;
}

function answering<Answer>(question: Question<Answer>): (client: Caller, args: string[]) => void {
  return (client, args) => {
    const path = new Path(args[2]);
    const root = readDocument(client, args[1]!)?.root;
    const reply = (answer: Answer) => question.reply(client, answer);
    if (!path.isLegacy) {
      if (root === undefined) throw question.noKey?.(client, path) ?? NO_DOCUMENT;
      return replyEach(client, path.values(root).map(question.ask), reply);
    }

    if (root === undefined) return client.null();
    const first = question.allowsNoMatch
      ? valuesOrNone(path, root)[0]
      : firstOf(client, path, root, question.shown?.(path));
    if (first === undefined) return client.null();
    const answer = question.ask(first);
    if (answer === undefined) throw question.otherType(client, path, typeName(first));
    reply(answer);
  };
}

/** JSON.STRLEN, which counts bytes. */
export const strlen = answering<number>({
  ask: (node) => typeof node === "string" ? node.length : undefined,
  reply: (client, length) => client.int(length),
  otherType: (client, _, found) => wrongType(client, "string", found),
});

/** JSON.ARRLEN */
export const arrlen = answering<number>({
  ask: (node) => Array.isArray(node) ? node.length : undefined,
  reply: (client, length) => client.int(length),
  shown: (path) => path.source,
  otherType: (client, path) => noPath(client, path.source, "not an array"),
});

/** JSON.OBJLEN */
export const objlen = answering<number>({
  ask: (node) => isObject(node) ? node.size : undefined,
  reply: (client, size) => client.int(size),
  noKey: (client, path) => noPath(client, path.query, "not an object"),
  otherType: (client, _, found) => wrongType(client, "object", found),
  allowsNoMatch: true,
});

/** JSON.OBJKEYS */
export const objkeys = answering<JsonObject>({
  ask: (node) => isObject(node) ? node : undefined,
  reply: (client, object) => client.bulks([...object.keys()]),
  otherType: (client, path) => noPath(client, path.query, "not an object"),
  allowsNoMatch: true,
});

/** JSON.ARRINDEX. The integer 1 and the double 1.0 differ. */
export function arrindex(client: Caller, args: string[]): void {
  const path = new Path(args[2]);
  const [start = 0, stop = 0] = args.slice(4, 6).map(indexArgument);
  if (args.length > 6) throw wrongCount(client);
  const wanted = parseJson(args[3]!);
  const root = readDocument(client, args[1]!)?.root;
  if (root === undefined) throw noPath(client, path.source);

  const search = (node: JsonNode): number | undefined => {
    if (!Array.isArray(node)) return undefined;
    const { length } = node;
    const from = Math.max(start < 0 ? length + start : Math.min(start, length - 1), 0);
    const to = stop <= 0 ? length + stop : Math.min(stop, length);
    for (let index = from; index < to; index++) {
      if (isEqual(wanted, node[index], (a, b) => a === b)) return index;
    }
    return -1;
  };
  if (!path.isLegacy) {
    return replyEach(client, path.values(root).map(search), (index) => client.int(index));
  }
  const first = firstOf(client, path, root);
  const index = search(first);
  if (index === undefined) throw wrongType(client, "array", typeName(first));
  client.int(index);
}

/** JSON.DEBUG */
export function debug(client: Caller, args: string[]): void {
  const subcommand = args[1]!.toLowerCase();
  if (subcommand === "help") {
    return client.bulks([
      "MEMORY <key> [path] - reports memory usage",
      "HELP                - this message",
    ]);
  }
  if (subcommand !== "memory") {
    throw new CommandError("ERR unknown subcommand - try `JSON.DEBUG HELP`");
  }
  if (args.length < 3) throw wrongCount(client);

  const path = new Path(args[3]);
  const root = readDocument(client, args[2]!)?.root;
  if (path.isLegacy) {
    return client.int(root === undefined ? 0 : sizeOf(firstOf(client, path, root)));
  }
  const values = root === undefined ? [] : path.values(root);
  replyEach(client, values, (node) => client.int(sizeOf(node)));
}
