/** Unions, intersections and differences of sorted sets. */
import {
  CommandError,
  SetValue,
  SYNTAX_ERROR,
  type Value,
  WRONG_TYPE,
  ZSetValue,
} from "../data/values.ts";
import { flag, onlyIf, OptionTable, valued } from "./_options.ts";
import { double, integer, natural } from "./args.ts";
import { type Caller, type CommandRow, NO_KEYS, ONE_KEY } from "./caller.ts";
import { countedKeys } from "./list.ts";
import { replyPairs, storeResult } from "./zset.ts";

const WEIGHT_NOT_FLOAT = new CommandError("ERR weight value is not a float");
const NEGATIVE_LIMIT = new CommandError("ERR LIMIT can't be negative");

/** A sorted set, or a set whose members all have the score 1. It reads the value without copying it. */
interface Source extends Iterable<[member: string, score: number]> {
  readonly size: number;
  get(member: string): number | undefined;
}

function sourceOf(value: Value | undefined): Source {
  if (value === undefined) return new Map<string, number>();
  if (value instanceof SetValue) {
    return {
      size: value.size,
      get: (member) => value.has(member) ? 1 : undefined,
      *[Symbol.iterator]() {
        for (const member of value.members()) yield [member, 1];
      },
    };
  }
  if (!(value instanceof ZSetValue)) throw WRONG_TYPE;
  return {
    size: value.size,
    get: (member) => value.score(member),
    *[Symbol.iterator]() {
      const { keys, values } = value.entries();
      for (let i = 0; i < keys.length; i++) yield [keys[i]!, values[i]!];
    },
  };
}

/** Opens the keys of `numkeys key…` at the start of some words. @throws the reply. */
function openSources({ db, engine }: Caller, words: string[]): Source[] {
  const count = integer(words[0]!);
  if (count >= words.length) throw SYNTAX_ERROR;
  if (count > 0) return words.slice(1, 1 + count).map((key) => sourceOf(db.read(key)));
  throw new CommandError(`ERR at least 1 input key is needed for '${engine.running.name}' command`);
}

/** The way from a member's scores in the sources to its score in the result. */
interface Aggregate {
  readonly weigh: (score: number, weight: number) => number;
  readonly merge: (a: number, b: number) => number;
  /** The first version of Redis that has it. */
  readonly since?: string;
}

/** Arithmetic on infinities can give NaN, which is not a score. */
function orZero(value: number): number {
  return Number.isNaN(value) ? 0 : value;
}

const SUM: Aggregate = { weigh: (score, weight) => score * weight, merge: (a, b) => orZero(a + b) };
const AGGREGATES = new Map<string, Aggregate>([
  ["count", { ...SUM, weigh: (_, weight) => weight, since: "8.8" }],
  ["max", { ...SUM, merge: (a, b) => b > a ? b : a }],
  ["min", { ...SUM, merge: (a, b) => b < a ? b : a }],
  ["sum", SUM],
]);

interface Query {
  readonly operation: Operation;
  readonly sources: Source[];
  readonly isStored: boolean;
  weights?: number[];
  aggregate: Aggregate;
  withScores?: boolean;
}

/** Computes the members of a result with their scores, in any order. */
type Operation = (query: Query) => Iterable<[member: string, score: number]>;

/** Returns the sources with their weights, from the smallest. The order shows in the rounding of sums. */
function termsOf({ sources, weights }: Query): { source: Source; weight: number }[] {
  return sources.map((source, i) => ({ source, weight: weights?.[i] ?? 1 }))
    .sort((a, b) => a.source.size - b.source.size);
}

function union(query: Query): Map<string, number> {
  const { weigh, merge } = query.aggregate;
  const totals = new Map<string, number>();
  for (const { source, weight } of termsOf(query)) {
    for (const [member, score] of source) {
      const share = orZero(weigh(score, weight));
      const total = totals.get(member);
      totals.set(member, total === undefined ? share : merge(total, share));
    }
  }
  return totals;
}

/** Starts with the smallest source, and lets each of the others narrow it. */
function intersection(query: Query): [string, number][] {
  const { weigh, merge } = query.aggregate;
  const [smallest, ...others] = termsOf(query);
  let entries = [...smallest!.source];
  for (const entry of entries) entry[1] = orZero(weigh(entry[1], smallest!.weight));

  // Unlike in a union, a later share that is NaN resets a sum, and MIN and MAX pass over it.
  for (const { source, weight } of others) {
    const shared: typeof entries = [];
    for (const [member, total] of entries) {
      const score = source.get(member);
      if (score !== undefined) shared.push([member, merge(total, weigh(score, weight))]);
    }
    entries = shared;
  }
  return entries;
}

