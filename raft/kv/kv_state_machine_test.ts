// @ts-nocheck: tests need no type annotations
import {
  assert,
  assertEquals,
  assertGreater,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { decodeHex, encodeHex } from "@std/encoding";
import { Buffer } from "node:buffer";
import { Random } from "../../_internal/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { Database, MemoryFileSystem } from "../../kv/mod.ts";
import { RaftError } from "../errors.ts";
import { simulate, SimulationError } from "../simulation/mod.ts";
import { encodeCommandAt } from "./encode_command.ts";
import { encodeCommand, KvStateMachine } from "../kv.ts";

const COUNTS = { keyEncoding: "utf8", valueEncoding: "number" };

/** Adds to a count, and refuses a negative one after it has written. */
function add(tx, { key, amount = 1, ttlMs }) {
  const counts = tx.namespace("counts", COUNTS);
  const count = (counts.get(key) ?? 0) + amount;
  counts.put(key, count, { ttlMs });
  if (count < 0) throw new RangeError(`${key} would be ${count}`);
  return count;
}

const countsOf = (machine) => machine.read((tx) => [...tx.namespace("counts", COUNTS).iterator()]);

async function open({ fileSystem = new MemoryFileSystem(), snapshot, apply = add, ...rest } = {}) {
  const machine = new KvStateMachine({ apply, ...rest });
  const index = await machine.open({ directory: "/machine", fileSystem, snapshot, isNew: false });
  let last = index;
  return {
    machine,
    fileSystem,
    index,
    outcomeOf(command, { timeMs = 1000, ...options } = {}) {
      const data = encodeCommandAt(timeMs, command, options);
      return machine.apply([{ index: ++last, data }])[0];
    },
    run(command, options) {
      const outcome = this.outcomeOf(command, options);
      return outcome.ok ? outcome.result : String(outcome.error);
    },
    [Symbol.asyncDispose]: () => machine.close(),
  };
}

function exportOf(machine) {
  using chunks = machine.exportState();
  return [...chunks];
}

Deno.test("a command that throws writes nothing, and the machine goes on", async () => {
  await using member = await open();
  assertEquals(member.run({ key: "a", amount: -1 }), "RangeError: a would be -1");
  assert(member.run({ key: 7 }).startsWith("EncodingError"));
  assert(member.run({ key: "k".repeat(2 ** 20) }).startsWith("LimitError"));
  assert(member.run({ key: "a", ttlMs: -1 }).includes("ttlMs"));
  assertEquals(member.machine.apply([{ index: 5, data: Uint8Array.of(7) }])[0].ok, false);
  assertEquals(countsOf(member.machine), []);
});

Deno.test("an asynchronous `apply`, a write in a read and a late use are refused", async () => {
  await using member = await open({ apply: (tx, command) => Promise.resolve(add(tx, command)) });
  assert(member.run({ key: "a" }).includes("must be synchronous"));
  assertEquals(countsOf(member.machine), []);

  assertThrows(() => member.machine.read((tx) => add(tx, { key: "a" })), RaftError, "in a read");
  const kept = member.machine.read((tx) => tx.namespace("counts", COUNTS));
  assertThrows(() => kept.get("a"), RaftError, "has ended");
});

Deno.test("a generator function as `apply` is refused", async () => {
  function* generator(tx, command) {
    yield add(tx, command);
  }
  async function* asyncGenerator(tx, command) {
    yield await add(tx, command);
  }
  for (const apply of [generator, asyncGenerator]) {
    await using member = await open({ apply });
    assertStringIncludes(member.outcomeOf({ key: "a" }).error?.message ?? "", "a generator");
  }
});

Deno.test("nothing that `apply` throws stops the machine", async () => {
  const fail = () => {
    throw new Error("Not readable");
  };
  const revoked = Proxy.revocable({}, {});
  revoked.revoke();
  const values = [
    Object.create(null),
    Object.assign(Object.create(null), { fail }),
    Object.assign(new Error(), { message: Object.create(null) }),
    Object.defineProperty(new Error(), "code", { get: fail }),
    { toString: fail },
    revoked.proxy,
    Symbol("thrown"),
    undefined,
  ];
  const recurse = (counts) => counts.has("a") || recurse(counts);
  const failures = [
    ...values.map((value) => () => {
      throw value;
    }),
    recurse,
    (counts) => [...counts.iterator({ reverse: "yes" })],
  ];

  const apply = (tx, at) => failures[at](tx.namespace("counts", COUNTS));
  await using member = await open({ apply });
  for (const at of failures.keys()) {
    const outcomes = [1, 2].map(() => member.outcomeOf(at, { id: `${at}` }).ok);
    assertEquals(outcomes, [false, false], `Failure ${at}`);
  }
});

Deno.test("a repetition gets an error's numeric code, and any other thrown value as it was", async () => {
  const values = [{ code: "taken", message: "Taken", seats: [1] }, "taken", null];
  const errors = [
    Object.assign(new Error("Taken"), { code: 409 }),
    { code: 409, message: "Taken", retry() {} },
  ];
  const apply = (_tx, at) => {
    throw [...values, ...errors][at];
  };
  await using member = await open({ apply });
  const repeat = (at) => [1, 2].map(() => member.outcomeOf(at, { id: `${at}` }).error)[1];

  assertEquals([0, 1, 2].map(repeat), values);
  for (const { code, message } of [3, 4].map(repeat)) assertEquals([code, message], [409, "Taken"]);
});

Deno.test("an id is refused for another command, and keeps its first outcome", async () => {
  const commands = [
    ...[1, "1", 1n, null, undefined, true, [], {}, [1], [[1]], [1, 2], [2, 1], [[1], 2], [[1, 2]]],
    ...[{ a: 1 }, { a: 2 }, { b: 1 }, ["a", "b"], ["ab", ""], new Date(1), new Date(2), /a/, /b/],
    ...[new Set([1]), new Set([2]), new Map([[1, 1]]), new Map([[1, 2]]), new Map([[2, 1]])],
    ...[Uint8Array.of(1), Uint8Array.of(2), Int8Array.of(1), Uint8Array.of(1).buffer],
    ...[Uint8Array.of(2).buffer, new Error("a"), new Error("b")],
  ];
  let runs = 0;
  await using member = await open({ apply: () => ++runs });
  for (const [at, first] of commands.entries()) {
    const options = { id: `${at}` };
    member.run(first, options);
    for (const other of commands.slice(at + 1)) {
      assertEquals(member.outcomeOf(other, options).error?.code, "invalid_argument");
    }
    assertEquals(member.run(first, options), at + 1);
  }
});

Deno.test("an equal command is a repetition, even if V8 serializes it differently", async () => {
  const shared = { a: 1 };
  const cycle = () => {
    const value = { bytes: new Uint8Array(100_000) };
    return Object.assign(value, { value });
  };
  const pairs = [
    [{ a: 1, b: 2 }, { b: 2, a: 1, c: undefined }],
    [[1, 2], [1, 2, 0.5].slice(0, 2)],
    [[1, 2], Object.assign(new Array(2), [1, 2])],
    ["a".repeat(20), `€${"a".repeat(20)}`.slice(1)],
    [[shared, shared], [{ a: 1 }, { a: 1 }]],
    [Uint8Array.of(2), Buffer.from([1, 2]).subarray(1)],
    [new Map([[1, "a"], [2, "b"]]), new Map([[2, "b"], [1, "a"]])],
    [new Set(["a", "b"]), new Set(["b", "a"])],
    [new Error("a"), new Error("a")],
    [cycle(), cycle()],
  ];
  let runs = 0;
  await using member = await open({ apply: () => ++runs });
  for (const [at, pair] of pairs.entries()) {
    assertEquals(pair.map((command) => member.run(command, { id: `${at}` })), [at + 1, at + 1]);
  }
});

Deno.test("a command that is nested too deeply for a member to read is refused", async () => {
  const nested = (levels) => Array.from({ length: levels }).reduce((inner) => ({ inner }), 1);
  await using member = await open({ apply: () => "applied" });
  assertEquals(member.run(nested(1000)), "applied");
  assertThrows(() => encodeCommand(nested(1001)), RaftError, "at most 1000 levels");
});

Deno.test("a damaged state is refused without the advice of `kv`, and also after its repair", async () => {
  const member = await open();
  const { fileSystem } = member;
  member.run({ key: "a" });
  await member.machine.close();
  const log = fileSystem.list("/machine/1").find((name) => name.endsWith(".log"));
  fileSystem.remove(`/machine/1/${log}`);

  const error = await assertRejects(() => open({ fileSystem }), RaftError, log);
  assert(!error.message.includes("repair"), error.message);

  await Database.repair("/machine/1", { fileSystem, ttl: true });
  await assertRejects(() => open({ fileSystem }), RaftError, "a repair has rewritten it");
  const lost = "/machine/1/lost";
  for (const name of fileSystem.list(lost)) fileSystem.remove(`${lost}/${name}`);
  fileSystem.removeDirectory(lost);
  await assertRejects(() => open({ fileSystem }), RaftError, "a repair has rewritten it");
});

Deno.test("a start and an import delete no file that the machine did not write", async () => {
  const fileSystem = new MemoryFileSystem();
  const paths = ["1/mine.txt", "2/mine.txt", "007/mine.txt", "2024/mine.txt", "2025/000001.log"];
  for (const path of paths) {
    fileSystem.makeDirectory(`/machine/${path.split("/")[0]}`);
    fileSystem.create(`/machine/${path}`).close();
  }

  await using source = await open();
  source.run({ key: "a" });
  await using member = await open({ fileSystem });
  await member.machine.importState(ReadableStream.from(exportOf(source.machine)));
  assertEquals(countsOf(member.machine), [["a", 1]]);
  for (const path of paths) fileSystem.open(`/machine/${path}`).close();
  assertEquals(fileSystem.list("/machine/1"), ["mine.txt"]);
});

Deno.test("`deleteRange()` removes stored keys and those of the same command", async () => {
  const apply = (tx, command) => {
    add(tx, command);
    if (command.clears) tx.namespace("counts", COUNTS).deleteRange({ prefix: command.clears });
  };
  await using member = await open({ apply });
  for (const key of ["a1", "b1"]) member.run({ key });
  member.run({ key: "a2", clears: "a" });
  assertEquals(countsOf(member.machine), [["b1", 1]]);
});

Deno.test("a command with an id has its first outcome until `idTtlMs` is over", async () => {
  await using member = await open();
  const first = { id: "first", idTtlMs: 500 };
  const refused = { id: "refused", idTtlMs: Infinity };
  assertEquals(member.run({ key: "a", amount: -1 }, refused), "RangeError: a would be -1");
  assertEquals([member.run({ key: "a" }, first), member.run({ key: "a" }, first)], [1, 1]);
  assertEquals(member.run({ key: "a" }, { ...first, timeMs: 1499 }), 1);
  assertEquals(member.run({ key: "a" }, { ...first, timeMs: 1500 }), 2);

  const late = { ...refused, timeMs: 2 ** 50 };
  assertEquals(member.run({ key: "a", amount: -1 }, late), "RangeError: a would be -1");
});

Deno.test("entries expire by the log's time, which never goes back, also after a transfer", async () => {
  await using source = await open();
  source.run({ key: "a", ttlMs: 100 }, { timeMs: 1000 });
  source.run({ key: "b", ttlMs: 101 }, { timeMs: 5 });
  await using copy = await open();
  await copy.machine.importState(ReadableStream.from(exportOf(source.machine)));

  const data = encodeCommandAt(1100, { key: "c" }, {});
  for (const { machine } of [source, copy]) {
    assertEquals(countsOf(machine), [["a", 1], ["b", 1]]);
    machine.apply([{ index: 3, data }]);
    assertEquals(countsOf(machine), [["b", 1], ["c", 1]]);
  }
});

Deno.test("an import that is cut short, or older than the state, changes nothing", async () => {
  await using source = await open();
  source.run({ key: "k".repeat(300_000) });
  const chunks = exportOf(source.machine);
  await using member = await open();
  member.run({ key: "a" });
  member.run({ key: "a" });

  const importing = (chunks) => member.machine.importState(ReadableStream.from(chunks));
  await assertRejects(() => importing(chunks.slice(0, -1)), RaftError, "cut short");
  await importing(chunks);
  assertEquals(countsOf(member.machine), [["a", 2]]);
  assertEquals(member.fileSystem.list("/machine").filter((name) => /^\d/.test(name)), ["1"]);
});

Deno.test("a power cut at any step of an import leaves the old state or the new one", async () => {
  await using source = await open();
  for (const key of ["x", "y", "z"]) source.run({ key });
  await using member = await open();
  member.run({ key: "a" });
  const snapshot = { data: await member.machine.snapshot() };
  const first = member.fileSystem.changes;
  await member.machine.importState(ReadableStream.from(exportOf(source.machine)));

  const states = new Map([[1, [["a", 1]]], [3, countsOf(source.machine)]]);
  const random = new Random(1);
  for (let at = first; at <= member.fileSystem.changes; at++) {
    for (const choose of [() => 0, () => 1, (count) => random.below(count)]) {
      await using after = await open({ fileSystem: member.fileSystem.crash(choose, at), snapshot });
      assertEquals(countsOf(after.machine), states.get(after.index), `after ${at} changes`);
      if (at === member.fileSystem.changes) assertEquals(after.index, 3);
    }
  }
});

Deno.test("a failed write stops the machine, and leaves a state without gaps", async () => {
  await using member = await open();
  member.run({ key: "a" });
  let failures = 1;
  member.fileSystem.fail = ({ name }) => name === "append" && failures-- > 0 ? "ENOSPC" : undefined;

  const error = assertThrows(() => member.run({ key: "a" }), RaftError, "/machine");
  assertEquals(error.code, "disk");
  assertThrows(() => member.run({ key: "a" }), RaftError, "no space left");
  await member.machine.close();
  await using again = await open({ fileSystem: member.fileSystem });
  assertEquals([again.index, countsOf(again.machine)], [1, [["a", 1]]]);
});

Deno.test("a failed read stops the machine, even if `apply` catches its error", async () => {
  const apply = (tx, { key, padding }) => {
    const blobs = tx.namespace("blobs", { keyEncoding: "utf8" });
    if (padding) return blobs.put(key, new Uint8Array(padding));
    try {
      return blobs.has(key);
    } catch {
      return false;
    }
  };
  await using member = await open({ apply, memoryBytes: 1 });
  for (let key = 0; key < 20; key++) member.run({ key: `${key}`, padding: 30_000 });
  member.fileSystem.fail = ({ name }) => name === "read" ? "EIO" : undefined;
  assertThrows(() => member.run({ key: "0" }), RaftError, "input/output error");
  member.fileSystem.fail = undefined;
});

Deno.test("a state that is older than the log's snapshot is refused", async () => {
  await using member = await open();
  member.run({ key: "a" });
  const snapshot = { data: await member.machine.snapshot() };
  await assertRejects(() => open({ snapshot }), RaftError, "the log needs it up to 1");
});

Deno.test("commands and exports of format 1 are read, and a later format is refused", async () => {
  const COMMAND =
    "080110e8071a0178208088b2a0022a17ff0f6f22036b6579220161220574746c4d7349e8077b0230b1b7e9f28bde26";
  const EXPORT =
    "0a0a21636f756e7473213d6110dc0b1a08bff00000000000000a02fe7810e88fb2a0021a1aff0f41034e20764bcb175ee3422206726573756c7449022400030a01ff1a0a0801100418e80720dc0b";
  const command = { key: "a", ttlMs: 500 };
  const current = COMMAND.replace(/^0801/, "0803");
  assertEquals(encodeHex(encodeCommandAt(1000, command, { id: "x" })), current);
  await using member = await open();
  member.machine.apply([{ index: 4, data: decodeHex(COMMAND) }]);
  assertEquals(encodeHex(exportOf(member.machine)[0]), EXPORT);

  await using copy = await open();
  await copy.machine.importState(ReadableStream.from([decodeHex(EXPORT)]));
  assertEquals(countsOf(copy.machine), [["a", 1]]);
  const data = decodeHex(COMMAND.replace(/^0801/, "0805"));
  assertThrows(() => copy.machine.apply([{ index: 5, data }]), RaftError, "newer version");
});

const NOW = { timeMs: 1_800_000_000_000 };
const IN_SECONDS = NOW.timeMs / 1000 + 3600;

function putName(tx, { key = "a", encoding = "json", expires, clears }) {
  if (clears) tx.namespace("names").deleteRange({});
  tx.namespace("names", { keyEncoding: "utf8", valueEncoding: encoding }).put(key, "Ada", {
    expires,
  });
}

const namesOf = (machine, valueEncoding) =>
  machine.read((
    tx,
  ) => [...tx.namespace("names", { keyEncoding: "utf8", valueEncoding }).iterator()]);

Deno.test("`expires` in seconds is refused, and a past time in milliseconds is not", async () => {
  await using member = await open({ apply: putName });
  member.run({}, NOW);
  assertStringIncludes(member.run({ expires: IN_SECONDS }, NOW) ?? "", "in seconds");
  assertEquals(namesOf(member.machine, "json"), [["a", "Ada"]]);
  member.run({ expires: NOW.timeMs - 1 }, NOW);
  assertEquals(namesOf(member.machine, "json"), []);
});

Deno.test("a namespace refuses other encodings, also after a transfer and a restart", async () => {
  await using member = await open({ apply: putName });
  member.run({ encoding: "utf8", expires: "never" });
  member.run({});
  const fileSystem = new MemoryFileSystem();
  {
    await using copy = await open({ apply: putName, fileSystem });
    await copy.machine.importState(ReadableStream.from(exportOf(member.machine)));
  }

  await using restarted = await open({ apply: putName, fileSystem });
  for (const each of [member, restarted]) {
    assertThrows(() => namesOf(each.machine, "utf8"), Error, 'written with "json"');
    assertStringIncludes(each.run({ key: "b", encoding: "utf8" }), "DatabaseOptionsError");
    each.run({ encoding: "utf8", clears: true, expires: "never" });
    assertEquals(namesOf(each.machine, "json"), [["a", "Ada"]]);

    each.run({ key: "b", encoding: "utf8", clears: true });
    assertEquals(namesOf(each.machine, "utf8"), [["b", "Ada"]]);
    assertThrows(() => namesOf(each.machine, "json"), Error, 'written with "utf8"');
  }
});

Deno.test("one command cannot write a namespace with two encodings", async () => {
  await using member = await open({
    apply(tx) {
      const handles = ["json", "utf8"].map((valueEncoding) =>
        tx.namespace("names", { keyEncoding: "utf8", valueEncoding })
      );
      for (const names of handles) names.put("a", "Ada");
    },
  });
  assertStringIncludes(member.run({}) ?? "", 'written with "json"');
});

Deno.test("of two first commands in one batch with different encodings, the second is refused", async () => {
  await using member = await open({ apply: putName });
  const entries = [{}, { key: "b", encoding: "utf8" }]
    .map((command, at) => ({ index: at + 1, data: encodeCommandAt(NOW.timeMs, command, {}) }));
  assertEquals(member.machine.apply(entries).map(({ ok }) => ok), [true, false]);
  assertEquals(namesOf(member.machine, "json"), [["a", "Ada"]]);
});

Deno.test("commands of formats 1 and 2 apply without the checks of format 3", async () => {
  for (const format of [1, 2]) {
    await using member = await open({ apply: putName, version: format });
    const commands = [{}, { key: "b" }, { key: "c", encoding: "utf8" }, { expires: IN_SECONDS }];
    const entries = commands.map((command, at) => {
      const data = encodeCommandAt(NOW.timeMs, command, { version: format });
      return { index: at + 1, data: data.with(1, format) };
    });
    assert(member.machine.apply(entries).every(({ ok }) => ok));
    assertEquals(namesOf(member.machine, "utf8"), [["b", '"Ada"'], ["c", "Ada"]]);
  }
});

Deno.test("a command of format 3 is refused what 0.7.0 refused, so that a replay gives its state", async () => {
  const uses = [
    (counts) => counts.sum("a", 1),
    (counts) => [...counts.keys()],
    (counts) => counts.iterator().toArray(),
    (counts) => [...counts.iterator({ prefix: undefined })],
    (counts) => counts.put("a", 1, { expires: new Date(NOW.timeMs) }),
  ];
  for (const use of uses) {
    await using member = await open({ apply: (tx) => use(tx.namespace("counts", COUNTS)) });
    const entries = [3, 4].map((format) => {
      return { index: format, data: encodeCommandAt(NOW.timeMs, {}, {}, { format }) };
    });
    assertEquals(member.machine.apply(entries).map(({ ok }) => ok), [false, true]);
  }
});

Deno.test("-0 and 0 are one key", async () => {
  const offsets = (tx) => tx.namespace("offsets", { keyEncoding: "number", valueEncoding: "utf8" });
  await using member = await open({ apply: (tx, [key, name]) => offsets(tx).put(key, name) });
  member.run([0, "first"]);
  member.run([-0, "second"]);
  assertEquals(member.machine.read((tx) => [...offsets(tx).iterator()]), [[0, "second"]]);
});

/** Every third command repeats an earlier id, and the key `temporary` expires. */
function command(random, number) {
  const id = `${number % 3 === 0 ? random.below(number + 1) : number}`;
  if (random.chance(0.3)) return encodeCommand({ key: "temporary", ttlMs: 200 }, { id });
  return encodeCommand({ key: random.pick(["a", "b"]), amount: random.pick([-2, 1, 3]) }, { id });
}

Deno.test("`simulate()` runs a `KvStateMachine` through crashes and transfers (seeded)", async () => {
  let restores = 0;
  for (const seed of drawSeeds(2)) {
    const result = await simulate({
      seed,
      stateMachine: () => new KvStateMachine({ apply: add }),
      command,
      operations: IS_SHORT_FORM ? 60 : 200,
      invariant: (machine) => countsOf(machine).every(([, count]) => count >= 0),
    });
    assertGreater(result.history.length, 0, `Seed ${seed}`);
    restores += result.restores;
  }
  if (IS_SHORT_FORM) assertGreater(restores, 0);
});

Deno.test("`simulate()` finds a durable machine that reads the clock, or does not sync", async () => {
  const options = { seed: 1, command, operations: 60 };
  const apply = (tx, { key }) => void add(tx, { key, amount: Date.now() });
  const stamping = simulate({ ...options, stateMachine: () => new KvStateMachine({ apply }) });
  await assertRejects(() => stamping, SimulationError, "not deterministic");

  class Careless extends KvStateMachine {
    snapshot() {
      return Promise.resolve(new Uint8Array([8, 1]));
    }
  }
  const stateMachine = () => new Careless({ apply: add });
  const careless = simulate({ ...options, stateMachine, kinds: ["blackout"] });
  await assertRejects(() => careless, SimulationError, "open() and importState()");
});
