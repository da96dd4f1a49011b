import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { HAS_REDIS, startReal, WITHOUT_REDIS } from "../../cache/redis_client/servers_test.ts";
import { Wire } from "./_test_wire.ts";
import { RedisServer } from "./server.ts";

async function cli(server: { port: number }, args: string[], input = ""): Promise<string> {
  const child = new Deno.Command("redis-cli", {
    args: ["-p", String(server.port), ...args],
    stdin: "piped",
    stdout: "piped",
    stderr: "null",
  }).spawn();
  await new Blob([input]).stream().pipeTo(child.stdin);
  return new TextDecoder().decode((await child.output()).stdout);
}

function withRedis(name: string, fn: () => Promise<void>): void {
  ifAllowed.test({ name: name + WITHOUT_REDIS, ignore: !HAS_REDIS, fn });
}

withRedis("redis-cli shows the syntax of commands as it does with Redis", async () => {
  await using own = await RedisServer.start({ port: 0 });
  await using real = await startReal({});
  for (const name of ["set", "zadd", "sort", "xadd", "eval"]) {
    const syntax = async (server: { port: number }) =>
      (await cli(server, ["help", name])).trim().split("\n")[0]!;
    assertStringIncludes(await syntax(own), "key");
    assertEquals(await syntax(own), await syntax(real));
  }
});

withRedis("`redis-cli --rdb` takes keys and functions along, in both directions", async () => {
  const dir = await Deno.makeTempDir();
  try {
    await using real = await startReal({ args: ["--repl-diskless-sync-delay", "0"] });
    const library =
      "#!lua name=l\nredis.register_function('f', function() return redis.call('get', 'a') end)";
    await cli(real, ["set", "a", "kept"]);
    await cli(real, ["function", "load", library]);
    await cli(real, ["--rdb", `${dir}/dump.rdb`]);
    await using own = await RedisServer.start({ port: 0, dir });
    await cli(own, ["--rdb", `${dir}/copy.rdb`]);
    await using back = await startReal({ args: ["--dir", dir, "--dbfilename", "copy.rdb"] });
    assertEquals(await cli(back, ["fcall", "f", "0"]), "kept\n");
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
});

ifAllowed.test("`COMMAND INFO` and `INFO` have what clients and exporters read", async () => {
  await using server = await RedisServer.start({ port: 0 });
  using wire = await Wire.to(server);
  assertStringIncludes(String(await wire.call("command", "info", "get")), "flags,RO,access,");
  const info = String(await wire.call("info"));
  for (
    const field of [
      "used_cpu_sys",
      "used_cpu_user",
      "mem_fragmentation_ratio",
      "evicted_clients",
      "latest_fork_usec",
    ]
  ) {
    assertMatch(info, new RegExp(`^${field}:[0-9.]+\r$`, "m"));
  }
});

const DEBUGGED = `local a = {1, 'two', {x = true}}
redis.call('rpush', KEYS[1], #a)
redis.debug('here', a)
local b = redis.call('lrange', KEYS[1], 0, -1)
redis.breakpoint()
b = redis.call('mget', 'no')
return redis.call('llen', KEYS[1])`;
const SESSION =
  "p,s,p,p KEYS,p z,b,b 4 99 x,b,c,t,b -4 -4 0,l 2 1,s,e 1+1,e x x,r llen k,m 5,z,c,w,s,s,";

for (const [mode, length] of [["--ldb", "1\n"], ["--ldb-sync-mode", "2\n"]] as const) {
  withRedis(`\`redis-cli ${mode}\` debugs a script as it does with Redis`, async () => {
    await using own = await RedisServer.start({ port: 0 });
    await using real = await startReal({});
    const file = await Deno.makeTempFile();
    const debug = async (server: { port: number }, source: string, commands: string) => {
      await Deno.writeTextFile(file, source);
      const output = await cli(server, [mode, "--eval", file, "k"], commands.replaceAll(",", "\n"));
      // The advice after this message is in our own words.
      return output.replace(/(?<=^No breakpoints set\. )\S.*/m, "…");
    };
    try {
      for (const server of [own, real]) await cli(server, ["rpush", "k", "before"]);
      assertEquals(await debug(own, DEBUGGED, SESSION), await debug(real, DEBUGGED, SESSION));
      assertEquals(await debug(own, "return +", ""), await debug(real, "return +", ""));
      assertStringIncludes(await debug(own, DEBUGGED, "s,a,"), "script aborted for user request");
      // A client that leaves does not keep the server waiting.
      await debug(own, "return 1", "");
      assertEquals(await cli(own, ["llen", "k"]), length);
    } finally {
      await Deno.remove(file);
    }
  });
}