function* difference({ sources: [first, ...others] }: Query): Generator<[string, number]> {
  for (const entry of first!) {
    if (others.every((source) => source.get(entry[0]) === undefined)) yield entry;
  }
}

function parseAggregate(text: string, { engine }: Caller): Aggregate {
  const aggregate = AGGREGATES.get(text.toLowerCase());
  if (aggregate === undefined || (aggregate.since && !engine.has(aggregate.since))) {
    throw SYNTAX_ERROR;
  }
  return aggregate;
}

function mergesScores({ operation }: Query): boolean {
  return operation !== difference;
}

const OPTIONS = new OptionTable<Query>({
  aggregate: onlyIf(mergesScores, valued("aggregate", parseAggregate)),
  weights: onlyIf(mergesScores, {
    operands: ({ sources }) => sources.length,
    apply: (query, texts) => query.weights = texts.map((text) => double(text, WEIGHT_NOT_FLOAT)),
  }),
  withscores: onlyIf(({ isStored }) => !isStored, flag("withScores", true)),
});

function readQuery(
  client: Caller,
  words: string[],
  operation: Operation,
  isStored: boolean,
): Query {
  const sources = openSources(client, words);
  const defaults = { operation, sources, isStored, aggregate: SUM };
  return OPTIONS.read(client, words, 1 + sources.length, defaults);
}

function show(client: Caller, args: string[], operation: Operation): void {
  const query = readQuery(client, args.slice(1), operation, false);
  const entries = [...operation(query)].sort((a, b) => a[1] - b[1] || (a[0] < b[0] ? -1 : 1));

  const members = entries.map(([member]) => member);
  const scores = entries.map(([, score]) => score);
  replyPairs(client, members, scores, query.withScores ?? false);
}

function store(client: Caller, args: string[], operation: Operation): void {
  const { config, running } = client.engine;
  const query = readQuery(client, args.slice(2), operation, true);
  const maxCompactLength = config.number("zset-max-listpack-value");

  const result = new ZSetValue(operation === union ? query.sources[0]!.size : 0);
  for (const [member, score] of operation(query)) {
    result.big ||= member.length > maxCompactLength;
    result.set(member, score);
  }
  storeResult(client, args[1]!, result, running.name);
}

const COUNT_OPTIONS = new OptionTable<{ limit?: number }>({
  limit: valued("limit", (text) => natural(text, NEGATIVE_LIMIT)),
});

function zintercard(client: Caller, args: string[]): void {
  const sources = openSources(client, args.slice(1)).sort((a, b) => a.size - b.size);
  const { limit } = COUNT_OPTIONS.read(client, args, 2 + sources.length, {});

  let found = 0;
  for (const [member] of sources[0]!) {
    if (sources.some((source) => source.get(member) === undefined)) continue;
    if (++found === limit) break;
  }
  client.int(found);
}

const storeKeys = (args: string[]): number[] | undefined => {
  const sources = countedKeys(2)(args);
  return sources === undefined ? undefined : [1, ...sources];
};
const sourceKeys = countedKeys(1);

/** The table. */
export const ZSET_ALGEBRA_COMMANDS: readonly CommandRow[] = [
  [
    "zunion",
    -3,
    "rk",
    NO_KEYS,
    (c, a) => show(c, a, union),
    "Members of any of the sorted sets",
    sourceKeys,
  ],
  [
    "zinter",
    -3,
    "rk",
    NO_KEYS,
    (c, a) => show(c, a, intersection),
    "Members that all sorted sets share",
    sourceKeys,
  ],
  [
    "zdiff",
    -3,
    "rk",
    NO_KEYS,
    (c, a) => show(c, a, difference),
    "Members of the first sorted set only",
    sourceKeys,
  ],
  [
    "zunionstore",
    -4,
    "wmk",
    ONE_KEY,
    (c, a) => store(c, a, union),
    "Stores the members of any of the sorted sets",
    storeKeys,
  ],
  [
    "zinterstore",
    -4,
    "wmk",
    ONE_KEY,
    (c, a) => store(c, a, intersection),
    "Stores the members that all sorted sets share",
    storeKeys,
  ],
  [
    "zdiffstore",
    -4,
    "wmk",
    ONE_KEY,
    (c, a) => store(c, a, difference),
    "Stores the members of the first sorted set only",
    storeKeys,
  ],
  [
    "zintercard",
    -3,
    "rk",
    NO_KEYS,
    zintercard,
    "Number of members that all sorted sets share",
    sourceKeys,
  ],
];
