import { assert, assertEquals, assertGreater } from "@std/assert";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { gzipSync } from "node:zlib";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { FileReader, type FileReaderOptions, type ReadRules } from "./_file_reader.ts";
import type { Position } from "./_followed_file.ts";

/** A folder, and a reader of it that can be restarted from its saved positions. */
class Rig implements Disposable {
  readonly clock = new ManualClock();
  readonly problems: string[] = [];
  readonly #folder = temporaryFolder();
  readonly #positions = new Map<number, Position>();
  #patterns: string[] = [];
  #reader: FileReader<ReadRules> | undefined;

  constructor(
    readonly pattern = "app.log",
    public rules: Partial<ReadRules> = {},
    public limits: Partial<FileReaderOptions<ReadRules>> = {},
  ) {}

  get reader(): FileReader<ReadRules> {
    const defaults = { exclude: [], rotatedFolder: undefined, multiline: undefined };
    const source = { ...defaults, startsAtEnd: false, readsRotated: false, ...this.rules };
    return this.#reader ??= new FileReader({
      sources: [{ ...source, pattern: this.path(this.pattern) }],
      positions: this.#positions.values(),
      patterns: this.#patterns,
      clock: this.clock,
      maxOpenFiles: 16,
      maxLineBytes: 2 ** 20,
      lineTimeoutMs: 5000,
      idleTimeoutMs: 60_000,
      deletedTimeoutMs: 600_000,
      complain: (path) => this.problems.push(`cannot read ${path.split("/").pop()}`),
      lose: (_path, sizeBytes) => this.problems.push(`lost ${sizeBytes}`),
      ...this.limits,
    });
  }

  path(name: string): string {
    return `${this.#folder.path}/${name}`;
  }

  append(text: string | Uint8Array, name = "app.log"): void {
    fs.mkdirSync(this.path(name).replace(/[^/]*$/, ""), { recursive: true });
    fs.appendFileSync(this.path(name), text);
  }

  move(from: string, to: string): void {
    fs.renameSync(this.path(from), this.path(to));
  }

  gzip(name: string): void {
    this.append(gzipSync(fs.readFileSync(this.path(name))), `${name}.gz`);
    fs.rmSync(this.path(name));
  }

  /** Polls, and returns the new records, each with its mark. */
  async read(mustScan = true): Promise<string[]> {
    const records: string[] = [];
    const take = (text: string, mark?: string) => records.push(mark ? `${text} <${mark}>` : text);
    await this.reader.poll(mustScan);
    await this.reader.read({ isFull: false, open: () => take });
    const changes = this.reader.takeChanges();
    for (const position of changes?.positions ?? []) this.#positions.set(position.id, position);
    for (const id of changes?.forgotten ?? []) this.#positions.delete(id);
    this.#patterns = changes?.patterns ?? this.#patterns;
    return records;
  }

  stop(): void {
    this.#reader?.close();
    this.#reader = undefined;
  }

  [Symbol.dispose](): void {
    this.stop();
    this.#folder[Symbol.dispose]();
  }
}

ifAllowed.test("FileReader follows a renamed or deleted file while its writer has it open", async () => {
  using rig = new Rig();
  using writer = Deno.openSync(rig.path("app.log"), { create: true, append: true });
  const write = (text: string) => writer.writeSync(Buffer.from(text));
  assertEquals(await rig.read(), []);
  write("1\n");
  rig.move("app.log", "any name");
  rig.append("2\n");
  assertEquals(await rig.read(), ["1", "2"]);
  rig.stop();
  write("3\n");
  assertEquals(await rig.read(), ["3"]);
  fs.rmSync(rig.path("any name"));
  assertEquals(await rig.read(), []);
  write("4\n");
  assertEquals(await rig.read(), ["4"]);
  await rig.clock.advance(60_000);
  await rig.read();
  assertEquals([rig.reader.openFiles, rig.problems], [0, []]);
  rig.append("5\n");
  assertEquals(await rig.read(false), ["5"]);
});

