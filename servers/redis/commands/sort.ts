/** SORT, as the stages of a query: read a collection, order it, take a page, and project it. */
import { detach } from "../../../_internal/detach.ts";
import { type Caller, type CommandRow, ONE_KEY } from "./caller.ts";
import type { Db } from "../_db.ts";
import { integer } from "./args.ts";
import { flag, onlyIf, OptionTable, valued } from "./_options.ts";
import { storeNothing } from "./_collections.ts";
import { parseDouble } from "../data/numbers.ts";
import { orderedMembers } from "./set.ts";
import {
  BytesValue,
  CommandError,
  HashValue,
  ListValue,
  SetValue,
  type Value,
  WRONG_TYPE,
  ZSetValue,
} from "../data/values.ts";

const NOT_A_SCORE = new CommandError("ERR One or more scores can't be converted into double");

interface Query {
  direction: 1 | -1;
  isAlphabetic?: boolean;
  /** The pattern of the last BY with a star. */
  by?: string;
  /** Whether any BY has no star. */
  keepsOrder?: boolean;
  /** The patterns of GET. */
  columns: string[];
  page?: { start: number; end: number };
  target?: string;
}

const OPTIONS = new OptionTable<Query>({
  alpha: flag("isAlphabetic", true),
  asc: flag("direction", 1),
  by: {
    operands: 1,
    apply(query, [pattern]) {
      if (pattern!.includes("*")) query.by = pattern!;
      else query.keepsOrder = true;
    },
  },
  desc: flag("direction", -1),
  get: { operands: 1, apply: ({ columns }, [pattern]) => columns.push(pattern!) },
  limit: {
    operands: 2,
    apply(query, [offset, count]) {
      const start = Math.max(0, integer(offset!));
      const length = integer(count!);
      query.page = { start, end: length < 0 ? Infinity : start + length };
    },
  },
  store: onlyIf((_, { engine }) => engine.running.name === "sort", valued("target", String)),
});

/** Finds the text that a pattern gives for an element. */
type Lookup = (element: string) => string | undefined;

/** The pattern that stands for the element. */
const ITSELF = "#";
/** A key around its first star, and perhaps a field of a hash. */
const PATTERN = /^(?<prefix>[^*]*)\*(?<suffix>.*?)(?:->(?<field>.+))?$/s;

function textOf(value: Value | undefined): string | undefined {
  return typeof value === "string" || value instanceof BytesValue ? value.toString() : undefined;
}

function fieldOf(db: Db, value: Value | undefined, field: string): string | undefined {
  const text = value instanceof HashValue ? db.visiblePart(value)?.get(field) : undefined;
  return text && detach(text);
}

function compilePattern(db: Db, pattern: string): Lookup {
  const parts = PATTERN.exec(pattern)?.groups;
  if (parts === undefined) return (element) => pattern === ITSELF ? element : undefined;

  const { prefix, suffix, field } = parts;
  return (element) => {
    const value = db.read(prefix + element + suffix);
    return field === undefined ? textOf(value) : fieldOf(db, value, field);
  };
}

/** Refuses patterns to a user who may not read every key. */
function checkAccess({ user, engine }: Caller, args: string[], { by, columns }: Query): void {
  const option = by !== undefined ? "BY" : columns.length > 0 ? "GET" : undefined;
  if (option === undefined || user.mayReadAnyKey(engine.commands.lookup(args)!, args)) return;
  throw new CommandError(
    `ERR ${option} option of SORT denied due to insufficient ACL permissions.`,
  );
}

function elementsOf(value: Value | undefined): string[] {
  if (value === undefined) return [];
  if (value instanceof ListValue) return [...value];
  if (value instanceof SetValue) return [...orderedMembers(value)];
  if (!(value instanceof ZSetValue)) throw WRONG_TYPE;

  const members: string[] = [];
  value.order.forRange(0, value.size - 1, false, (member) => members.push(member));
  return members;
}

