import { assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { main, parseRedisArguments, UsageError } from "./cache_cli.ts";

Deno.test("`parseRedisArguments()` reads what the server needs", () => {
  assertEquals(parseRedisArguments(["--port", "7000", "--aof", "/data/a.aof", "my.conf"]), {
    options: { port: 7000, aof: "/data/a.aof" },
    portIsAsked: true,
    configFile: "my.conf",
  });
  assertEquals(parseRedisArguments(["--help"]), "help");
});

for (
  const args of [["--port", "x"], ["--port", "70000"], ["--nope"], ["--appendfsync", "later"], [
    "--aof",
    "",
  ]]
) {
  Deno.test(`\`parseRedisArguments()\` refuses ${args.join(" ")}`, () => {
    assertThrows(() => parseRedisArguments(args), UsageError);
  });
}

ifAllowed.test("`main()` exits with 2 for a command that does not exist", async () => {
  const error = console.error;
  const lines: string[] = [];
  console.error = (line: string) => lines.push(line);
  try {
    for (const args of ["nope", "redis serv", "serve --peers a:1", "serve --data x"]) {
      assertEquals(await main(args.split(" ")), 2);
    }
  } finally {
    console.error = error;
  }
  assertEquals(lines.map((line) => line.replace(/ See .*/, "")), [
    'Unknown command "nope".',
    'Unknown command "serv". Did you mean "serve"? For a path, write ./serv.',
    '--peers needs URLs, not "a:1".',
    "--data does not apply here: a peer holds only copies, in memory.",
  ]);
});

ifAllowed.test("a redis.conf in UTF-16 is refused by name", async () => {
  const file = await Deno.makeTempFile();
  const { error } = console;
  let printed = "";
  console.error = (line) => printed += line;
  try {
    const units = Uint16Array.from("\ufeffport 0\nnonsense 1\n", (char) => char.charCodeAt(0));
    await Deno.writeFile(file, new Uint8Array(units.buffer));
    assertEquals(await main(["redis", file]), 1);
    assertEquals(printed, `Cannot read ${file}: it is not UTF-8 in line 1. Save it as UTF-8.`);
  } finally {
    console.error = error;
    await Deno.remove(file);
  }
});

Deno.test("`parseRedisArguments()` takes redis-server's flags for a primary and for TLS", () => {
  const line = "--replicaof 127.0.0.1 6380 --port 0 --tls-port 6379 redis.conf";
  assertEquals(parseRedisArguments(line.split(" ")), {
    options: { parameters: { "replicaof": "127.0.0.1 6380", "tls-port": "6379", "port": "0" } },
    portIsAsked: true,
    configFile: "redis.conf",
  });
});

Deno.test("`parseRedisArguments()` takes every parameter of redis.conf as a flag", () => {
  const parsed = parseRedisArguments([
    "--appendonly",
    "yes",
    "--tls-protocols=TLSv1.3",
    "--save",
    "",
  ]);
  assertEquals(parsed, {
    options: { parameters: { "appendonly": "yes", "tls-protocols": "TLSv1.3", "save": "" } },
    portIsAsked: false,
    configFile: undefined,
  });
  assertThrows(() => parseRedisArguments(["--apendonly", "yes"]), UsageError, "--appendonly");
});

Deno.test("`parseRedisArguments()` takes values of several words without quotes, as redis-server does", () => {
  const parsed = parseRedisArguments([
    ..."--save 60 1 --save 900 2 --bind 127.0.0.1 -::1 7000.conf --include a --include b".split(
      " ",
    ),
    ...["--rename-command", "FLUSHALL", "", "--rename-command", "CONFIG", "secret"],
  ]);
  assertEquals(parsed, {
    options: {
      parameters: { save: "60 1 900 2", bind: "127.0.0.1 -::1" },
      config: 'include "a"\ninclude "b"\nrename-command FLUSHALL ""\nrename-command CONFIG secret',
    },
    portIsAsked: false,
    configFile: "7000.conf",
  });
});