ifAllowed.test("FileReader tells a copy from late lines in an empty rotated file", async () => {
  for (const isCopy of [true, false]) {
    for (const mustRestart of [true, false]) {
      using rig = new Rig();
      rig.append("");
      await rig.read();
      rig.move("app.log", "app.log.1");
      rig.append("1\n");
      assertEquals(await rig.read(), ["1"]);
      if (mustRestart) rig.stop();

      // A copy gets the same inode if it overwrites the file, or if the system reuses the number.
      rig.append(isCopy ? "1\n" : "late\n", "app.log.1");
      fs.writeFileSync(rig.path("app.log"), isCopy ? "2\n" : "1\n2\n");

      const lines = [...await rig.read(false), ...await rig.read()];
      assertEquals([lines, rig.problems], [isCopy ? ["2"] : ["late", "2"], []]);
    }
  }
});

ifAllowed.test("FileReader notices new contents, also beyond the offset and behind a banner", async () => {
  for (const banner of ["", `${"#".repeat(600)}\n`]) {
    using rig = new Rig();
    rig.append(`${banner}old 1\n`);
    await rig.read();
    for (const word of ["new", "3rd"]) {
      fs.writeFileSync(rig.path("app.log"), `${banner}${word} 1\n${word} 2\n`);
      assertEquals((await rig.read()).slice(+!!banner), [`${word} 1`, `${word} 2`]);
      rig.stop();
    }
  }
});

ifAllowed.test("FileReader notices new contents of the same size and time", async () => {
  for (const mustRestart of [false, true]) {
    using rig = new Rig();
    const seconds = Math.floor(rig.clock.now() / 1000);
    for (const word of ["old", "new", "3rd"]) {
      fs.writeFileSync(rig.path("app.log"), `${word}\n`);
      fs.utimesSync(rig.path("app.log"), seconds, seconds);
      assertEquals([await rig.read(), await rig.read()], [[word], []]);
      if (mustRestart) rig.stop();
    }
  }
});

ifAllowed.test("FileReader tells equal files apart, and knows a file that was copied over itself", async () => {
  using rig = new Rig("**/*.log", { exclude: ["debug*"] });
  for (const name of ["a.log", "b c.log", "x/y/a.log", "debug.log", "a.txt"]) {
    rig.append("ok\n", name);
  }
  fs.symlinkSync(rig.path("a.log"), rig.path("link.log"));
  assertEquals(await rig.read(), ["ok", "ok", "ok"]);
  fs.rmSync(rig.path("x"), { recursive: true });
  await rig.read();
  rig.append(`ok\n${"long ".repeat(200)}\n`, "x/y/a.log");
  assertEquals((await rig.read()).length, 2);
  rig.append(`${fs.readFileSync(rig.path("x/y/a.log"))}more\n`, "x/y/.copy");
  rig.move("x/y/.copy", "x/y/a.log");
  assertEquals(await rig.read(), ["more"]);
  rig.stop();
  rig.move("x", ".away.d");
  rig.rules = { exclude: ["debug*", "**/.away.d/**"] };
  assertEquals(await rig.read(), []);
  rig.move(".away.d", "x");
  assertEquals(await rig.read(), []);
});

ifAllowed.test("FileReader reads files that were rotated before its first start only on request", async () => {
  using rig = new Rig("app.log", { rotatedFolder: "old" });
  const names = ["app.log.2", "app.log-20250109", "app-2025-01-10.log", "old/app.log.7"];
  for (const name of [...names, "app.log.lock", "app-2.log", "app.log"]) {
    rig.append(`${name}\n`, name);
  }
  rig.gzip("app.log.2");
  assertEquals(await rig.read(), ["app.log"]);
  rig.gzip("app.log-20250109");
  rig.append("rest\n");
  rig.move("app.log", "app.log.1");
  rig.gzip("app.log.1");
  assertEquals(await rig.read(), ["rest"]);
  for (const expected of [names.toSorted(), []]) {
    rig.stop();
    rig.rules = { ...rig.rules, readsRotated: true };
    assertEquals((await rig.read()).sort(), expected);
  }
});

