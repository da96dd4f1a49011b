import { readFileSync } from "node:fs";
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { Engine, EngineServer } from "../../../servers/postgres/mod.ts";
import { type Outcome, run } from "../_test_run.ts";
import type { Streams } from "../guest.ts";

/** A schema with each kind of object, and the roles that it needs. */
export const EVERYTHING = readFileSync(
  new URL("./testdata/everything.sql", import.meta.url),
  "utf8",
);
export const ROLES = "CREATE ROLE keeper; CREATE ROLE reader LOGIN PASSWORD 'x'";

export interface TestServer extends AsyncDisposable {
  readonly engine: Engine;
  /** This machine's path of the folder in which scripts run. */
  readonly folder: string;
  attempt(script: string, streams?: Partial<Streams>): Promise<Outcome>;
  /** Returns the output of a script that must succeed without a word on standard error. */
  shell(script: string): Promise<string>;
}

/** Starts an engine, beside which scripts run as in its container. */
export async function startServer(version: 15 | 18 = 15): Promise<TestServer> {
  await using stack = new AsyncDisposableStack();
  const folder = stack.use(temporaryFolder()).path;
  const engine = stack.use(await Engine.open(undefined, { version, readableFolders: [folder] }));
  const { hostname, port } = stack.use(await EngineServer.start({ engine, localSecret: "secret" }));

  const attempt: TestServer["attempt"] = (script, streams) =>
    run(`set -eo pipefail\n${script}`, {
      env: { PGUSER: "postgres" },
      workingDir: "/work",
      pathOf: (path) => path.startsWith("/work") ? folder + path.slice("/work".length) : undefined,
      resolve: () => ({ hostname, port, secret: "secret" }),
    }, streams);
  const shell = async (script: string) => {
    const { code, stdout, stderr } = await attempt(script);
    assertEquals({ code, stderr }, { code: 0, stderr: "" }, script);
    return stdout;
  };
  return Object.assign(stack.move(), { engine, folder, attempt, shell });
}
