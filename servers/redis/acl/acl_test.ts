import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { HAS_REDIS, startReal, WITHOUT_REDIS } from "../../../cache/redis_client/servers_test.ts";
import { words } from "../_test_beside.ts";
import { message, Wire } from "../_test_wire.ts";
import type { RespValue } from "../resp.ts";
import type { RedisServerOptions } from "../options.ts";
import { RedisServer, RedisServerError } from "../server.ts";

const NO_KEY = "NOPERM No permissions to access a key";

const start = (options: RedisServerOptions = {}) =>
  RedisServer.start({ port: 0, log: () => {}, ...options });
const ask = (wire: Wire, line: string) => wire.call(...words(line));

async function assertRefused(wire: Wire, line: string, text: string): Promise<void> {
  assertStringIncludes(message(await ask(wire, line)), text, line);
}

/** A server, a connection of its default user, and one of the user `app`. */
async function withUser(
  rules: string,
  run: (app: Wire, admin: Wire) => Promise<void>,
): Promise<void> {
  await using server = await start();
  using admin = await Wire.to(server);
  using app = await Wire.to(server);
  assertEquals(await ask(admin, `acl setuser app on >pw ${rules}`), "OK");
  assertEquals(await ask(app, "auth app pw"), "OK");
  await run(app, admin);
}

async function session(
  options: RedisServerOptions,
  run: (wire: Wire) => Promise<void>,
): Promise<void> {
  await using server = await start(options);
  using wire = await Wire.to(server);
  await run(wire);
}

async function withFile(run: (path: string) => Promise<void>): Promise<void> {
  const path = await Deno.makeTempFile();
  await run(path).finally(() => Deno.remove(path));
}

Deno.test({
  name:
    `every command needs the categories and key permissions that it needs in Redis (e2e)${WITHOUT_REDIS}`,
  ignore: !HAS_REDIS,
  async fn() {
    await using server = await start();
    await using redis = await startReal();
    using own = await Wire.to(server);
    using real = await Wire.to(redis);
    const both = (line: string) => Promise.all([ask(own, line), ask(real, line)]);
    const users = ["%R~*", "%W~*", "~1", "%R~1 %W~2", "%W~1 %R~2", "~1 %R~2", "~1 %W~2", "&1"];
    for (const [i, rules] of users.entries()) await both(`acl setuser u${i} +@all ${rules}`);
    const dryRuns = (request: string) =>
      new TextEncoder().encode(users.map((_, i) => `acl dryrun u${i} ${request}\r\n`).join(""));
    let compared = 0;
    for (const name of await ask(own, "command list") as string[]) {
      const [ours, theirs] = (await both(`command info ${name}`) as RespValue[][][]).flat();
      // These came after 7.0.
      if (!theirs) continue;
      assertEquals(ours![6], theirs[6], name);
      // Redis 7.0 overlooks the key of a PFMERGE without sources.
      const length = name === "pfmerge" ? 3 : Math.abs(theirs[1] as number);
      // With the second list, a count of keys is often one too high.
      for (const digits of ["1212121212", "2121212121"]) {
        const request = [...name.split("|"), ...digits].slice(0, length).join(
          " ",
        );
        await Promise.all([own, real].map((wire) => wire.raw(dryRuns(request))));
        for (const rules of users) {
          const [here, there] = [await own.read(), await real.read()];
          assertEquals(
            [typeof here, here === "OK"],
            [typeof there, there === "OK"],
            `${request} with ${rules}`,
          );
        }
      }
      compared++;
    }
    assert(compared > 300);
  },
});

ifAllowed.test("the newest rule that concerns a command decides", () =>
  withUser("~* +@all -@string +get -config +config|get -select +select|1", async (app, admin) => {
    assertEquals(await ask(app, "get k"), null);
    assertEquals(await ask(app, "config get hz"), ["hz", "10"]);
    assertEquals(await ask(app, "select 1"), "OK");
    for (const line of ["set k v", "config set hz 5", "select 2"]) {
      await assertRefused(app, line, "NOPERM User app");
    }
    await ask(admin, "acl setuser app -@string -config");
    for (const line of ["get k", "config get hz"]) {
      await assertRefused(app, line, "NOPERM User app");
    }
    assertEquals(
      (await ask(admin, "acl getuser app") as string[])[5],
      "+@all +get -select +select|1 -@string -config",
    );
  }));