ifAllowed.test("FileReader starts at the end only of the files that it first finds", async () => {
  using rig = new Rig("*.log", { startsAtEnd: true });
  rig.append(`${"old\n".repeat(500)}half`);
  assertEquals(await rig.read(), []);
  rig.stop();
  rig.append(" a line\n");
  rig.append("first\n", "new.log");
  assertEquals((await rig.read()).sort(), ["first", "half a line"]);
});

ifAllowed.test("FileReader keeps odd bytes, splits long lines and marks unfinished ones", async () => {
  using rig = new Rig();
  const long = "é".repeat(2 ** 19);
  rig.append("\ufeffa\r\n\n\0b\0\n");
  rig.append(Buffer.from("caf\xe9 \xf0\x9f\n", "latin1"));
  rig.append(`${long}\nx${long}\nhal`);
  const split = [`x${long.slice(1)} <split>`, "é"];
  assertEquals(await rig.read(), ["a", "", "\0b\0", "caf\\xe9 \\xf0\\x9f", long, ...split]);
  await rig.clock.advance(4000);
  rig.append("f");
  await rig.read();
  await rig.clock.advance(4000);
  assertEquals(await rig.read(), []);
  await rig.clock.advance(1000);
  assertEquals(await rig.read(), ["half <no_newline>"]);
  rig.append("\r\nnext\n");
  assertEquals(await rig.read(), ["next"]);
  fs.writeFileSync(rig.path("app.log"), `${"\0".repeat(100_000)}after a hole\n`);
  assertEquals(await rig.read(), ["after a hole"]);
});

ifAllowed.test("FileReader joins the lines of a record, also across a restart", async () => {
  const multiline = { continues: (line: string) => line[0] === " ", maxLines: 3, timeoutMs: 1000 };
  using rig = new Rig("app.log", { multiline });
  rig.append("a\n 1\n 2\n 3\nb\n 1\n");
  assertEquals(await rig.read(), ["a\n 1\n 2", " 3"]);
  rig.stop();
  rig.append(" 2\n");
  assertEquals(await rig.read(), []);
  await rig.clock.advance(1000);
  assertEquals(await rig.read(), ["b\n 1\n 2"]);
});

ifAllowed.test("FileReader stays within its limit on open files, and reports what it loses", async () => {
  using rig = new Rig("*.log", {}, { maxOpenFiles: 2 });
  for (let i = 0; i < 10; i++) rig.append(`${i}\n`, `${i}.log`);
  assertEquals((await rig.read()).sort().join(""), "0123456789");
  assertEquals(rig.reader.openFiles, 2);
  rig.append("unsent\n", "0.log");
  await rig.reader.poll(true);
  fs.rmSync(rig.path("0.log"));
  for (const waitMs of [0, 600_000, 10_000]) {
    await rig.clock.advance(waitMs);
    await rig.reader.poll(true);
  }
  rig.append(
    Buffer.concat([gzipSync("readable\n"), Buffer.from([0x1f, 0x8b, 9, 9])]),
    "1.log.1.gz",
  );
  rig.append("not gzip", "2.log.1.gz");
  rig.append("", "3.log.1.xz");
  await rig.read();
  const unreadable = ["1.log.1.gz", "2.log.1.gz", "3.log.1.xz"].map((it) => `cannot read ${it}`);
  assertEquals([...new Set(rig.problems)].sort(), [...unreadable, "lost 7"]);
});

ifAllowed.test("FileReader saves the lines between a copy and its truncation, also when it is behind", async () => {
  using rig = new Rig();
  rig.append("1\n");
  assertEquals(await rig.read(), ["1"]);
  rig.append("2\n3");
  fs.copyFileSync(rig.path("app.log"), rig.path("app.log.1"));
  fs.utimesSync(rig.path("app.log.1"), new Date(rig.clock.now()), new Date(rig.clock.now()));
  await rig.reader.poll(true);
  rig.append("\n4\n");
  await rig.clock.advance(5);
  fs.truncateSync(rig.path("app.log"));
  rig.append("5\n");
  rig.gzip("app.log.1");
  assertEquals(await rig.read(), ["2", "3", "4", "5"]);
  rig.stop();
  assertEquals(await rig.read(), []);
});

