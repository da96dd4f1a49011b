// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../testing/permissions.ts";
import {
  didYouMean,
  readArguments,
  readNumber,
  readPort,
  readSize,
  runCommand,
  UsageError,
  VERSION,
} from "./command_line.ts";

const NAMES = {
  text: ["port", "password", "note"],
  flags: ["read-only", "quiet"],
  lists: ["peer"],
  aliases: { p: "port" },
  mayBeEmpty: ["note"],
  words: [0, 2],
} as const;

function read(...args: string[]) {
  return readArguments(args, NAMES);
}

ifAllowed.test("VERSION is that of the package (e2e)", async () => {
  const config = await Deno.readTextFile(new URL("../../deno.json", import.meta.url));
  assertEquals(VERSION, JSON.parse(config).version);
});

ifAllowed.test("readArguments() tells words, values, flags and lists apart (e2e)", () => {
  const args = ["a", "--port=80", "--quiet", "--peer", "x", "--peer=y", "--note=", "--", "--b"];
  assertEquals(read(...args), {
    words: ["a", "--b"],
    text: { port: "80", password: undefined, note: "" },
    flags: { "read-only": false, quiet: true },
    lists: { peer: ["x", "y"] },
  });
  const dashes = read("--note", "-", "--password", "-x1", "-");
  assertEquals([dashes], [{
    words: ["-"],
    text: { port: undefined, password: "-x1", note: "-" },
    flags: { "read-only": false, quiet: false },
    lists: { peer: [] },
  }]);
  assertEquals(read("007", "-p", "0x10"), {
    words: ["007"],
    text: { port: "0x10", password: undefined, note: undefined },
    flags: { "read-only": false, quiet: false },
    lists: { peer: [] },
  });
});

ifAllowed.test("readArguments() refuses what it does not know, and says what was probably meant (e2e)", () => {
  const cases: [args: string[], message: string][] = [
    [["--readonly"], 'Unknown option "--readonly". Did you mean "--read-only"?'],
    [["--read_only=yes"], 'Unknown option "--read_only". Did you mean "--read-only"?'],
    [["--passwrod=x"], 'Unknown option "--passwrod". Did you mean "--password"?'],
    [["--frobnicate"], 'Unknown option "--frobnicate".'],
    [["-x"], 'Unknown option "-x". Did you mean "-p"?'],
    [["--port"], "--port needs a value."],
    [["--password="], "--password needs a value."],
    [["--peer=a", "--peer="], "--peer needs a value."],
    [["--quiet=maybe"], '--quiet is given or not: it has no value "maybe".'],
    [["a", "b", "c"], 'Unexpected argument "c".'],
  ];
  for (const [args, message] of cases) assertThrows(() => read(...args), UsageError, message);
  assertThrows(() => readArguments([], { words: [1, 1] }), UsageError, "An argument is missing.");
});

Deno.test("readArguments() finds --help, -h and --version beside anything", () => {
  assertEquals(read("--nonsense", "-h"), "help");
  assertEquals(read("--help"), "help");
  assertEquals(read("a", "b", "c", "--version"), "version");
});

Deno.test("numbers, ports and sizes are read whole or refused", () => {
  assertEquals([readNumber("n", "12"), readNumber("n", undefined)], [12, undefined]);
  assertEquals(readPort("port", "65535"), 65535);
  assertEquals(
    ["512mb", "64k", "1G", "10", "2MiB"].map((text) => readSize("maxmemory", text)),
    [536870912, 65536, 1073741824, 10, 2097152],
  );
  for (const text of ["", "-1", "1e3", "0x10", "65536", "80 ", "８０"]) {
    assertThrows(() => readPort("port", text), UsageError, "--port needs a number from 0 to 65535");
  }
  for (const text of ["", "lots", "1.5.1g", "9999999999999g"]) {
    assertThrows(() => readSize("maxmemory", text), UsageError, "--maxmemory needs a size");
  }
});

Deno.test("didYouMean() says nothing where nothing is close", () => {
  assertEquals(didYouMean("x", []), "");
  assertEquals(didYouMean("rnu", ["rpc", "run"]), ' Did you mean "run"?');
  assertEquals(didYouMean("resotre", ["backup", "restore"]), ' Did you mean "restore"?');
});

Deno.test("runCommand() gives the exit codes and one line an error", async () => {
  const lines: string[] = [];
  const run = (error: unknown) =>
    runCommand(() => {
      throw error;
    }, (line) => lines.push(line));
  const codes = [
    await runCommand(() => 3),
    await run(new UsageError("An argument is missing.")),
    await run(new Error("Cannot read \x1b[2Jx")),
    await run(new Deno.errors.BrokenPipe("Broken pipe (os error 32)")),
    await run(Object.assign(new Error("write EPIPE"), { code: "EPIPE" })),
  ];
  assertEquals(codes, [3, 2, 1, 0, 0]);
  assertEquals(lines, ["An argument is missing. See --help", "Cannot read \\x1b[2Jx"]);
});

Deno.test("`readArguments()` takes an empty word after an option as its value", () => {
  const names = { text: ["prefix", "name"], mayBeEmpty: ["prefix"] };
  const read = readArguments(["--prefix", "", "db"], names);
  assertEquals([read.text.prefix, read.words], ["", ["db"]]);
  assertThrows(() => readArguments(["--name", ""], names), Error, "--name needs a value");
});

Deno.test("`readArguments()` takes a value that is joined to its short option", () => {
  const names = { ...NAMES, aliases: { n: "note", e: "peer", q: "quiet" } };
  const { text, flags, lists, words } = readArguments(
    ["-qnx.yaml", "-eA=1", "-e=B=2", "-e10", "-eq", "-e", "-nx", "--", "-eC"],
    names,
  );
  assertEquals([text.note, flags.quiet, words], ["x.yaml", true, ["-eC"]]);
  assertEquals(lists.peer, ["A=1", "B=2", "10", "q", "-nx"]);
  assertEquals(readArguments(["-qn", "-"], names).text.note, "-");
  assertThrows(() => readArguments(["-zeA"], names), UsageError, "Unknown option");
});
