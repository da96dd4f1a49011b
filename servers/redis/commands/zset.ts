/** Commands on sorted sets. */
import { type Caller, type CommandRow, NO_KEYS, ONE_KEY, TWO_KEYS } from "./caller.ts";
import { clampRange, double, integer, natural, type Span, timeout } from "./args.ts";
import { multiPopArguments, popFirst, shrunk, storeNothing } from "./_collections.ts";
import { randomEntries } from "./hash.ts";
import { countedKeys } from "./list.ts";
import { formatDouble, parseDouble } from "../data/numbers.ts";
import { scanTable, takeFlag } from "./_scan.ts";
import { CommandError, NOT_FLOAT, SYNTAX_ERROR, ZSetValue } from "../data/values.ts";

const MIN_MAX_FLOAT = new CommandError("ERR min or max is not a float");
const MIN_MAX_LEX = new CommandError("ERR min or max not valid string range item");
const NAN_SCORE = new CommandError("ERR resulting score is not a number (NaN)");

interface ScoreBound {
  value: number;
  exclusive: boolean;
}

function scoreBound(text: string): ScoreBound {
  const exclusive = text.startsWith("(");
  const value = parseDouble(exclusive ? text.slice(1) : text);
  if (value === undefined) throw MIN_MAX_FLOAT;
  return { value, exclusive };
}

function spanByScore(zset: ZSetValue, min: ScoreBound, max: ScoreBound): Span {
  const { order } = zset;
  const first = order.countWhile((score) => min.exclusive ? score <= min.value : score < min.value);
  const last = order.countWhile((score) => max.exclusive ? score < max.value : score <= max.value) -
    1;
  return { first, last };
}

type LexBound = { kind: "-" | "+" } | { kind: "[" | "("; text: string };

function lexBound(text: string): LexBound {
  if (text === "-" || text === "+") return { kind: text };
  const mark = text[0];
  if (mark !== "[" && mark !== "(") throw MIN_MAX_LEX;
  return { kind: mark, text: text.slice(1) };
}

/** How many members are below a bound; `orEqual` counts members equal to it. */
function countBelow(zset: ZSetValue, bound: LexBound, orEqual: boolean): number {
  if (!("text" in bound)) return bound.kind === "-" ? 0 : zset.size;
  const { text } = bound;
  return zset.order.countWhile((score, member) =>
    // The bound of the tree's first child is below every member.
    (score === -Infinity && member === "") || (orEqual ? member <= text : member < text)
  );
}

function spanByLex(zset: ZSetValue, min: LexBound, max: LexBound): Span {
  return {
    first: countBelow(zset, min, min.kind === "("),
    last: countBelow(zset, max, max.kind === "[") - 1,
  };
}

function created(client: Caller, key: string, zset: ZSetValue | undefined): ZSetValue {
  if (zset !== undefined) return zset;
  const fresh = new ZSetValue();
  client.db.put(key, fresh);
  return fresh;
}

/** The options of ZADD, as bits. */
export const NX = 1;
export const XX = 2;
const GT = 4;
const LT = 8;
export const CH = 16;
const INCR = 32;
const ADD_OPTIONS = new Map([
  ["nx", NX],
  ["xx", XX],
  ["gt", GT],
  ["lt", LT],
  ["ch", CH],
  ["incr", INCR],
]);

/** Options of which at most one may be given, and the reply otherwise. */
const EXCLUSIVE_OPTIONS = [
  [NX | XX, new CommandError("ERR XX and NX options at the same time are not compatible")],
  [
    NX | GT | LT,
    new CommandError("ERR GT, LT, and/or NX options at the same time are not compatible"),
  ],
] as const;

/**
 * Reads a score. A number that a double can hold only as infinity or as zero is refused, except in an
 * append-only file, which may hold such numbers.
 */
function scoreOf(client: Caller, text: string): number {
  const score = double(text);
  const isOutOfRange = score === 0
    ? /^[^e]*[1-9]/i.test(text)
    : !Number.isFinite(score) && /\d/.test(text);
  if (isOutOfRange && !client.engine.loading) throw NOT_FLOAT;
  return score;
}