ifAllowed.test("FileReader tells its lag, and serves each log in turn until the sink is full", async () => {
  using rig = new Rig("*.log");
  const line = (letter: string) => `${letter.repeat(60_000)}\n`;
  rig.append(line("a").repeat(2), "a.log");
  rig.append(`${line("b").repeat(2)}half`, "b.log");
  const { reader } = rig, state = () => [reader.isBehind, reader.lagBytes];
  assertEquals(state(), [true, 0]);
  await reader.poll();
  assertEquals([state(), reader.livePaths().length], [[true, 240_008], 2]);
  const letters: string[] = [];
  const sink = {
    get isFull() {
      return letters.length === 2;
    },
    open: () => (text: string) => letters.push(text[0]!),
  };
  assertEquals([await reader.read(sink), letters.toSorted()], [true, ["a", "b"]]);
  letters.push("more");
  assertEquals([await reader.read(sink), state()], [false, [true, 4]]);
  assertEquals([reader.takeChanges()!.positions.length, reader.takeChanges()], [2, undefined]);
  rig.append("\n", "b.log");
  assertEquals([await rig.read(false), state()], [["half"], [false, 0]]);
});

ifAllowed.test("FileReader lists a folder only after a change, or every two seconds", async () => {
  using rig = new Rig();
  rig.append("", "app.log.1.xz");
  rig.append("1\n");
  const listings = async (waitMs: number) => {
    await rig.clock.advance(waitMs);
    await rig.read(false);
    return rig.problems.splice(0).length;
  };
  // The first listing does not know the folder's version from before it.
  assertEquals([await listings(0), await listings(0)], [1, 1]);
  assertEquals([await listings(1999), await listings(1), await listings(0)], [0, 1, 0]);
  fs.utimesSync(rig.path(""), 1, 1);
  assertEquals([await listings(0), await listings(0)], [1, 0]);
  assertEquals([await listings(60_000), rig.reader.openFiles], [1, 0]);
  assertEquals(await listings(0), 0);
  rig.append("2\n");
  assertEquals([await listings(0), rig.reader.openFiles], [1, 1]);
});

ifAllowed.test("FileReader keeps a file with unsent lines open, and a deleted one for a while", async () => {
  using rig = new Rig("*.log");
  for (const name of ["kept.log", "gone.log"]) rig.append("unsent\n", name);
  const openAfter = async (waitMs: number) => {
    await rig.clock.advance(waitMs);
    await rig.reader.poll();
    return [rig.reader.openFiles, ...rig.problems.splice(0)];
  };
  assertEquals(await openAfter(0), [2]);
  fs.rmSync(rig.path("gone.log"));
  assertEquals([await openAfter(599_999), await openAfter(1)], [[2], [1]]);
  assertEquals([await openAfter(8000), await openAfter(2000)], [[1], [1, "lost 7"]]);
  assertEquals(rig.reader.takeChanges()!.forgotten, []);
  await openAfter(7 * 86_400_000);
  assertEquals(rig.reader.takeChanges()!.forgotten.length, 1);
});

ifAllowed.test("FileReader closes finished files first, and a deleted one with unsent lines last", async () => {
  using rig = new Rig("*.log", {}, { maxOpenFiles: 2 });
  rig.append("a\n", "a.log");
  rig.append("b\n", "b.log");
  await rig.read();
  rig.append("unsent\n", "a.log");
  fs.rmSync(rig.path("a.log"));
  for (const name of ["c", "d"]) {
    await rig.clock.advance(1);
    rig.append(`${name}\n`, `${name}.log`);
    await rig.reader.poll(true);
  }
  assertEquals([(await rig.read()).sort(), rig.problems], [["c", "d", "unsent"], []]);
});

ifAllowed.test("FileReader warns once of a binary file, and reads the text after it or after a hole", async () => {
  const warnings: string[] = [];
  using rig = new Rig("app.log", {}, { warn: (message) => warnings.push(message) });
  for (const text of ["\x01\x02\x03\x04\x05\x06", "more", "\x01\n"]) {
    rig.append(text);
    assertEquals([await rig.read(), warnings], [[], ["skipping a binary file"]]);
  }
  rig.append(`text again\n\x01\nhalf${"\0".repeat(600)}after\n`);
  assertEquals(await rig.read(), ["text again", "\x01", "half <no_newline>", "after"]);
  rig.append("\x01\x02\x03\x04\x05\x06\n");
  assertEquals([await rig.read(), warnings.length], [["\x01\x02\x03\x04\x05\x06"], 1]);
});