/** An element with its sort key. Rows are compared by `score`, then `text`, then `tieBreaker`. */
interface Row {
  element: string;
  score: number;
  text: string;
  tieBreaker: string;
}

function compare<Item extends string | number>(a: Item, b: Item): number {
  return a === b ? 0 : a < b ? -1 : 1;
}

function ascending(a: Row, b: Row): number {
  return compare(a.score, b.score) || compare(a.text, b.text) ||
    compare(a.tieBreaker, b.tieBreaker);
}

function scoreOf(weight: string | undefined): number {
  const score = weight === undefined ? 0 : parseDouble(weight.trim());
  if (score === undefined) throw NOT_A_SCORE;
  return score;
}

function orderByWeight({ db, engine }: Caller, value: Value | undefined, query: Query): string[] {
  const { by = ITSELF, isAlphabetic, direction } = query;
  const elements = elementsOf(value);
  // A replica must store the same result, and may have a set of texts in another order.
  const mayBeStored = query.target !== undefined || engine.script !== undefined;
  if (mayBeStored && value instanceof SetValue && value.encoding !== "intset") elements.sort();

  const weights = elements.map(compilePattern(db, by));
  const rows = elements.map((element, i): Row => {
    const weight = weights[i];
    if (!isAlphabetic) return { element, score: scoreOf(weight), text: "", tieBreaker: element };

    // Missing texts come first. Equal texts keep the order of the collection, in both directions.
    return { element, score: Number(weight !== undefined), text: weight ?? "", tieBreaker: "" };
  });

  rows.sort(direction === 1 ? ascending : (a, b) => ascending(b, a));
  return rows.map(({ element }) => element);
}

/** The order for a BY without a star: that of the collection. */
function orderAsStored({ engine }: Caller, value: Value | undefined, query: Query): string[] {
  const elements = elementsOf(value);
  if (value instanceof SetValue) {
    // A set has no order, so it is given one where the result can end up in the data.
    if (query.target === undefined && engine.script === undefined) return elements;
    elements.sort();
  }
  return query.direction === 1 ? elements : elements.reverse();
}

function project(db: Db, elements: string[], columns: string[]): (string | undefined)[] {
  if (columns.length === 0) return elements;
  const lookups = columns.map((pattern) => compilePattern(db, pattern));
  return elements.flatMap((element) => lookups.map((lookup) => lookup(element)));
}

function store(client: Caller, target: string, results: (string | undefined)[]): void {
  if (results.length === 0) return storeNothing(client, target);
  const { db, engine } = client;
  const list = new ListValue();
  for (const result of results) list.pushRight(result ?? "");

  db.put(target, list);
  db.touch(target, list);
  engine.pubsub.notify("l", "sortstore", target, db.index);
  engine.dirty += results.length - 1;
  client.int(results.length);
}

function sort(client: Caller, args: string[]): void {
  const query = OPTIONS.read(client, args, 2, { direction: 1, columns: [] });
  checkAccess(client, args, query);

  const { keepsOrder, page, columns, target } = query;
  const order = keepsOrder ? orderAsStored : orderByWeight;
  const elements = order(client, client.db.read(args[1]!), query);
  const results = project(client.db, elements.slice(page?.start, page?.end), columns);
  if (target !== undefined) return store(client, target, results);

  client.array(results.length);
  for (const result of results) client.bulkOrNull(result);
}

function sortKeys(args: string[]): number[] {
  const positions = [1];
  for (let i = 2; i < args.length - 1; i++) {
    const option = args[i]!.toLowerCase();
    // The argument of an option may be called "store" too.
    if (option === "store") positions[1] = ++i;
    else if (option === "by" || option === "get") i++;
  }
  return positions;
}

/** The table. */
export const SORT_COMMANDS: readonly CommandRow[] = [
  ["sort", -2, "wmkd", ONE_KEY, sort, "Sorts a list, set or sorted set", sortKeys],
  ["sort_ro", -2, "rkd", ONE_KEY, sort, "Sorts a list, set or sorted set, without storing"],
];