/** Whether the options let a member go from one score, or from none, to another. */
function permits(options: number, before: number | undefined, after: number): boolean {
  if (before === undefined) return (options & XX) === 0;
  const forbidding = NX | (after <= before ? GT : 0) | (after >= before ? LT : 0);
  return (options & forbidding) === 0;
}

/** Gives a member a score. `place` is the result of `find()` for it. */
function setScore(
  { engine: { config } }: Caller,
  zset: ZSetValue,
  place: number,
  member: string,
  score: number,
): void {
  if (zset.setAt(place, member, score)) {
    zset.big ||= zset.size > config.number("zset-max-listpack-entries") ||
      member.length > config.number("zset-max-listpack-value");
  }
  dropSignOfZero(zset, member, score);
}

/** In Redis, a sorted set with the encoding `listpack` turns a score of -0 into 0. */
function dropSignOfZero(zset: ZSetValue, member: string, score: number): void {
  if (zset.big || !Object.is(score, -0)) return;

  // To `set()`, the two zeros are the same score.
  zset.delete(member);
  zset.set(member, 0);
}

function afterScoring(
  { db, engine }: Caller,
  key: string,
  zset: ZSetValue,
  event: string,
  count: number,
): void {
  db.touch(key, zset);
  engine.dirty += count - 1;
  engine.pubsub.notify("z", event, key, db.index);
}

/** ZINCRBY, and ZADD with INCR. */
function increment(client: Caller, key: string, by: number, member: string, options: number): void {
  const existing = client.db.writeZSet(key);
  const place = existing?.find(member) ?? -1;
  const before = place < 0 ? undefined : existing!.scoreAt(place);
  const after = before === undefined ? by : before + by;
  if (!permits(options, before, after)) return client.null();
  if (Number.isNaN(after)) throw NAN_SCORE;

  if (after !== before) {
    const zset = created(client, key, existing);
    setScore(client, zset, place, member, after);
    afterScoring(client, key, zset, "zincr", 1);
  }
  client.double(after);
}

function zincrby(client: Caller, args: string[]): void {
  increment(client, args[1]!, scoreOf(client, args[2]!), args[3]!, 0);
}

/** Sets the scores of the pairs from `args[first]` on. */
function addPairs(client: Caller, args: string[], first: number, options: number): void {
  // One bad score refuses the whole command, so all are read before the first change.
  const scores: number[] = [];
  for (let at = first; at < args.length; at += 2) scores.push(scoreOf(client, args[at]!));
  client.int(addScores(client, args[1]!, scores, (i) => args[first + 2 * i + 1]!, options));
}

/** Gives each score to its member as ZADD does, and returns the count that it replies with. */
export function addScores(
  client: Caller,
  key: string,
  scores: number[],
  memberAt: (index: number) => string,
  options: number,
): number {
  const existing = client.db.writeZSet(key);
  if (existing === undefined && options & XX) return 0;
  const zset = created(client, key, existing);
  const sizeBefore = zset.size;

  let changes = 0;
  for (let i = 0; i < scores.length; i++) {
    const score = scores[i]!;
    const member = memberAt(i);
    const place = zset.find(member);
    const before = place < 0 ? undefined : zset.scoreAt(place);
    if (score === before || !permits(options, before, score)) continue;
    setScore(client, zset, place, member, score);
    changes++;
  }

  if (changes > 0) afterScoring(client, key, zset, "zadd", changes);
  return options & CH ? changes : zset.size - sizeBefore;
}

/** The bit of an option, or 0. Options begin with a letter, which rules out most scores at once. */
function addOptionOf(word: string | undefined): number {
  return word === undefined || word < "A" ? 0 : ADD_OPTIONS.get(word.toLowerCase()) ?? 0;
}

function zadd(client: Caller, args: string[]): void {
  let options = 0;
  let first = 2;
  while (addOptionOf(args[first]) !== 0) options |= addOptionOf(args[first++]);
  const pairs = (args.length - first) / 2;
  if (pairs === 0 || !Number.isInteger(pairs)) throw SYNTAX_ERROR;

  for (const [exclusive, error] of options === 0 ? [] : EXCLUSIVE_OPTIONS) {
    const given = options & exclusive;
    const hasSeveralBits = (given & given - 1) !== 0;
    if (hasSeveralBits) throw error;
  }

  if ((options & INCR) === 0) return addPairs(client, args, first, options);
  if (pairs > 1) throw new CommandError("ERR INCR option supports a single increment-element pair");
  increment(client, args[1]!, scoreOf(client, args[first]!), args[first + 1]!, options);
}

