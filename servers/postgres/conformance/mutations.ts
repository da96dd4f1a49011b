/**
 * Sends the engine seeded mutations of the statements in `testdata/` and of protocol messages. Each must
 * succeed or fail with a SQLSTATE of its own, never with an internal error.
 *
 * Usage: `mutations.ts [COUNT] [SEED]`
 */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { immediate } from "../../../_internal/time.ts";
import { statementsIn } from "../../../orm/internal.ts";
import { frame, STARTUP } from "../_test_helpers.ts";
import { Engine, SqlError } from "../mod.ts";
import { BUILTIN_TYPES } from "../types/mod.ts";
import { listFiles } from "./suite.ts";

const MAX_RESIDENT_BYTES = 256e6;
const MIN_MUTATIONS_PER_SCRIPT = 12;
const LIMITS = { maxQueryBytes: 1_000_000 };
const TOKEN = /'[^']*'|"[^"]*"|[\w$.]+|[-:<>=|@#~!]+|\S/g;
const EDGES =
  "null 0 -1 1.5 2147483647 9223372036854775807 1e400 '' 'NaN' 'infinity' '{}' $1 * default row() array[]::int[]"
    .split(" ");

type Random = ReturnType<typeof randomIntegers>;

export class Report {
  statements = 0;
  messages = 0;
  /** The number of statements for each SQLSTATE, where 00000 is success. */
  readonly codes = new Map<string, number>();
  /** One input for each internal error. */
  readonly faults = new Map<string, string>();
  peakBytes = 0;

  toString(): string {
    const { statements, messages, codes, faults, peakBytes } = this;
    const [succeeded, malformed] = [codes.get("00000"), codes.get("42601")];
    return [
      ...Array.from(faults, ([fault, input]) => `${input}\n${fault}\n`),
      `${statements} statements (${succeeded} succeed, ${malformed} syntax errors, ${codes.size} codes)`,
      `${messages} messages`,
      `${faults.size} internal errors, at most ${Math.ceil(peakBytes / 1e6)} MB resident`,
    ].join("\n");
  }

  measure(): void {
    this.peakBytes = Math.max(this.peakBytes, Deno.memoryUsage().rss);
  }
}

function pick<T>(random: Random, items: readonly T[]): T {
  return items[random(items.length)]!;
}

function readScripts(): string[][] {
  const folder = `${import.meta.dirname}/../testdata`;
  return listFiles(folder).filter((name) => name.endsWith(".sql")).map((name) => {
    const script = Deno.readTextFileSync(`${folder}/${name}`).replace(/^\\\w.*/gm, "");
    return statementsIn(script, "postgres").map(({ text }) => text).filter((sql) =>
      !sql.includes("pg_sleep")
    );
  });
}