ifAllowed.test("FileReader holds a record for its rule's time, and an unfinished line for longer", async () => {
  const multiline = { continues: (line: string) => line[0] === " ", maxLines: 9, timeoutMs: 1000 };
  using rig = new Rig("app.log", { multiline });
  rig.append("a\n 1\nhalf");
  const reads = [];
  for (const waitMs of [0, 999, 1, 3999, 1]) {
    reads.push(await rig.clock.advance(waitMs).then(() => rig.read()));
  }
  assertEquals(reads, [[], [], ["a\n 1"], [], ["half <no_newline>"]]);
});

ifAllowed.test("FileReader starts where another agent stopped, at its first start only", async () => {
  const inherited = new Map<string, string>();
  using rig = new Rig("*", {}, { inherited });
  const offsets = { a: "3", b: "99", "c.gz": "1", "d.gz": "0", later: "3", "later.gz": "1" };
  for (const [name, offset] of Object.entries(offsets)) inherited.set(rig.path(name), offset);
  for (const name of "abcd") rig.append(`${name}1\n${name}2\n`, name);
  for (const name of "cd") rig.gzip(name);
  assertEquals((await rig.read()).sort(), ["a2", "b1", "b2", "d1", "d2"]);
  rig.append("e1\n", "later");
  rig.append(gzipSync("f1\n"), "later.gz");
  assertEquals((await rig.read()).sort(), ["e1", "f1"]);
});

ifAllowed.test("FileReader reads older generations first, whatever their names", async () => {
  using rig = new Rig("app.log", { readsRotated: true });
  for (
    const [name, seconds] of [["app.log", 1], ["app.log.1", 3], ["app.log.2", 4], [
      "app.log.3",
      2,
    ]] as const
  ) {
    rig.append(`${name} at ${seconds}\n`, name);
    fs.utimesSync(rig.path(name), seconds, seconds);
  }
  assertEquals(await rig.read(), [
    "app.log.3 at 2",
    "app.log.1 at 3",
    "app.log.2 at 4",
    "app.log at 1",
  ]);
});

ifAllowed.test("FileReader waits with the twin of a file that it has, and reads one that only starts alike", async () => {
  const cases: [plain: string, packed: string, read: string[]][] = [
    ["a\nb\n", "a\n", []],
    ["a\n", "a\nb\n", []],
    ["a\nb\n", "a\nc\n", ["a", "c"]],
  ];
  for (const [plain, packed, expected] of cases) {
    using rig = new Rig("app.log", { readsRotated: true });
    rig.append(plain, "app.log.1");
    await rig.read();
    rig.append(gzipSync(packed), "app.log.1.gz");
    assertEquals(await rig.read(), expected);
    rig.append(plain, "app.log.2");
    assertEquals((await rig.read()).join("\n"), plain.trimEnd());
  }
});

ifAllowed.test("FileReader takes a short file in another's place for the same only with its size and time", async () => {
  for (const [seconds, expected] of [[5, []], [6, ["done"]]] as const) {
    using rig = new Rig();
    for (const [name, time] of [["app.log", 5], [".next", seconds]] as const) {
      rig.append("done\n", name);
      fs.utimesSync(rig.path(name), time, time);
    }
    assertEquals(await rig.read(), ["done"]);
    rig.move(".next", "app.log");
    assertEquals(await rig.read(), [...expected]);
  }
});

ifAllowed.test("FileReader reads a log again that starts like the one that was moved away or truncated", async () => {
  const banner = "#".repeat(600);
  for (const isMoved of [true, false]) {
    using rig = new Rig();
    rig.append(`${banner}\n`);
    await rig.read();
    fs.mkdirSync(rig.path("elsewhere"));
    if (isMoved) rig.move("app.log", "elsewhere/app.log");
    else fs.truncateSync(rig.path("app.log"));
    await rig.read();
    rig.append(`${banner}\n`, ".next");
    rig.move(".next", "app.log");
    assertEquals(await rig.read(), [banner]);
  }
});