function afterRemoval(client: Caller, key: string, zset: ZSetValue, event: string): void {
  const { db, engine } = client;
  engine.pubsub.notify("z", event, key, db.index);
  shrunk(client, key, zset, zset.size);
}

function zrem(client: Caller, args: string[]): void {
  const zset = client.db.writeZSet(args[1]!);
  if (zset === undefined) return client.int(0);
  let count = 0;
  for (let i = 2; i < args.length; i++) if (zset.delete(args[i]!)) count++;
  if (count > 0) {
    afterRemoval(client, args[1]!, zset, "zrem");
    client.engine.dirty += count - 1;
  }
  client.int(count);
}

function removeSpan(client: Caller, key: string, zset: ZSetValue, span: Span, event: string): void {
  const doomed: string[] = [];
  zset.order.forRange(span.first, span.last, false, (member) => doomed.push(member));
  for (const member of doomed) zset.delete(member);
  if (doomed.length > 0) {
    afterRemoval(client, key, zset, event);
    client.engine.dirty += doomed.length - 1;
  }
  client.int(doomed.length);
}

function zremrange(client: Caller, args: string[], by: "rank" | "score" | "lex"): void {
  const key = args[1]!;
  const find = rangeFinder(by, args[2]!, args[3]!);
  const zset = client.db.writeZSet(key);
  if (zset === undefined) return client.int(0);
  removeSpan(client, key, zset, find(zset), `zremrangeby${by}`);
}

function rangeFinder(
  by: "rank" | "score" | "lex",
  from: string,
  to: string,
): (zset: ZSetValue) => Span {
  if (by === "rank") {
    const start = integer(from);
    const stop = integer(to);
    return (zset) => clampRange(start, stop, zset.size);
  }
  if (by === "score") {
    const min = scoreBound(from);
    const max = scoreBound(to);
    return (zset) => spanByScore(zset, min, max);
  }
  const min = lexBound(from);
  const max = lexBound(to);
  return (zset) => spanByLex(zset, min, max);
}

/** The clauses of a command of the ZRANGE family. */
interface RangeQuery {
  by?: "rank" | "score" | "lex";
  reverse?: boolean;
  withScores?: boolean;
  /** A negative count means all. */
  limit?: { offset: number; count: number };
}

/** The keywords that take no value, and the clause that each stands for. */
const RANGE_KEYWORDS = new Map<string, RangeQuery>([
  ["byscore", { by: "score" }],
  ["bylex", { by: "lex" }],
  ["rev", { reverse: true }],
  ["withscores", { withScores: true }],
]);

const LIMIT_WITH_RANKS = new CommandError(
  "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX",
);
const SCORES_WITH_LEX = new CommandError(
  "ERR syntax error, WITHSCORES not supported in combination with BYLEX",
);

/** Adds the clauses in `words` to those that the command's name implies, which cannot be restated. */
function readRangeQuery(words: string[], implied: RangeQuery): RangeQuery {
  const query = { ...implied };
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!.toLowerCase();
    if (word === "limit" && at + 2 < words.length) {
      query.limit = { offset: integer(words[at + 1]!), count: integer(words[at + 2]!) };
      at += 2;
      continue;
    }

    const clause = RANGE_KEYWORDS.get(word);
    const settled = clause?.withScores ? implied : query;
    if (!clause || Object.keys(clause).some((field) => field in settled)) throw SYNTAX_ERROR;
    Object.assign(query, clause);
  }
  return query;
}