/** Half of the changes keep the syntax intact, so that they reach the analyzer and the executor. */
function mutateTokens(random: Random, tokens: string[], words: string[]): string[] {
  const [at, from] = [random(tokens.length), random(words.length)];
  const values = tokens.flatMap((token, i) =>
    /^(?:['\d]|[a-z]\d?$|\w+\.\w+$|id$)/.test(token) ? i : []
  );
  const value = pick(random, values) ?? at;
  return pick(random, [
    () => tokens.toSpliced(at, 1 + random(2)),
    () => tokens.toSpliced(at, random(3), ...words.slice(from, from + 1 + random(3))),
    () => tokens.with(at, pick(random, tokens)),
    () => tokens.with(value, pick(random, EDGES)),
    () => tokens.with(value, tokens[pick(random, values) ?? at]!),
    () => tokens.with(value, `${tokens[value]}::${pick(random, BUILTIN_TYPES).name}`),
  ])();
}

/** Returns whether the statement succeeds. */
async function tryStatement(engine: Engine, sql: string, report: Report): Promise<boolean> {
  const code = await engine.query(sql).then(() => "00000", (error) => {
    if (error instanceof SqlError && (error.code !== "XX000" || !error.cause)) return error.code;
    report.faults.set(String((error.cause ?? error).stack).split("\n", 3).join("\n"), sql);
    return "XX000";
  });
  report.codes.set(code, (report.codes.get(code) ?? 0) + 1);
  if (report.statements++ % 64 === 0) report.measure();
  return code === "00000";
}

/** Each mutation runs on a fork of the state that its script has reached. */
async function mutateStatements(count: number, random: Random, report: Report): Promise<void> {
  const all = readScripts();
  // A short run takes only some, or replaying them would be most of its work.
  const scripts = all.filter(() => random(all.length * MIN_MUTATIONS_PER_SCRIPT) < count);
  let left = scripts.flat().length;
  for (const script of scripts) {
    const words = script.join(" ").match(TOKEN)!;
    await using engine = await Engine.open(undefined, LIMITS);
    for (const sql of script) {
      const tokens = sql.match(TOKEN)!;
      const end = report.statements + (count - report.statements) / left--;
      while (report.statements < end) {
        await using copy = engine.fork();
        await copy.query("set statement_timeout = 200");
        // A statement that fails leaves nothing behind, so the fork serves until one succeeds.
        for (let changed = false; !changed && report.statements < end;) {
          changed = await tryStatement(copy, mutateTokens(random, tokens, words).join(" "), report);
        }
      }
      // The scripts contain statements that are meant to fail.
      await engine.query(sql).catch(() => {});
    }
  }
}

function int32(value: number): string {
  return String.fromCharCode(...[24, 16, 8, 0].map((shift) => value >>> shift & 255));
}

function conversation(random: Random): Buffer[] {
  const { oid, arrayOid } = pick(random, BUILTIN_TYPES);
  const [type, value] = random(3)
    ? [oid, int32(random(3)).repeat(1 + random(4))]
    : [arrayOid, [1, 0, oid, 1, 1, 4, 7].map(int32).join("")];
  return pick(random, [
    () => [
      frame("P", `s\0select $1 from t\0\0\x01${int32(type)}`),
      frame("D", "Ss\0"),
      frame(
        "B",
        `p\0s\0\0\x01\0\x01\0\x01${int32(value.length)}${value}\0\x01\0${"\0\x01"[random(2)]}`,
      ),
      frame("E", `p\0${int32(1)}`),
      frame("D", "Pp\0"),
      frame("C", "Ss\0"),
      frame("E", `p\0${int32(0)}`),
    ],
    () => [
      frame("Q", "begin; copy t from stdin\0"),
      frame("d", "3\ta\\x41\n"),
      frame("H"),
      frame("c"),
    ],
    () => [
      frame("Q", "copy t from stdin (format csv)\0"),
      frame("d", '3,"a"\n'),
      frame("f", "no\0"),
    ],
    () => [
      frame("P", "\0copy t to stdout\0\0\0"),
      frame("B", "\0".repeat(8)),
      frame("E", "\0".repeat(5)),
    ],
  ])();
}

function mutateMessage(random: Random, original: Buffer): Buffer {
  const bytes = Buffer.from(original);
  const at = random(bytes.length);
  return pick(random, [
    () => bytes.fill(random(256), at, at + 1),
    () => bytes.fill(pick(random, [0, 0x7f, 0xff]), at, Math.min(bytes.length, at + 4)),
    () => bytes.fill(pick(random, [..."QPBDECSHFdcfp"]), 0, 1),
    () => frame(bytes.toString("latin1", 0, 1), bytes.toString("latin1", 5, at)),
    () => Buffer.concat([bytes, bytes]),
    () => bytes.subarray(0, at),
  ])();
}

/** After a false length the engine waits for more, so the client leaves once it hears nothing new. */
async function converse(engine: Engine, bytes: Buffer): Promise<string> {
  const socket = engine.socket();
  const closed = once(socket, "close");
  let received = "";
  socket.on("data", (chunk) => received += chunk).write(bytes);
  for (let heard = -1; heard < received.length && !socket.destroyed;) {
    heard = received.length;
    await new Promise<void>(immediate);
  }
  socket.destroy();
  await closed;
  return received;
}

async function mutateMessages(count: number, random: Random, report: Report): Promise<void> {
  await using engine = await Engine.open(undefined, LIMITS);
  await engine.query("create table t (n int, s text); insert into t values (1, 'a'), (2, null)");
  while (report.messages < count) {
    const parts = [STARTUP, ...conversation(random), frame("S")];
    const at = random(parts.length);
    const bytes = Buffer.concat([...parts.with(at, mutateMessage(random, parts[at]!)), frame("X")]);
    await using copy = engine.fork();
    const fault = /internal error[^\0]*/.exec(await converse(copy, bytes));
    if (fault) report.faults.set(fault[0], JSON.stringify(bytes.toString("latin1")));
    if (report.messages++ % 64 === 0) report.measure();
  }
}

/** Runs `count` mutations, of which a fifth are messages. */
export async function runMutations(count: number, seed: number): Promise<Report> {
  const [report, random] = [new Report(), randomIntegers(seed)];
  await mutateStatements(count * 4 / 5, random, report);
  await mutateMessages(count / 5, random, report);
  return report;
}

if (import.meta.main) {
  // Collecting whole stacks would take a tenth of the time.
  Error.stackTraceLimit = 2;
  const [count = 1_000_000, seed = 1] = Deno.args.map(Number);
  const report = await runMutations(count, seed);
  console.log(String(report));
  Deno.exitCode = report.faults.size === 0 && report.peakBytes < MAX_RESIDENT_BYTES ? 0 : 1;
}