ifAllowed.test("keys in options are checked, whatever they are called", () =>
  withUser("+@all ~k ~asc %W~w %R~r (+@all ~other)", async (app) => {
    for (
      const line of [
        "sort k store store asc",
        "sort k store w store r",
        "sort k store r by store asc",
        "georadius k 0 0 1 m store store asc",
        "georadiusbymember k a 1 m store w storedist r",
        "xreadgroup group streams k streams x >",
        "zunionstore w 2 r x",
        "set w v get",
        "bitfield r get u4 0 set u4 0 1",
        "mget k other",
      ]
    ) await assertRefused(app, line, NO_KEY);
    await assertRefused(app, "sort k by x*", "BY option of SORT denied");
    await assertRefused(app, "sort_ro k get x*", "GET option of SORT denied");
    assertEquals(await ask(app, "sort r store w"), 0);
    assertEquals(await ask(app, "set w get"), "OK");
    assertEquals(await ask(app, "bitfield r get u4 0"), [0]);
    assertEquals(await ask(app, "get other"), null);
  }));

ifAllowed.test("scripts, functions and the debugger have the permissions of their caller", () =>
  withUser("+@all ~k", async (app, admin) => {
    const read = "return redis.call('get', 'x')";
    await ask(admin, "set x hidden");
    await admin.call(
      "function",
      "load",
      `#!lua name=l\nredis.register_function('f', function() ${read} end)`,
    );
    for (const line of [`eval "${read}" 0`, "fcall f 0"]) {
      await assertRefused(app, line, "ERR ACL failure in script: No permissions to access a key");
      assertEquals(await ask(admin, line), "hidden");
    }
    await assertRefused(app, `eval "return redis.call('sort', 'k', 'get', '*')" 0`, "SORT denied");
    const check = "return {redis.acl_check_cmd('get', 'k'), redis.acl_check_cmd('get', 'x')}";
    assertEquals(await app.call("eval", check, "0"), [1, null]);
    await ask(app, "script debug yes");
    await app.call("eval", read, "0");
    assertStringIncludes(String(await ask(app, "redis get x")), "ACL failure");
    await ask(app, "continue");
    assertStringIncludes(message(await app.read()), "ACL failure");
  }));

ifAllowed.test("a change of rules reaches queued and blocked commands, and is logged", () =>
  withUser("+@all ~a ~b", async (app, admin) => {
    await ask(app, "multi");
    await ask(app, "set a 1");
    await ask(admin, "acl setuser app resetkeys ~b");
    assertStringIncludes(
      message((await ask(app, "exec") as RespValue[])[0]!),
      "NOPERM ACLs rules changed",
    );
    await app.send("blpop", "b", "0");
    while (!String(await ask(admin, "client list")).includes("flags=b"));
    await ask(admin, "acl setuser app resetkeys");
    await ask(admin, "lpush b job");
    assertEquals(message(await app.read()), NO_KEY);
    assertEquals(await ask(admin, "keys *"), ["b"]);
    await ask(app, "llen b");
    await ask(app, `auth ${"n".repeat(5_000)} pw`);
    const log = await ask(admin, "acl log") as RespValue[][];
    assertEquals(log.map((entry) => [1, 3, 5, 7, 9].map((at) => entry[at])), [
      [1, "auth", "toplevel", "AUTH", "n".repeat(4_096)],
      [2, "key", "toplevel", "b", "app"],
      [1, "key", "multi", "a", "app"],
    ]);
  }));

for (
  const line of ["acl setuser app resetchannels &b", "acl deluser app", "client kill user app"]
) {
  ifAllowed.test(`\`${line}\` disconnects a subscriber`, () =>
    withUser("+@all &a*", async (app, admin) => {
      await assertRefused(app, "psubscribe ab*", "NOPERM No permissions to access a channel");
      assertEquals(await ask(app, "subscribe ab"), ["subscribe", "ab", 1]);
      await ask(admin, line);
      assertEquals(await ask(admin, "publish ab x"), 0);
      await assertRejects(() => app.read());
    }));
}