/** The members and scores that a query selects, in the order of the reply. */
function selectRange(
  client: Caller,
  [key, start, stop]: string[],
  { by = "rank", reverse = false, withScores, limit }: RangeQuery,
): { members: string[]; scores: number[] } {
  const isRanked = by === "rank";
  if (isRanked && limit !== undefined && limit.count !== -1) throw LIMIT_WITH_RANKS;
  if (by === "lex" && withScores) throw SCORES_WITH_LEX;

  // Ranks count in the direction of the reply. Other bounds find ascending ranks, to be mirrored.
  const isMirrored = reverse && !isRanked;
  const find = isMirrored ? rangeFinder(by, stop!, start!) : rangeFinder(by, start!, stop!);
  const { offset, count } = limit !== undefined && !isRanked ? limit : { offset: 0, count: -1 };
  const zset = client.db.readZSet(key!);
  const members: string[] = [];
  const scores: number[] = [];
  if (zset === undefined || offset < 0) return { members, scores };

  const span = find(zset);
  const first = (isMirrored ? zset.size - 1 - span.last : span.first) + offset;
  const length = Math.min(span.last - span.first + 1 - offset, count < 0 ? Infinity : count);
  if (length <= 0) return { members, scores };

  zset.order.forRange(first, first + length - 1, reverse, (member, score) => {
    members.push(member);
    scores.push(score);
  });
  return { members, scores };
}

/** ZRANGE, and the older commands whose names imply some of its clauses. */
function zrange(client: Caller, args: string[], implied: RangeQuery): void {
  const query = readRangeQuery(args.slice(4), implied);
  const { members, scores } = selectRange(client, args.slice(1, 4), query);
  replyPairs(client, members, scores, query.withScores ?? false);
}

function zrangestore(client: Caller, args: string[]): void {
  const query = readRangeQuery(args.slice(5), { withScores: false });
  const { members, scores } = selectRange(client, args.slice(2, 5), query);

  const result = new ZSetValue();
  for (const [index, member] of members.entries()) {
    setScore(client, result, result.find(member), member, scores[index]!);
  }
  storeResult(client, args[1]!, result, "zrangestore");
}

/** Replies with members, and with their scores if asked. */
export function replyPairs(
  client: Caller,
  members: string[],
  scores: number[],
  withScores: boolean,
): void {
  const nested = withScores && client.resp === 3;
  client.array(withScores && !nested ? members.length * 2 : members.length);
  for (let i = 0; i < members.length; i++) {
    if (nested) client.array(2);
    client.bulk(members[i]!);
    if (withScores) client.double(scores[i]!);
  }
}

export function storeResult(client: Caller, key: string, result: ZSetValue, event: string): void {
  const { db, engine } = client;
  if (result.size > engine.config.number("zset-max-listpack-entries")) result.big = true;
  if (result.size === 0) return storeNothing(client, key);

  if (!result.big) {
    const { keys, values } = result.entries();
    const signed = keys.filter((_, i) => Object.is(values[i], -0));
    for (const member of signed) dropSignOfZero(result, member, -0);
  }

  db.put(key, result);
  db.touch(key, result);
  engine.pubsub.notify("z", event, key, db.index);
  client.int(result.size);
}

function zcount(client: Caller, args: string[], by: "score" | "lex"): void {
  const find = rangeFinder(by, args[2]!, args[3]!);
  const zset = client.db.readZSet(args[1]!);
  if (zset === undefined) return client.int(0);
  const span = find(zset);
  client.int(Math.max(0, span.last - span.first + 1));
}

function zrank(client: Caller, args: string[], reverse: boolean): void {
  const withScore = args.length === 4 && args[3]!.toLowerCase() === "withscore";
  if (args.length > 4) {
    const { name } = client.engine.running;
    throw new CommandError(`ERR wrong number of arguments for '${name}' command`);
  }
  if (args.length === 4 && !withScore) throw SYNTAX_ERROR;

  const zset = client.db.readZSet(args[1]!);
  const score = zset?.score(args[2]!);
  if (zset === undefined || score === undefined) {
    return withScore ? client.nullArray() : client.null();
  }
  const rank = zset.order.rank(score, args[2]!);
  if (withScore) client.array(2);
  client.int(reverse ? zset.size - 1 - rank : rank);
  if (withScore) client.double(score);
}

