/**
 * Replays `testdata/*.cases`, whose steps are scripts for bash. A file is recorded with the bash and the clients
 * that are first in `PATH`. They must lead to an empty server: through `PGHOST` (a socket's folder) and `PGPORT`,
 * or a `redis-cli` that adds `-p`.
 */
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import {
  recordedCases,
  separateSteps,
  type Session,
} from "../../_internal/testing/recorded_cases.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { Engine, EngineServer } from "../../servers/postgres/mod.ts";
import { type Outcome, run } from "./_test_run.ts";
import type { Guest } from "./guest.ts";

function answerOf({ stdout, stderr, code }: Outcome): string {
  const ended = (text: string) => text.replace(/(?<=[^\n])$/, "<no newline>\n");
  return `${ended(stdout)}${stderr && `--- stderr\n${ended(stderr)}`}--- exit ${code}`;
}

/** Starts the server that a file's scripts need. */
async function startGuest(file: string, stack: AsyncDisposableStack): Promise<Partial<Guest>> {
  if (file === "shell") return {};
  if (file === "redis") {
    const server = stack.use(await RedisServer.start({ port: 0 }));
    return { resolve: () => server };
  }

  const version = file === "postgres18" ? 18 : 15;
  const engine = stack.use(await Engine.open(undefined, { version, locale: "C.UTF-8" }));
  const { hostname, port } = stack.use(await EngineServer.start({ engine, localSecret: "secret" }));
  return { env: { PGUSER: "postgres" }, resolve: () => ({ hostname, port, secret: "secret" }) };
}

async function runInBash(script: string): Promise<string> {
  const { PGHOST = "\0", PGPORT = "\0" } = Deno.env.toObject();
  const asInImage = (bytes: Uint8Array) =>
    new TextDecoder().decode(bytes)
      .replaceAll(PGHOST, "/var/run/postgresql")
      .replaceAll(PGPORT, "5432");

  using folder = temporaryFolder();
  const { stdout, stderr, code } = await new Deno.Command("bash", {
    args: ["-c", `${script}\n`],
    cwd: folder.path,
    stdin: "null",
  }).output();
  return answerOf({ stdout: asInImage(stdout), stderr: asInImage(stderr), code });
}

recordedCases("execute() prints what the real programs do", {
  folder: new URL("./testdata/", import.meta.url),
  async startOurs({ file }): Promise<Session> {
    const stack = new AsyncDisposableStack();
    const guest = await startGuest(file, stack);
    return {
      run: async (script) => answerOf(await run(`${script}\n`, guest)),
      [Symbol.asyncDispose]: () => stack.disposeAsync(),
    };
  },
  startIncumbent: () => separateSteps(runInBash),
});
