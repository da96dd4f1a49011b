/**
 * The commands of a region, one at a time. A script has a command on each line, and after `=>` what it answers.
 * Timestamps are small numbers, and a key is a letter. A mutation is `a=1` (put), `a=1@5` (until the millisecond 5),
 * `a-` (delete) or `a?` (check), with `#7` if the key must have that version.
 */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { bytes as BYTES, choice, decode, encode, list, uint } from "./_codec.ts";
import { COMMANDS } from "./_commands.ts";
import { ALL_KEYS, covers, EMPTY, holds, isEmpty, textOf } from "./_keys.ts";
import { read, write } from "./_region_calls.ts";
import * as requests from "./_requests.ts";
import { history, LATEST, readHead } from "./_rows.ts";
import { MemoryRegions } from "./_test_regions.ts";
import { bytes } from "./store/_test_lists.ts";
import type { RegionWriter, Span } from "./store/contract.ts";
import { ShardedError } from "./store/sharded_error.ts";

function spanOf(text: string): Span {
  const [start, end] = text.split("..").map(bytes);
  return { start: start!, end: end! };
}

function mutationOf(word: string): requests.Mutation {
  const [, key, sign, value, expiresAt, expected] = /^(\w+)([-=?])(\w*)(?:@(\d+))?(?:#(\d+))?$/
    .exec(word)!;
  return {
    type: sign === "=" ? "put" : sign === "-" ? "delete" : "check",
    key: bytes(key!),
    value: bytes(value!),
    expiresAt: Number(expiresAt ?? 0),
    expected: expected === undefined ? undefined : Number(expected),
  };
}

const problemsText = (problems: readonly requests.Problem[]) =>
  problems.map(({ reason, key, commitTs, lock }) =>
    [reason, textOf(key), commitTs || lock?.startTs].filter(Boolean).join(":")
  ).join(" ") || "ok";

const foundText = ({ entry, locked }: requests.Found) =>
  locked
    ? `${textOf(locked.key)}!${locked.lock.startTs}`
    : entry
    ? `${textOf(entry.key)}=${textOf(entry.value.subarray(0, 9))}#${entry.version}`
    : "none";

const statesText = (states: readonly requests.KeyState[]) =>
  states.map(({ state, commitTs }) => commitTs ? `${state}:${commitTs}` : state).join(" ");

class Script {
  readonly regions = new MemoryRegions();

  call<Request, Response>(
    { id, request, response }: requests.Command<Request, Response>,
    value: Request,
    stamp = 0,
  ): Response {
    const run = id < requests.PREWRITE.id ? COMMANDS.read : COMMANDS.apply;
    return decode(
      id,
      response,
      this.regions.within((region) => run(region, encode(id, request, value), stamp)),
    );
  }

  /** The timestamps of a key's versions, then its fence and the safe point at which it is due. */
  #dump(region: RegionWriter, key: Uint8Array): string {
    const { newest, fenceTs, historyTs } = readHead(region, key);
    const versions = [...newest ? [newest] : [], ...history(region, key, 0, LATEST)];
    return [
      ...versions.map(({ commitTs }) => commitTs),
      fenceTs && `fence:${fenceTs}`,
      historyTs && `due:${historyTs}`,
    ]
      .filter(Boolean).join(" ");
  }

  answer(line: string): string {
    const [verb, ...words] = line.split(" ");
    const [startTs, laterTs] = words.filter((word) => /^\d/.test(word)).map(Number) as [
      number,
      number,
    ];
    const keys = words.filter((word) => /^[a-z]$/.test(word)).map(bytes);
    const spans = words.filter((word) => word.includes("..")).map(spanOf);
    const mutations = words.filter((word) => /^\w+[-=?]/.test(word)).map(mutationOf);
    const writes = {
      startTs,
      mutations,
      isBlind: words.includes("blind"),
      isNamedByStart: words.includes("named"),
    };
    const attempts = keys.map((key) => ({ key, startTs, writer: startTs }));
    const resumed = (resume?: Uint8Array) => resume ? ` ..${textOf(resume)}` : "";
    switch (verb) {
      case "once": {
        const request = { writes, writer: startTs, reads: { keys, spans } };
        return problemsText(this.call(requests.COMMIT_AT_ONCE, request, laterTs).problems);
      }
      case "lock": {
        const lock = { startTs, primary: mutations[0]!.key, sinceTs: startTs, ttlMs: 1 };
        return problemsText(this.call(requests.PREWRITE, { writes, lock }));
      }
      case "commit":
        return statesText(
          this.call(requests.COMMIT, attempts.map((one) => ({ ...one, commitTs: laterTs }))),
        );
      case "rollback":
        return statesText(this.call(requests.ROLLBACK, attempts));
      case "status":
        return statesText(this.call(requests.STATUS, attempts));
      case "get":
        return this.call(requests.GET, { keys, readTs: startTs, nowTs: startTs })?.map(foundText)
          .join(" ") ?? "too_old";
      case "scan": {
        const request = {
          span: spans[0]!,
          reverse: words.includes("reverse"),
          limit: laterTs ?? 99,
          readTs: startTs,
        };
        const page = this.call(requests.SCAN, request);
        return page ? page.found.map(foundText).join(" ") + resumed(page.resume) : "too_old";
      }
      case "validate":
        return problemsText(
          this.call(requests.VALIDATE, { keys, span: spans[0], startTs, commitTs: laterTs })
            .problems,
        );
      case "survey": {
        const { locks, garbage, dueTs } = this.call(requests.SURVEY, {
          span: ALL_KEYS,
          untilTs: startTs,
        });
        const listed = [...locks.map(({ key }) => `${textOf(key)}!`), ...garbage.map(textOf)];
        return [...listed, dueTs === LATEST ? "never" : `due:${dueTs}`].join(" ");
      }
      case "collect":
        return `${this.call(requests.COLLECT, { keys, safePoint: startTs })}`;
      case "rows":
        return `${this.regions.rows.size}`;
      default:
        return this.regions.within((region) => this.#dump(region, keys[0]!));
    }
  }
}

const SCRIPTS: Record<string, string> = {
  "a read sees the version at its timestamp": `
    once 9 10 a=1 b=1 => ok
    once 19 20 a=2 b- => ok
    once 29 30 a=3 => ok
    get 9 a b => none none
    get 10 a b => a=1#10 b=1#10
    get 20 a b => a=2#20 none
    get 30 a c => a=3#30 none
    versions a => 30 20 10 due:20
    once 39 40 named c=1 => ok
    get 39 c => none
    get 40 c => c=1#39`,
  "a value ends at its expiry time, and then counts as missing": `
    once 9 10 a=1@2 => ok
    get 1999 a => a=1#10
    get 2000 a => none
    once 1998 1999 a=2#0 => check:a
    once 1999 2000 a=2#10 => check:a
    once 1999 2000 a=2#0 => ok`,
  "a write conflicts with a later commit, unless it is blind": `
    once 9 10 a=1 => ok
    once 10 11 b=1 a=2 => written:a:10
    lock 10 b=1 a=2 => written:a:10
    get 99 b => none
    once 5 12 blind a=2 => ok
    once 13 14 a=3#10 b=1#1 => check:a check:b
    once 13 14 b=1#0 a?#12 => ok
    versions a => 12 10 due:12`,
  "a lock hides a key from later reads and stops other writers": `
    once 9 10 a=1 b=1 => ok
    lock 20 a=2 b? => ok
    lock 20 a=2 b? => ok
    get 19 a b => a=1#10 b=1#10
    get 20 a b => a!20 b=1#10
    lock 21 b=3 => locked:b:20
    once 21 22 blind a=3 => locked:a:20
    status 20 a b c => locked locked missing
    status 21 a => missing
    commit 21 25 a => missing
    commit 20 30 a a b => locked committed:30 locked
    lock 20 a=2 => ok
    get 30 a b => a=2#30 b=1#10
    versions b => 10 30 fence:30 due:30
    status 20 b => committed:30
    lock 25 b=3 => written:b:30
    once 39 40 b=4 => ok
    get 35 b => b=1#10
    status 9 a b => committed:10 committed:10
    status 8 a => missing`,
  "a rollback fences a key off, also before the lock arrives": `
    lock 20 a=1 => ok
    rollback 19 a => missing
    status 20 a => locked
    rollback 20 a a b => locked rolled_back missing
    commit 20 30 a => rolled_back
    lock 20 b=1 => written:b:20
    once 20 31 b=1 => written:b:20
    status 21 b => missing
    once 20 31 c=1 b=1 => ok
    rollback 20 c => committed:31
    versions c => 31`,
  "validation finds later commits, and locks that may commit first": `
    once 9 10 a=1 => ok
    lock 20 b=1 c? => ok
    validate 10 20 a b c => ok
    validate 9 20 a b c => read:a:10
    validate 10 21 a b c => locked:b:20
    validate 20 21 a b c => ok
    validate 9 21 a.. => read:a:10 locked:b:20
    validate 9 21 ..b => read:a:10
    once 9 15 x=1 a => read:a:10
    once 9 15 x=1 c.. ..b => read:a:10
    once 10 15 x=1 a ..d => ok
    once 16 17 y=1 ${"m..n ".repeat(17)}=> too_long
    once 16 17 y=1 ${"m..n ".repeat(16)}=> ok`,
  "a scan passes over deleted keys and old versions, and says where to go on": `
    once 9 10 a=1 b=1 c=1 d=1 e=1 => ok
    ${
    Array.from({ length: 12 }, (_, at) => `once ${20 + 2 * at} ${21 + 2 * at} b=2 => ok`).join("\n")
  }
    once 49 50 c- => ok
    lock 60 e=2 => ok
    scan 60 .. => a=1#10 b=2#43 d=1#10 e!60
    scan 59 .. reverse => e=1#10 d=1#10 b=2#43 a=1#10
    scan 10 b..d => b=1#10 c=1#10
    scan 50 2 .. => a=1#10 b=2#43 ..c
    scan 50 2 ..e reverse => d=1#10 b=2#43 ..a\0
    scan 50 2 c.. => d=1#10 e=1#10`,
  "a survey lists old locks and garbage": `
    once 9 10 a=1 b=1 c=1 => ok
    survey 99 => never
    once 11 12 d=1@5 => ok
    survey 4999 => due:5000
    lock 50 e=1 => ok
    survey 49 => due:50
    survey 50 => e! due:50
    once 39 40 a=2 => ok
    once 29 30 f- => ok
    rollback 20 c => missing
    survey 19 => due:20
    survey 20 => c due:20
    survey 30 => c f due:20
    survey 5000 => e! a c d f due:20`,
  "collection keeps what the safe point sees, and refuses what is older": `
    once 9 10 a=1 b=1 c=1@1 => ok
    once 19 20 a=2 b- => ok
    once 29 30 a=3 => ok
    rollback 25 d => missing
    collect 24 a b c d => 4
    versions a => 30 20 due:25
    versions d => fence:25
    rows => 4
    get 24 a c => a=2#20 c=1#10
    get 23 a => too_old
    scan 23 .. => too_old
    scan 24 ..b => a=2#20
    validate 23 99 a => too_old
    validate 24 99 b => ok
    lock 24 x=1 => too_old
    once 24 99 x=1 => too_old
    status 24 x => forgotten
    status 25 x => missing
    collect 30 a d => 2
    versions a => 30
    collect 1000 a c => 2
    rows => 1`,
  "collection does not take a check for the version to keep": `
    once 9 10 a=1 b=1 => ok
    lock 19 a? b? => ok
    commit 19 20 a => locked
    once 29 30 a=2 => ok
    collect 25 a => 1
    versions a => 30 10 due:26
    commit 19 40 b => locked
    collect 35 b => 1
    versions b => 10 40 fence:40 due:36
    lock 50 c=1 => ok
    collect 40 b c => 2
    versions b => 10
    status 50 c => locked`,
};

for (const [name, text] of Object.entries(SCRIPTS)) {
  Deno.test(`in a region, ${name}`, () => {
    const script = new Script();
    const lines = text.trim().split(/\n */);
    const answered = lines.map((line) => line.split(" => ")[0]!)
      .map((command) => `${command} => ${script.answer(command)}`);
    assertEquals(answered, lines);
  });
}

Deno.test("a command lists at most 256 problems, locks or keys with garbage", () => {
  const script = new Script();
  const all = (sign: string) =>
    Array.from({ length: 300 }, (_, at) => `k${100 + at}${sign}`).join(" ");
  const count = (line: string) => script.answer(line).split(" ").length;
  script.answer(`once 9 10 ${all("-")}`);
  assertEquals([`once 5 11 ${all("=1")}`, `lock 5 ${all("=1")}`, "validate 5 11 .."].map(count), [
    256,
    256,
    256,
  ]);
  script.answer(`lock 8 ${all("=1").replaceAll("k", "j")}`);
  assertEquals(["survey 9", "survey 10"].map(count), [257, 257]);
  assertEquals(
    script.call(requests.SURVEY, { span: spanOf("k.."), untilTs: 10 }).garbage.length,
    256,
  );
});

Deno.test("a command stops after a bounded number of keys and bytes", () => {
  const put = (script: Script, keys: string[], valueBytes: number, stamp: number) => {
    const value = new Uint8Array(valueBytes).fill(120);
    const mutations = keys.map((key) => ({ ...mutationOf(`${key}=`), value }));
    const writes = { startTs: stamp - 1, isBlind: true, isNamedByStart: false, mutations };
    script.call(
      requests.COMMIT_AT_ONCE,
      { writes, writer: stamp, reads: { keys: [], spans: [] } },
      stamp,
    );
  };
  const small = new Script();
  put(small, Array.from({ length: 2_049 }, (_, at) => `k${1_000 + at}`), 0, 10);
  assertEquals([small.answer("scan 9 .."), small.answer("once 11 12 a=1 ..")], [
    " ..k3048",
    "too_long",
  ]);

  const large = new Script();
  put(large, [..."abcdefghij"], 2 ** 20, 10);
  assertEquals(large.answer("get 10 z a b"), "none a=xxxxxxxxx#10");
  assertEquals([large.answer("scan 10 .."), large.answer("scan 9 ..")], [
    "a=xxxxxxxxx#10 ..b",
    " ..e",
  ]);
  assertEquals(large.answer("collect 5 a b c d e f g h i j"), "8");
  put(large, [..."abcdefghij"], 1, 20);
  assertEquals(large.answer("collect 20 a b c d e f g h i j"), "7");
});

Deno.test("a region refuses a foreign key and an unknown command", async () => {
  const regions = new MemoryRegions([bytes("m")]);
  const route = await regions.locate(EMPTY);
  const attempts = [{ key: bytes("m"), startTs: 1, writer: 1 }];
  await assertRejects(() => read(regions, route, requests.STATUS, attempts), RangeError, "outside");
  await assertRejects(
    () => write(regions, route, requests.STATUS, attempts, {}),
    RangeError,
    "Unknown command 4",
  );
});

Deno.test("decode() refuses another format, missing and extra bytes, and an unknown choice", () => {
  assertEquals([...encode(7, list(BYTES), [bytes("a"), EMPTY])], [7, 2, 1, 97, 0]);
  const cases = [[uint, 8, 1], [uint, 7], [uint, 7, 128], [uint, 7, 1, 1], [BYTES, 7, 2, 1], [
    choice("a"),
    7,
    1,
  ]] as const;
  for (const [codec, ...encoded] of cases) {
    assertThrows(
      () => decode<unknown>(7, codec, Uint8Array.from(encoded)),
      ShardedError,
      "malformed",
    );
  }
});

Deno.test("an empty end of a span is the end of all keys", () => {
  const inners = ["b..d", "a..c", "c..e", "c..", "c..c", "d..c"].map(spanOf);
  assertEquals(inners.map((inner) => +covers(spanOf("b..d"), inner)), [1, 0, 0, 0, 1, 1]);
  assertEquals(inners.map((inner) => +covers(spanOf("b.."), inner)), [1, 0, 1, 1, 1, 1]);
  assertEquals(inners.map((span) => +isEmpty(span)), [0, 0, 0, 0, 1, 1]);
  assertEquals(inners.map((span) => +holds(span, bytes("c"))), [1, 0, 1, 1, 0, 0]);
});