function zmscore(client: Caller, args: string[]): void {
  const zset = client.db.readZSet(args[1]!);
  client.array(args.length - 2);
  for (let i = 2; i < args.length; i++) {
    const score = zset?.score(args[i]!);
    if (score === undefined) client.null();
    else client.double(score);
  }
}

function zscore(client: Caller, args: string[]): void {
  const score = client.db.readZSet(args[1]!)?.score(args[2]!);
  if (score === undefined) client.null();
  else client.double(score);
}

/** Takes up to `count` members from one end. */
function take(zset: ZSetValue, count: number, highest: boolean): [string[], number[]] {
  const members: string[] = [];
  const scores: number[] = [];
  zset.order.forRange(0, count - 1, highest, (member, score) => {
    members.push(member);
    scores.push(score);
  });
  for (const member of members) zset.delete(member);
  return [members, scores];
}

function zpop(client: Caller, args: string[], highest: boolean): void {
  if (args.length > 3) throw SYNTAX_ERROR;
  const key = args[1]!;
  const counted = args.length === 3;
  const count = counted ? natural(args[2]!) : 1;
  const zset = client.db.writeZSet(key);
  if (zset === undefined || count === 0) return client.array(0);
  const [members, scores] = take(zset, count, highest);
  if (counted) replyPairs(client, members, scores, true);
  else {
    client.array(2);
    client.bulk(members[0]!);
    client.double(scores[0]!);
  }
  afterRemoval(client, key, zset, highest ? "zpopmax" : "zpopmin");
  client.engine.dirty += members.length - 1;
}

function bzpop(client: Caller, args: string[], highest: boolean): void {
  const { db, engine } = client;
  const wait = timeout(args[args.length - 1]!);
  const keys = args.slice(1, -1);
  popFirst(client, keys, ZSetValue, wait, (key) => {
    const zset = db.writeZSet(key);
    if (zset === undefined) return false;
    const [members, scores] = take(zset, 1, highest);
    client.array(3);
    client.bulk(key);
    client.bulk(members[0]!);
    client.double(scores[0]!);
    engine.running.rewritten = [[highest ? "ZPOPMAX" : "ZPOPMIN", key]];
    afterRemoval(client, key, zset, highest ? "zpopmax" : "zpopmin");
    return true;
  });
}

function isMax(word: string): boolean {
  const end = word.toLowerCase();
  if (end !== "min" && end !== "max") throw SYNTAX_ERROR;
  return end === "max";
}

function zmpop(client: Caller, args: string[], blocking: boolean): void {
  const { db, engine } = client;
  const { keys, end: highest, count, wait } = multiPopArguments(client, args, blocking, isMax);
  popFirst(client, keys, ZSetValue, wait, (key) => {
    const zset = db.writeZSet(key);
    if (zset === undefined) return false;
    const [members, scores] = take(zset, count, highest);
    client.array(2);
    client.bulk(key);
    client.array(members.length);
    members.forEach((member, i) => {
      client.array(2);
      client.bulk(member);
      client.double(scores[i]!);
    });
    engine.running.rewritten = [[highest ? "ZPOPMAX" : "ZPOPMIN", key, String(members.length)]];
    afterRemoval(client, key, zset, highest ? "zpopmax" : "zpopmin");
    return true;
  });
}

function zrandmember(client: Caller, args: string[]): void {
  const read = () => client.db.readZSet(args[1]!)?.entries();
  randomEntries(client, args, "withscores", read, (score) => client.double(score));
}

function zscan(client: Caller, args: string[]): void {
  const rest = args.slice(3);
  const noScores = takeFlag(rest, "noscores");
  scanTable(
    client,
    args[2]!,
    rest,
    () => client.db.readZSet(args[1]!),
    (zset, visit: (member: string, score: number) => void) => {
      zset.order.forRange(0, zset.size - 1, false, visit);
    },
    (found, member, score) =>
      noScores ? found.push(member) : found.push(member, formatDouble(score)),
  );
}

