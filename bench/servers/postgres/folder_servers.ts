/**
 * Our server and PostgreSQL on a data folder. It needs Linux, whose `/proc` has the memory of a process. Ours runs on
 * Deno, or on Node.js if `GROUNDWORK_PACKAGE` names the folder that `deno task pack --build` makes.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { delay } from "@std/async";
import { setting } from "../../../_internal/testing/settings.ts";
import { freePort, identityOf } from "../../../orm/postgres/_test_cluster.ts";
import { parseConnectionUrl, PostgresConnection } from "../../../orm/postgres/mod.ts";
import { denoRun } from "../../../orm/testdata/deno_run.ts";

const PACKAGE = setting("GROUNDWORK_PACKAGE");
const POSTGRES_BIN = setting("GROUNDWORK_POSTGRES_BIN") ?? "/usr/lib/postgresql/15/bin";
const PASSWORD = "benchmark";
const TICKS_PER_SECOND = 100;

export async function run(program: string, options: Deno.CommandOptions): Promise<void> {
  const { success, stderr } = await new Deno.Command(program, options).output();
  if (!success) throw new Error(`${program} failed: ${new TextDecoder().decode(stderr)}`);
}

/** Returns a function that starts a server on the folder. */
export type System = (folder: string) => Promise<(port: number) => Deno.Command>;

export const groundwork: System = (folder) => {
  const [program, ...args] = PACKAGE
    ? ["node", join(PACKAGE, "cloud", "_bin.cjs")]
    : denoRun("../../../orm/cli.ts", import.meta);
  return Promise.resolve((port) =>
    new Deno.Command(program!, {
      args: [...args, "postgres", "serve", "--data", folder, "--port", String(port)],
      env: { POSTGRES_PASSWORD: PASSWORD },
      stdout: "null",
    })
  );
};

export const postgres: System = async (folder) => {
  const identity = await identityOf(folder);
  if (identity.uid !== undefined) await Deno.chown(folder, identity.uid, identity.gid!);
  const args = ["-D", folder, "-U", "postgres", "-A", "trust", "--locale=C", "-E", "UTF8"];
  await run(`${POSTGRES_BIN}/initdb`, { ...identity, args });
  return (port) =>
    new Deno.Command(`${POSTGRES_BIN}/postgres`, {
      ...identity,
      args: ["-D", folder, "-p", String(port), "-h", "127.0.0.1", "-k", ""],
      stderr: "null",
    });
};

export class Server implements AsyncDisposable {
  readonly url: string;
  readonly #child: Deno.ChildProcess;

  constructor(command: (port: number) => Deno.Command) {
    const port = freePort();
    this.url = `postgres://postgres:${PASSWORD}@127.0.0.1:${port}/postgres?sslmode=disable`;
    this.#child = command(port).spawn();
  }

  /** Waits until it answers. */
  async query(sql: string): Promise<void> {
    for (let tries = 0;; tries++) {
      await using connection = await PostgresConnection.connect(parseConnectionUrl(this.url))
        .catch((error) => tries < 10_000 ? delay(5) : Promise.reject(error)) ?? undefined;
      if (connection) return void await connection.query(sql);
    }
  }

  /** `VmHWM` is the peak, and `VmRSS` the present memory. For PostgreSQL, it is only that of the first process. */
  memoryMb(field: "VmHWM" | "VmRSS"): number {
    const status = readFileSync(`/proc/${this.#child.pid}/status`, "utf8");
    return Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)![1]) * 1024 / 1e6;
  }

  /** That of the process and of its children that have ended. */
  processorSeconds(): number {
    const fields = readFileSync(`/proc/${this.#child.pid}/stat`, "utf8").split(") ")[1]!.split(" ");
    return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGINT");
    await this.#child.status;
  }
}