ifAllowed.test("`ACL SETUSER` applies all of its rules or none", () =>
  withUser("+ping", async (_, admin) => {
    const before = await ask(admin, "acl list");
    const many = Array.from({ length: 10_001 }, (_, i) => `&${i}`).join(" ");
    for (
      const bad of [
        "+nope",
        "-get|k",
        "%~k",
        '"~a\nb"',
        "#12",
        "<other",
        "(+get",
        '"(~a) +get)"',
        "~* ~k",
        many,
      ]
    ) {
      await assertRefused(admin, `acl setuser app nopass +@all ${bad}`, "ERR ");
    }
    assertEquals(await ask(admin, "acl list"), before);
  }));

ifAllowed.test("`RESET` logs out; a disabled user cannot log in; SLOWLOG shows no password", () =>
  withUser("+@all", async (app, admin) => {
    await ask(admin, "config set slowlog-log-slower-than 0 requirepass hidden");
    await ask(admin, "acl setuser app off >hidden");
    await ask(app, "reset");
    await assertRefused(app, "ping", "NOAUTH");
    for (const line of ["auth app pw", "auth nobody hidden", "auth pw"]) {
      await assertRefused(app, line, "WRONGPASS");
    }
    assertEquals(await ask(app, "auth hidden"), "OK");
    const slow = String(await ask(app, "slowlog get -1"));
    assert(slow.includes("setuser") && !slow.includes("hidden"), slow);
  }));

ifAllowed.test("users come back from CONFIG REWRITE and from ACL SAVE", async () => {
  for (const save of ["config rewrite", "acl save"]) {
    await withFile(async (path) => {
      const options = () =>
        save === "acl save"
          ? { parameters: { aclfile: path } }
          : { configFile: path, config: Deno.readTextFileSync(path) };
      let users: RespValue;
      await session(options(), async (wire) => {
        await ask(wire, "config set requirepass old");
        await ask(wire, "acl setuser default <old >new");
        assertEquals(
          await ask(wire, "acl setuser zoà on >pw ~it's:à* +echo|À (%RW~* ~k &c +@read)"),
          "OK",
        );
        users = await ask(wire, "acl list");
        assertEquals(await ask(wire, save), "OK");
      });
      await session(options(), async (wire) => {
        await assertRefused(wire, "auth old", "WRONGPASS");
        await ask(wire, "auth new");
        assertEquals(await ask(wire, "acl list"), users);
      });
    });
  }
});

ifAllowed.test("a password that was given is not lost to a file of users", () =>
  withFile(async (aclfile) => {
    const open = "user default on nopass +@all";
    for (
      const options of [
        { config: open, password: "pw" },
        { config: `${open}\nrequirepass pw` },
        { config: "requirepass pw", parameters: { aclfile } },
        { config: 'user default on >pw\nrequirepass ""' },
      ]
    ) {
      await session(options, async (wire) => {
        await assertRefused(wire, "ping", "NOAUTH");
        assertEquals(await ask(wire, "auth pw"), "OK");
      });
    }
    await Deno.writeTextFile(aclfile, open);
    await session({ password: "pw", parameters: { aclfile } }, async (wire) => {
      await ask(wire, "auth pw");
      assertEquals(await ask(wire, "acl load"), "OK");
      await ask(wire, "reset");
      await assertRefused(wire, "ping", "NOAUTH");
    });
  }));

ifAllowed.test("a bad ACL file stops the start, and changes nothing in a running server", () =>
  withFile(async (aclfile) => {
    await session({ parameters: { aclfile } }, async (wire) => {
      await Deno.writeTextFile(aclfile, "user a on\nuser b +nope\n");
      await assertRefused(wire, "acl load", "Line 2");
      assertEquals(await ask(wire, "acl users"), ["default"]);
    });
    for (const path of [aclfile, `${aclfile}.missing`]) {
      await assertRejects(() => start({ parameters: { aclfile: path } }), RedisServerError, path);
    }
  }));

ifAllowed.test("a transaction runs to its end although its connection is closed half-way", () =>
  withUser("+@all ~*", async (app, admin) => {
    for (const line of ["multi", "incr n", "client kill user app skipme no", "incr n", "exec"]) {
      await ask(app, line);
    }
    assertEquals(await ask(admin, "get n"), "2");
  }));