/** The table. */
export const ZSET_COMMANDS: readonly CommandRow[] = [
  ["zadd", -4, "wmF", ONE_KEY, zadd, "Adds members to a sorted set or changes their scores"],
  ["zincrby", 4, "wmF", ONE_KEY, zincrby, "Adds to the score of a member"],
  ["zrem", -3, "wF", ONE_KEY, zrem, "Removes members of a sorted set"],
  [
    "zremrangebyrank",
    4,
    "w",
    ONE_KEY,
    (c, a) => zremrange(c, a, "rank"),
    "Removes members by rank",
  ],
  [
    "zremrangebyscore",
    4,
    "w",
    ONE_KEY,
    (c, a) => zremrange(c, a, "score"),
    "Removes members by score",
  ],
  ["zremrangebylex", 4, "w", ONE_KEY, (c, a) => zremrange(c, a, "lex"), "Removes members by name"],
  [
    "zrange",
    -4,
    "r",
    ONE_KEY,
    (c, a) => zrange(c, a, {}),
    "Members by rank, score or name",
  ],
  [
    "zrangestore",
    -5,
    "wm",
    TWO_KEYS,
    zrangestore,
    "Stores members by rank, score or name",
  ],
  [
    "zrevrange",
    -4,
    "r",
    ONE_KEY,
    (c, a) => zrange(c, a, { by: "rank", reverse: true }),
    "Members by rank, downward",
  ],
  [
    "zrangebyscore",
    -4,
    "r",
    ONE_KEY,
    (c, a) => zrange(c, a, { by: "score", reverse: false }),
    "Members by score",
  ],
  [
    "zrevrangebyscore",
    -4,
    "r",
    ONE_KEY,
    (c, a) => zrange(c, a, { by: "score", reverse: true }),
    "Members by score, downward",
  ],
  [
    "zrangebylex",
    -4,
    "r",
    ONE_KEY,
    (c, a) => zrange(c, a, { by: "lex", reverse: false }),
    "Members by name",
  ],
  [
    "zrevrangebylex",
    -4,
    "r",
    ONE_KEY,
    (c, a) => zrange(c, a, { by: "lex", reverse: true }),
    "Members by name, downward",
  ],
  ["zcount", 4, "rF", ONE_KEY, (c, a) => zcount(c, a, "score"), "Number of members by score"],
  ["zlexcount", 4, "rF", ONE_KEY, (c, a) => zcount(c, a, "lex"), "Number of members by name"],
  [
    "zcard",
    2,
    "rF",
    ONE_KEY,
    (c, a) => c.int(c.db.readZSet(a[1]!)?.size ?? 0),
    "Number of members of a sorted set",
  ],
  ["zscore", 3, "rF", ONE_KEY, zscore, "Score of a member"],
  ["zmscore", -3, "rF", ONE_KEY, zmscore, "Scores of members"],
  ["zrank", -3, "rF", ONE_KEY, (c, a) => zrank(c, a, false), "Rank of a member"],
  ["zrevrank", -3, "rF", ONE_KEY, (c, a) => zrank(c, a, true), "Rank of a member from the highest"],
  ["zpopmin", -2, "wF", ONE_KEY, (c, a) => zpop(c, a, false), "Takes the lowest members"],
  ["zpopmax", -2, "wF", ONE_KEY, (c, a) => zpop(c, a, true), "Takes the highest members"],
  [
    "bzpopmin",
    -3,
    "wbF",
    [1, -2, 1],
    (c, a) => bzpop(c, a, false),
    "Takes the lowest member, waiting for one",
  ],
  [
    "bzpopmax",
    -3,
    "wbF",
    [1, -2, 1],
    (c, a) => bzpop(c, a, true),
    "Takes the highest member, waiting for one",
  ],
  [
    "zmpop",
    -4,
    "wk",
    NO_KEYS,
    (c, a) => zmpop(c, a, false),
    "Takes members of the first sorted set that has any",
    countedKeys(1),
  ],
  [
    "bzmpop",
    -5,
    "wkb",
    NO_KEYS,
    (c, a) => zmpop(c, a, true),
    "Takes members of a sorted set, waiting for some",
    countedKeys(2),
  ],
  ["zrandmember", -2, "r", ONE_KEY, zrandmember, "Random members of a sorted set"],
  ["zscan", -3, "r", ONE_KEY, zscan, "Walks over the members of a sorted set"],
];
