import { assert, assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { formatLogEntry, Log } from "./log.ts";
import { LineSink } from "./log_sink.ts";

const time = new Date(0);

Deno.test("`formatLogEntry()` makes one line of what holds line breaks and terminal sequences", () => {
  const message = "No user \x1b[2J\nadmin\u202e";
  const entry = { time, level: "error", service: "console", message } as const;
  assertEquals(
    formatLogEntry(entry),
    "1970-01-01T00:00:00.000Z error console: No user \\u001b[2J\\u000aadmin\\u202e",
  );
  const json = formatLogEntry(entry, "json");
  assertEquals(json.split("\n").length, 1);
  assertEquals(JSON.parse(json), { ...entry, time: "1970-01-01T00:00:00.000Z" });
  const traced = formatLogEntry({ ...entry, message: "x", stack: "Error: x\nat \x07a" });
  assertEquals(traced.split("\n").slice(1), ["    Error: x", "    at \\u0007a"]);
});

ifAllowed.test("`Log` writes a file, begins a new one at its limit, and opens it again by its name", async () => {
  const folder = await Deno.makeTempDir();
  const target = `${folder}/a.log`;
  const log = new Log({ target, format: "json", maxFileBytes: 200 });
  const write = (message: string) => log.write({ time, level: "info", service: "s", message });
  const until = async (path: string, text: string): Promise<string> => {
    for (;;) {
      const content = await Deno.readTextFile(path).catch(() => "");
      if (content.includes(text)) return content;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  };
  write("one");
  write("two");
  await until(target, "two");
  write("three");
  await until(target, "three");
  assertMatch(await until(`${target}.1`, "two"), /one.*\n.*two/);
  await Deno.rename(target, `${folder}/moved`);
  log.reopen();
  write("four");
  await until(target, "four");
  write("five");
  await log.close();
  assertMatch(await Deno.readTextFile(target), /four.*\n.*five.*\n$/);
  assertEquals(log.dropped, 0);
  await Deno.remove(folder, { recursive: true });
});

Deno.test("a log's reader that stands still holds nothing up, and is told what it missed", async () => {
  const taken: string[] = [];
  let isStuck = true;
  const { promise: moves, resolve: move } = Promise.withResolvers<void>();
  const stream = {
    async write(bytes: Uint8Array): Promise<number> {
      if (isStuck) await moves;
      const count = Math.min(bytes.length, 7);
      taken.push(new TextDecoder().decode(bytes.subarray(0, count)));
      return count;
    },
  };
  const sink = new LineSink(stream, {
    maxFileBytes: Infinity,
    maxPendingCharacters: 30,
    describeDropped: (count) => `${count} dropped`,
  });
  for (let i = 0; i < 100; i++) sink.write(`line ${i}`);
  assert(sink.dropped > 90, String(sink.dropped));
  isStuck = false;
  move();
  await sink.close();
  assertEquals(taken.join(""), `line 0\nline 1\nline 2\nline 3\nline 4\n95 dropped\n`);
});

Deno.test("a log writes again what a full disk has refused", async () => {
  const taken: string[] = [];
  let failures = 1;
  const sink = new LineSink({
    write(bytes: Uint8Array): Promise<number> {
      if (failures-- > 0) return Promise.reject(new Error("No space left on device"));
      taken.push(new TextDecoder().decode(bytes));
      return Promise.resolve(bytes.length);
    },
  }, { maxFileBytes: Infinity, maxPendingCharacters: 100, describeDropped: String });
  sink.write("a");
  while (taken.length === 0) await new Promise((resolve) => setTimeout(resolve, 20));
  sink.write("b");
  await sink.close();
  assertEquals(taken.join(""), "a\nb\n");
});