ifAllowed.test("FileReader knows a copy that lacks the last lines, and a file that only starts like one", async () => {
  const banner = "#".repeat(600);
  for (
    const [copied, expected] of [["1\n", []], ["1\n2\n3\n", ["3"]], ["1\nx\n", [
      banner,
      "1",
      "x",
    ]]] as const
  ) {
    using rig = new Rig();
    rig.append(`${banner}\n1\n2\n`);
    await rig.read();
    rig.append(`${banner}\n${copied}`, "app.log.1");
    fs.truncateSync(rig.path("app.log"));
    assertEquals([await rig.read(), await rig.read()], [[...expected], []]);
  }
});

ifAllowed.test("FileReader reads a file once that one source takes for rotated and another names", async () => {
  using rig = new Rig();
  rig.append("a\n", "app.log.1");
  const rules = {
    exclude: [],
    rotatedFolder: undefined,
    multiline: undefined,
    startsAtEnd: false,
    readsRotated: false,
  };
  rig.limits = {
    sources: ["app.log", "app.log.1", "app.*"].map((name) => ({
      ...rules,
      pattern: rig.path(name),
    })),
  };
  assertEquals(await rig.read(), ["a"]);
});

/** The steps of logrotate, with a pause wherever the reader could look. */
function* rotate(rig: Rig, generation: number, copies: boolean, delays: boolean) {
  for (let i = generation; i > 0; i--) {
    for (const end of ["", ".gz"]) {
      const from = `app.log.${i}${end}`;
      if (fs.existsSync(rig.path(from))) yield rig.move(from, `app.log.${i + 1}${end}`);
    }
  }
  function* copy(bytes: Buffer, name: string) {
    yield rig.append("", name);
    yield rig.append(bytes.subarray(0, bytes.length >> 1), name);
    yield rig.append(bytes.subarray(bytes.length >> 1), name);
  }
  if (copies) {
    yield* copy(fs.readFileSync(rig.path("app.log")), "app.log.1");
    yield fs.truncateSync(rig.path("app.log"));
  } else {
    yield rig.move("app.log", "app.log.1");
    yield rig.append("");
  }
  const name = delays ? "app.log.2" : "app.log.1";
  if (!fs.existsSync(rig.path(name))) return;
  yield* copy(gzipSync(fs.readFileSync(rig.path(name))), `${name}.gz`);
  yield fs.rmSync(rig.path(name));
}

ifAllowed.test("FileReader reads each line once, whenever it looks or restarts during rotations (seeded)", async () => {
  let linesRead = 0;
  for (const seed of drawSeeds([1, 2, 3, 4, 14_482_868, 426_576_208])) {
    const random = randomIntegers(seed * 7919);
    using rig = new Rig(seed % 3 === 0 ? "app.log*" : "app.log", {}, {
      maxOpenFiles: 1 + random(6),
    });
    const written: string[] = [], read = await rig.read();
    const look = async () => {
      if (random(6) === 0) rig.stop();
      if (random(2 + seed % 5) === 0) read.push(...await rig.read(random(2) === 0));
    };
    for (let generation = 0; generation < 5; generation++) {
      rig.append("");
      for (let writes = random(4); writes > 0; writes--) {
        const lines = Array.from(
          { length: 1 + random(40) },
          (_, i) => `line ${written.length + i}.`,
        );
        written.push(...lines);
        rig.append(`${lines.join("\n")}\n`);
        await look();
      }
      for (const _ of rotate(rig, generation, (seed & 1) > 0, (seed & 2) > 0)) await look();
    }
    read.push(...await rig.read(), ...await rig.read());
    assertEquals(read.toSorted(), written.toSorted(), `seed ${seed}`);
    assert(rig.problems.length === 0, `seed ${seed}: ${rig.problems}`);
    linesRead += read.length;
  }
  if (IS_SHORT_FORM) assertGreater(linesRead, 20);
});
