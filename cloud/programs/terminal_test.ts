import { assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { Engine, EngineServer } from "../../servers/postgres/mod.ts";
import { Pipe } from "./_io.ts";
import { run } from "./_test_run.ts";
import type { Guest } from "./guest.ts";

const UP = "\x1b[A";
const LEFT = "\x1b[D";
const CONTROL_C = "\x03";
const CONTROL_D = "\x04";

/** Types each group of keys, and waits for new output that matches. Returns the exit code. */
async function converse(
  argv: string[],
  guest: Partial<Guest>,
  turns: [keys: string, output: RegExp][],
): Promise<number> {
  const keys = new Pipe();
  let screen = "";
  const show = (bytes: Uint8Array) => void (screen += new TextDecoder().decode(bytes));
  const outcome = run(argv, guest, {
    stdin: (async function* () {
      for (let chunk; (chunk = await keys.input.read());) yield chunk;
    })(),
    stdout: show,
    stderr: show,
    isTerminal: true,
    keyboard: { columns: 80 },
  });

  for (const [typed, output] of turns) {
    screen = "";
    await keys.output.write(typed);
    await until(`${output} after ${JSON.stringify(typed)}`, () => output.test(screen));
  }
  keys.close();
  return (await outcome).code;
}

ifAllowed.test("at a terminal, psql edits lines and outlives Ctrl-C with its transaction", async () => {
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine, password: "pw" });
  const guest = { resolve: () => server, env: { PGUSER: "postgres", PGPASSWORD: "pw" } };
  const sleep = "do $$ begin raise notice 'a%', 'sleep'; perform pg_sleep(999); end $$;";

  const code = await converse(["psql", "-At"], guest, [
    ["", /=# $/],
    ["create table t (a int);\rbegin;\rselect 6 * 7;\r", /\n42\npostgres=\*# $/],
    [`${UP}${LEFT}0\r`, /\n420\npostgres=\*# $/],
    ["select 'open\r", /postgres'\*# $/],
    [`more${CONTROL_C}`, /\^C\npostgres=\*# $/],
    [`savepoint s; ${sleep} rollback;\r`, /asleep/],
    [CONTROL_C, /canceling statement due to user request[^]*postgres=!# $/],
    ["rollback to s; copy t from stdin;\r1\r", /ROLLBACK\n1\r\n$/],
    [CONTROL_C, /COPY from stdin failed: canceled by user[^]*postgres=!# $/],
    [CONTROL_D, /^/],
  ]);
  assertEquals(code, 0);
});

ifAllowed.test("at a terminal, Ctrl-C ends a command but not the shell that prompts", async () => {
  const loop = "while true; do echo b''egun; sleep 999; done";
  const code = await converse(["sh"], {}, [
    [`${loop}\r`, /begun/],
    [CONTROL_C, /# $/],
    [`echo $?; cat\rone\r${CONTROL_D}`, /\n130\n[^]*one\n# $/],
    ["exit 3\r", /^/],
  ]);
  assertEquals(code, 3);
  assertEquals(await converse(["sh", "-c", loop], {}, [["", /begun/], [CONTROL_C, /^/]]), 130);
});

ifAllowed.test("a terminal is raw only from a program's first read to its end", async () => {
  const modes: boolean[] = [];
  const streams = () => ({
    stdin: ReadableStream.from([new TextEncoder().encode("one\r")]),
    keyboard: { columns: 80, setRaw: (isRaw: boolean) => void modes.push(isRaw) },
  });
  await run("echo", {}, streams());
  assertEquals(modes, []);
  assertMatch((await run("tr o O", {}, streams())).stdout, /^one\r\nOne\n$/);
  assertEquals(modes, [true, false]);
});
