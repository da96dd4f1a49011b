// Needs Deno: it checks the permissions that the tasks grant.
/** The tasks of `deno.json` that name their permissions do their work with those alone. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { readConfig, ROOT } from "../_project.ts";

const TASKS = readConfig()["tasks"] as Record<string, string>;
const FIND_STD = "$(deno run -A .ci/std.ts)";
const ON_LOOPBACK = ["--host", "127.0.0.1", "--port", "0"];

interface RunningTask extends AsyncDisposable {
  child: Deno.ChildProcess;
  /** Its standard output and standard error so far. */
  printed: string;
  ended: Promise<Deno.CommandStatus>;
}

/** Starts the command of a task in a folder, since `deno task` would write to the clone. */
function start(folder: string, [name, ...args]: readonly string[]): RunningTask {
  const [flags, program] = TASKS[name!]!.split(` ${FIND_STD} `) as [string, string];
  const [path, ...words] = program.split(" ");
  const child = new Deno.Command(Deno.execPath(), {
    args: [...flags.split(" ").slice(1), ...STD_FLAGS, join(ROOT, path!), ...words, ...args],
    cwd: folder,
    env: { NO_COLOR: "1" },
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();

  const reading = [child.stdout, child.stderr].map(async (stream) => {
    for await (const text of stream.pipeThrough(new TextDecoderStream())) task.printed += text;
  });
  const task: RunningTask = {
    child,
    printed: "",
    ended: Promise.all(reading).then(() => child.status),
    async [Symbol.asyncDispose](): Promise<void> {
      await child[Symbol.asyncDispose]();
      await task.ended;
    },
  };
  return task;
}

/** Runs a task that must succeed, and returns what it has printed. */
async function run(folder: string, command: readonly string[], input = ""): Promise<string> {
  const task = start(folder, command);
  await new Blob([input]).stream().pipeTo(task.child.stdin);
  assert((await task.ended).success, `${command.join(" ")}: ${task.printed}`);
  return task.printed;
}

async function portOf(server: RunningTask): Promise<number> {
  await server.child.stdin.close();
  const ended = server.ended.then(() => true);
  const port = await until(async () => {
    const hasEnded = await Promise.race([ended, Promise.resolve(false)]);
    assert(!hasEnded, server.printed);
    return /(?<=(?:127\.0\.0\.1| on ):)\d+(?=\D)/.exec(server.printed)?.[0];
  });
  return Number(port);
}

Deno.test("the task `tasks` keeps a list in a file", async () => {
  using folder = temporaryFolder();
  const file = ["--file", "tasks.json"];

  assertStringIncludes(await run(folder.path, ["tasks", "add", "Buy milk", ...file]), "1");
  assertStringIncludes(await run(folder.path, ["tasks", "list", ...file]), "Buy milk");
});

Deno.test("the task `redis` runs a server that saves its data", async () => {
  using folder = temporaryFolder();
  await using server = start(folder.path, ["redis", ...ON_LOOPBACK, "--data", "."]);
  await using client = await RedisClient.connect(`redis://127.0.0.1:${await portOf(server)}`);

  assertEquals(await client.command("EVAL", "return redis.call('INCRBY', 'answer', 42)", 0), 42);
  assertEquals(await client.command("SAVE"), "OK");
  assertStringIncludes(Deno.readTextFileSync(join(folder.path, "dump.rdb")), "answer");
});

Deno.test("the task `chat` sends a file to the task `chat-server`", async () => {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(join(folder.path, "note.txt"), "Hello");
  await using server = start(folder.path, ["chat-server", ...ON_LOOPBACK]);
  const chat = ["chat", "connect", "--server", `127.0.0.1:${await portOf(server)}`];

  assertMatch(await run(folder.path, chat, "/join room\n/upload note.txt\n"), /Disconnected/);
  const uploads = join(folder.path, "uploads");
  const texts = [...Deno.readDirSync(uploads)]
    .map(({ name }) => Deno.readTextFileSync(join(uploads, name)));
  assertEquals(texts, ["Hello"]);
});
