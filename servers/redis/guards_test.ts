import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import type { RedisLogEntry } from "./_log.ts";
import { message, Wire } from "./_test_wire.ts";
import { RedisServer, RedisServerError } from "./server.ts";

/** Everything that a server sends to one text before it ends the connection. */
async function exchange(server: RedisServer, text: string): Promise<string> {
  using conn = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
  await conn.write(new TextEncoder().encode(text));
  try {
    return await new Response(conn.readable).text();
  } catch {
    // Unread requests at the end of a connection reset it.
    return "";
  }
}

ifAllowed.test("`RedisServer` ends a connection at the first line of an HTTP request with a body", async () => {
  const entries: RedisLogEntry[] = [];
  await using server = await RedisServer.start({ port: 0, log: (entry) => entries.push(entry) });
  using wire = await Wire.to(server);
  const requests = [
    "POST / HTTP/1.1\r\nHost: 127.0.0.1:6379\r\nContent-Length: 11\r\n\r\nSET stolen 1\r\n",
    "post / HTTP/1.1\r\nSET stolen 1\r\n",
    "PUT / HTTP/1.1\r\nHost: 127.0.0.1:6379\r\n\r\nSET stolen 1\r\n",
    "*1\r\n$5\r\nhOsT:\r\nSET stolen 1\r\n",
    "MULTI\r\nPOST /\r\nSET stolen 1\r\nEXEC\r\n",
  ];
  for (const request of requests) {
    await exchange(server, request);
    assertEquals(await wire.call("EXISTS", "stolen"), 0, request);
  }
  assertEquals(entries.length, 1, "logged once a minute");
  assertEquals(entries[0]!.level, "warning");
  assertStringIncludes(entries[0]!.message, "Possible SECURITY ATTACK detected");
});

ifAllowed.test("`RedisServer` with a password ends such a connection too", async () => {
  await using server = await RedisServer.start({ port: 0, password: "p", log: () => {} });
  assertEquals(await exchange(server, "POST / HTTP/1.1\r\nAUTH p\r\nPING\r\n"), "");
});

const LOCAL_HINT = 'to "local" for clients on this machine';

ifAllowed.test("`CONFIG SET` of `dir` and `dbfilename`, `DEBUG` and `MODULE LOAD` are refused by default", async () => {
  await using server = await RedisServer.start({ port: 0 });
  using wire = await Wire.to(server);
  for (const [name, value] of [["dir", "/tmp"], ["dbfilename", "x.rdb"]] as const) {
    const [, before] = await wire.call("CONFIG", "GET", name) as string[];
    assertEquals(
      message(await wire.call("CONFIG", "SET", "maxmemory", "1gb", name.toUpperCase(), value)),
      `ERR CONFIG SET failed (possibly related to argument '${name}') - can't set protected config`,
    );
    assertEquals(await wire.call("CONFIG", "GET", name), [name, before!]);
  }
  assertEquals(await wire.call("CONFIG", "GET", "maxmemory"), ["maxmemory", "0"]);
  assertStringIncludes(message(await wire.call("DEBUG", "JMAP")), `DEBUG command not allowed.`);
  assertStringIncludes(message(await wire.call("DEBUG", "SLEEP", "0")), LOCAL_HINT);
  for (const request of [["LOAD", "/x.so"], ["LOADEX", "/x.so"], ["UNLOAD", "x"]]) {
    const text = message(await wire.call("MODULE", ...request));
    assertStringIncludes(text, "MODULE command not allowed.");
    assertStringIncludes(text, LOCAL_HINT);
  }
});

ifAllowed.test("`RedisServer` allows what is protected when its parameters say so", async () => {
  for (const value of ["yes", "local"]) {
    const parameters = {
      "enable-protected-configs": value,
      "enable-debug-command": value,
      "enable-module-command": value,
    };
    await using server = await RedisServer.start({ port: 0, parameters });
    using wire = await Wire.to(server);
    assertEquals(await wire.call("CONFIG", "SET", "dbfilename", "x.rdb"), "OK");
    assertEquals(await wire.call("DEBUG", "SLEEP", "0"), "OK");
    assertStringIncludes(message(await wire.call("MODULE", "LOAD", "/x.so")), "has no modules");
  }
});

Deno.test("`RedisServer.start()` refuses a password that is empty or undefined", async () => {
  const unset = undefined as unknown as string;
  for (
    const options of [
      { password: "" },
      { password: unset },
      { parameters: { requirepass: "" } },
      { parameters: { requirepass: unset } },
    ]
  ) {
    const error = await assertRejects(
      () => RedisServer.start({ port: 0, ...options }),
      RedisServerError,
      "leave it out",
    );
    assertEquals(error.code, "ERR_CONFIG");
  }
});

ifAllowed.test("`RedisServer.start()` takes its texts as UTF-8, as clients send them", async () => {
  const folder = `${await Deno.makeTempDir()}/ö`;
  const password = "pässwörd 密";
  await using server = await RedisServer.start({ port: 0, password, dir: folder, log: () => {} });
  using wire = await Wire.to(server);
  const sent = String.fromCharCode(...new TextEncoder().encode(password));
  assertEquals(await wire.call("auth", sent), "OK");
  await wire.call("set", "a", "1");
  assertEquals(await wire.call("save"), "OK");
  assert((await Deno.stat(`${folder}/dump.rdb`)).isFile);
});

ifAllowed.test("`CONFIG SET` refuses by name what it would not do", async () => {
  await using server = await RedisServer.start({ port: 0 });
  using wire = await Wire.to(server);
  for (
    const line of [
      "bind 127.0.0.2",
      "aof-timestamp-enabled yes",
      "tls-ciphers HIGH",
      "bind-source-addr 127.0.0.2",
    ]
  ) {
    const [name, value] = line.split(" ") as [string, string];
    assertStringIncludes(message(await wire.call("CONFIG", "SET", name, value)), `'${name}') - `);
  }
});

for (const limit of ["1mb", "1%"]) {
  ifAllowed.test(`\`maxmemory-clients ${limit}\` disconnects the largest client, and only it`, async () => {
    await using server = await RedisServer.start({ port: 0, log: () => {} });
    using large = await Wire.to(server);
    using small = await Wire.to(server);
    await large.call("MULTI");
    await large.call("SET", "a", "x".repeat(2e6));
    await small.call("CONFIG", "SET", "maxmemory", "100mb", "maxmemory-clients", limit);
    await assertRejects(() => large.read());
    assertStringIncludes(String(await small.call("INFO", "stats")), "evicted_clients:1\r");
  });
}
