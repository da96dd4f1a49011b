/** Measures a server's CPU time for a fixed number of requests. Needs Linux and wrk. */
import { join, resolve } from "@std/path";
import { cpSync, readdirSync } from "node:fs";
import { parseArgs } from "node:util";
import { NPM, run } from "../../.ci/_programs.ts";
import { sleep } from "../../_internal/time.ts";
import { signJwt } from "../../web/middleware/jwt.ts";
import { ORIGIN, SECRET } from "./contract.mjs";

const PACKAGES = [
  ...["node@24", "fastify@5.12.10", "postgres@4.4.0", "@fastify/compress@9.2.1"],
  ...["@fastify/cookie@11.1.6", "@fastify/cors@11.4.3", "@fastify/etag@6.2.0"],
  ...["@fastify/helmet@13.2.0", "@fastify/jwt@10.2.10", "@fastify/rate-limit@11.3.0"],
  ...["@fastify/session@11.2.2", "hono@4.13.28", "@hono/node-server@2.1.13"],
  ...["@hono/zod-validator@0.9.1", "zod@4.6.7", "drizzle-orm@0.45.4", "pg@8.23.1"],
];
const CONNECTIONS = 32;
const WARM_UP_REQUESTS = 8_000;
const MEASURED_REQUESTS = 12_000;
const POLL_MS = 25;
const TOKEN_SECONDS = 86_400;

/** A kind of request. */
export interface Work {
  readonly path: string;
  readonly headers: Record<string, string>;
  /** JSON to post. Under load, `%d` becomes a number from 101 to 1,000. */
  readonly body?: string;
}

/** The CPU time of a process's threads, which the scheduler counts in nanoseconds. */
export function cpuMicroseconds(pid: number): number {
  const times = readdirSync(`/proc/${pid}/task`)
    .map((thread) => parseInt(Deno.readTextFileSync(`/proc/${pid}/task/${thread}/schedstat`)));
  return times.reduce((sum, time) => sum + time, 0) / 1_000;
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

/** Reads the one path, and `--rounds=N`. Without a path, prints `usage` and exits. */
export function readArguments(usage: string): { path: string; rounds: number } {
  const { values, positionals: [path] } = parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: { rounds: { type: "string", default: "3" } },
  });
  if (path !== undefined) return { path: resolve(path), rounds: Number(values.rounds) };

  console.error(usage);
  Deno.exit(2);
}

/** Measures the subjects in turn, and returns each one's medians. */
export async function inRounds<Subject>(
  rounds: number,
  subjects: readonly Subject[],
  measure: (subject: Subject) => Promise<number[]>,
): Promise<number[][]> {
  const results = subjects.map((): number[][] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [at, subject] of subjects.entries()) results[at]!.push(await measure(subject));
  }
  return results.map((all) => all[0]!.map((_, at) => median(all.map((costs) => costs[at]!))));
}

/** The headers of a logged-in user's call from another origin. */
export async function userHeaders(): Promise<Record<string, string>> {
  const claims = { sub: "1", exp: Math.floor(Date.now() / 1_000) + TOKEN_SECONDS };
  const token = await signJwt(claims, { algorithm: "HS256", key: SECRET });
  return { authorization: `Bearer ${token}`, origin: ORIGIN };
}

/** Puts this folder's programs beside a tarball's package and the peers, in a temporary folder. */
export async function install(
  tarball: string,
): Promise<Disposable & { folder: string; node: string }> {
  const folder = Deno.makeTempDirSync({ prefix: "groundwork-service-" });
  cpSync(import.meta.dirname!, folder, { recursive: true });
  Deno.writeTextFileSync(join(folder, "package.json"), "{}");
  await run(folder, [NPM, "install", "--no-audit", "--prefer-offline", tarball, ...PACKAGES]);
  return {
    folder,
    node: join(folder, "node_modules", "node", "bin", "node"),
    [Symbol.dispose]: () => Deno.removeSync(folder, { recursive: true }),
  };
}

/** A server in a process of its own. Its last argument is the port, and its log goes to a file. */
export class Program implements AsyncDisposable {
  readonly #log = Deno.makeTempFileSync({ suffix: ".log" });
  readonly #url: string;
  readonly #child: Deno.ChildProcess;
  #hasEnded = false;

  constructor(folder: string, command: string[]) {
    const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const { port } = listener.addr;
    listener.close();

    this.#url = `http://127.0.0.1:${port}`;
    this.#child = new Deno.Command("sh", {
      args: ["-c", 'exec "$@" > "$0"', this.#log, ...command, String(port)],
      cwd: folder,
      env: { NODE_ENV: "production" },
    }).spawn();
    this.#child.status.then(() => this.#hasEnded = true);
  }

  get cpuMicroseconds(): number {
    return cpuMicroseconds(this.#child.pid);
  }

  get peakMegabytes(): number {
    const status = Deno.readTextFileSync(`/proc/${this.#child.pid}/status`);
    return Number(/VmHWM:\s*(\d+)/.exec(status)![1]) / 1_024;
  }

  /** Sends one request, as soon as the server listens. */
  async request({ path, headers, body }: Work): Promise<Response> {
    const init = body === undefined ? { headers } : {
      method: "POST",
      headers: { ...headers, "content-type": "application/json" },
      body: body.replace("%d", "101"),
    };
    while (true) {
      try {
        return await fetch(this.#url + path, init);
      } catch (error) {
        if (this.#hasEnded) throw error;
        await sleep(POLL_MS);
      }
    }
  }

  /** Sends `count` requests, and returns the microseconds of CPU time for each. */
  async load({ path, headers, body }: Work, count: number): Promise<number> {
    const before = this.cpuMicroseconds;
    await run(import.meta.dirname!, [
      ...["wrk", "-t1", `-c${CONNECTIONS}`, "-d10m", "-s", "count.lua"],
      ...Object.entries(headers).flatMap(([name, value]) => ["-H", `${name}: ${value}`]),
      ...[this.#url + path, "--", String(count), ...body === undefined ? [] : [body]],
    ]);
    return (this.cpuMicroseconds - before) / count;
  }

  /** Returns a request's microseconds of CPU time: here at first, here once warm, and in the database. */
  async measureCosts(work: Work, database: { cpuSeconds(): number }): Promise<number[]> {
    const cold = await this.load(work, WARM_UP_REQUESTS);

    const beforeSeconds = database.cpuSeconds();
    const cost = await this.load(work, MEASURED_REQUESTS);
    return [cold, cost, (database.cpuSeconds() - beforeSeconds) * 1e6 / MEASURED_REQUESTS];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#hasEnded) this.#child.kill();
    await this.#child.status;
    Deno.removeSync(this.#log);
  }
}
