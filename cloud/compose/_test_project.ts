/** Projects in temporary folders, and the programs that tests run on them. */
import { assert } from "@std/assert";
import { basename, dirname, join } from "@std/path";
import { readdirSync, rmSync } from "node:fs";
import { defined } from "../../_internal/defined.ts";
import { onSmallDisk } from "../../_internal/testing/folders.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { open, sql } from "../../orm/mod.ts";
import { readProject } from "../compose_file/project.ts";
import { describeAddress } from "../host/container_spec.ts";
import { findRunning, stopRunning } from "../stack/running.ts";
import { LOCK_FILE } from "../stack/stack_folder.ts";
import { commandLine, run } from "../stack/_test_cli.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { readPlan, type SelectOptions, selectServices } from "./plan.ts";
import type * as planned from "./planned.ts";

const ENTRY = new URL("../groundwork.ts", import.meta.url).href;

/** A project's folder. Its disposal stops the stacks that are left running in it. */
export interface TestProject extends AsyncDisposable {
  readonly path: string;
  /** The folder that stands for the user's folder of projects. */
  readonly store: string;
  /** Runs `groundwork` with these words, in the project's folder or one below it. */
  gw(words: string | readonly string[], below?: string): ReturnType<typeof run>;
  /** Like `gw()`, for a command that must succeed. Returns its standard output. */
  ok(words: string | readonly string[], below?: string): Promise<string>;
  /** Starts `groundwork` in the project's folder, with pipes for its standard streams. */
  spawn(words: string): Deno.ChildProcess;
}

/** @param disk The folder in which the user's data folder is made. */
export function projectWith(
  files: Record<string, string | Uint8Array>,
  disk?: string,
): TestProject {
  const folder = folderWith(files);
  const home = Deno.makeTempDirSync({ prefix: "groundwork-", ...defined({ dir: disk }) });
  const env = { GROUNDWORK_HOME: home };
  const gw: TestProject["gw"] = (words, below = "") =>
    run(typeof words === "string" ? words.split(" ") : words, env, ENTRY, join(folder.path, below));
  return {
    path: folder.path,
    store: join(home, "projects"),
    gw,
    async ok(words, below) {
      const { code, stdout, stderr } = await gw(words, below);
      assert(code === 0, `groundwork ${words}: ${stderr}`);
      return stdout;
    },
    spawn: (words) =>
      new Deno.Command(Deno.execPath(), {
        args: commandLine(words.split(" "), ENTRY),
        cwd: folder.path,
        env: { NO_COLOR: "1", ...env },
        stdin: "piped",
        stdout: "piped",
        stderr: "piped",
      }).spawn(),
    async [Symbol.asyncDispose]() {
      const paths = [folder.path, home].flatMap((root) =>
        (readdirSync(root, { recursive: true }) as string[]).map((name) => join(root, name))
      );
      for (const path of paths.filter((path) => basename(path) === LOCK_FILE)) {
        const dataDir = dirname(path);
        const running = findRunning(dataDir);
        if (typeof running === "object") await stopRunning(dataDir, running);
      }
      folder[Symbol.dispose]();
      rmSync(home, { recursive: true });
    },
  };
}

/** Like `onSmallDisk()`, but the new process too starts the package's commands, if this one does. */
export function runCommandsOnSmallDisk(
  testName: string,
  test: (disk: string) => Promise<void>,
): Promise<void> {
  return onSmallDisk(testName, (disk) => {
    const standIn = setting("GROUNDWORK_STAND_IN");
    if (standIn !== undefined) Object.assign(Deno, { execPath: () => standIn });
    return test(disk);
  });
}

/** Returns the number of times that it has been called for a server's data, with this call. */
export async function countVisit(url: string): Promise<number> {
  if (url.startsWith("redis")) {
    await using client = await RedisClient.connect(url);
    return await client.incr("visits");
  }
  // The engine may load at the first connection, which takes long from source on a busy machine.
  await using db = open(url, { postgres: { connectTimeoutMs: 0 } });
  await db.run(sql`CREATE TABLE IF NOT EXISTS visits (id int)`);
  await db.run(sql`INSERT INTO visits VALUES (1)`);
  return (await db.query(sql`TABLE visits`)).length;
}

/** A server with the parts of its spec beside its own. */
type Server = ReturnType<typeof flatten>;
export type Plan = Awaited<ReturnType<typeof planIn>>;

function flatten(server: planned.Server) {
  const { spec } = server;
  return { ...spec, ...spec.server, ...spec.compose!, ...server };
}

/** Reads the plan of the `compose.yaml` in a folder. */
export async function planIn(
  folder: string,
  options: SelectOptions & { mayBeSkipped?: boolean } = {},
  env: Record<string, string> = {},
) {
  const files = (options.files ?? ["compose.yaml"]).map((name) => join(folder, name));
  const set = selectServices(readProject({ files, env }), options);
  const plan = await readPlan(set, { ...options, scratch: join(folder, "scratch") });
  const jobs = plan.jobs.map((job) => ({ ...job, command: job.spec.command! }));
  return { ...plan, servers: plan.servers.map(flatten), jobs };
}

/** Reads the plan of a file with these services, which are indented by two spaces after the first line. */
export async function planOf(
  services: string,
  files: Record<string, string | Uint8Array> = {},
): Promise<Plan> {
  using folder = folderWith({ "compose.yaml": `services:\n  ${services}`, ...files });
  return await planIn(folder.path);
}

/** Reads a service whose keys are written as in braces. */
export async function serverOf(
  keys: string,
  files: Record<string, string | Uint8Array> = {},
): Promise<Server> {
  return (await planOf(`one: { ${keys} }`, files)).servers[0]!;
}

/** Returns the URL of a server that listens on this port. */
export function urlOf(server: Server, port: number): string {
  return describeAddress(server.definition, server.spec.server, port).url;
}

/** Runs `psql` or `redis-cli` on a URL, and returns all that it prints. */
export async function ask(url: string, command: string): Promise<string> {
  const { hostname, port, password } = new URL(url);
  const login = password ? ["--no-auth-warning", "-a", decodeURIComponent(password)] : [];
  const [program, ...args] = url.startsWith("postgres")
    ? ["psql", "-XwAtq", url, "-c", command]
    : ["redis-cli", "-h", hostname, "-p", port, ...login, ...command.split(" ")];
  const { stdout, stderr } = await new Deno.Command(findProgram(program!)!, { args }).output();
  return (new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr)).trim();
}

/** Returns the URL of each service in the output of `up`. */
export function urlsIn(output: string): Record<string, string> {
  const rows = [...output.matchAll(/^(\S+) +(?:\S+:\S+ +)?(\S*127\.0\.0\.1:\S+)$/gm)];
  return Object.fromEntries(rows.map(([, name, url]) => [name, url]));
}

/** A project with every way in which files lie over each other. The second file is `compose.override.yaml`. */
export const LAYERED: Readonly<Record<string, string>> = {
  ".env": 'export OWNER=app\nSECRET="a b" # a comment\nOUTER=${MISSING:-15432}\n',
  "common/db.env": "POSTGRES_DB=${OWNER}_db\nTZ=Europe/Berlin\nPOSTGRES_USER=overridden\n",
  "common/base.yaml": `services:
  base:
    image: postgres:17
    env_file: db.env
    environment: [POSTGRES_USER=$OWNER, POSTGRES_PASSWORD=base]
    command: postgres -c work_mem=1MB
    ports: ["5000:5000"]`,
  "queue/.env": "QUEUE_PORT=16380",
  "queue/compose.yaml": 'services:\n  queue: { image: redis, ports: ["${QUEUE_PORT}:6379"] }',
  "compose.yaml": `name: layered
include: [queue/compose.yaml]
x-redis: &redis { image: "redis:\${TAG:-7}", ports: ["6379:6379"] }
services:
  db:
    extends: { file: common/base.yaml, service: base }
    environment: { POSTGRES_PASSWORD: "$SECRET$$", APP: "\${COMPOSE_PROJECT_NAME}", ID: 007 }
    ports: [{ target: 5432, published: "\${OUTER}" }]
  cache: { <<: *redis, command: redis-server --maxmemory 1mb }
  spare: { <<: *redis, profiles: [spare] }`,
  "compose.override.yaml": `services:
  db:
    command: [-c, max_connections=7]
    environment: [TZ=UTC]
  cache:
    ports: !override ["127.0.0.1:16379:6379"]
    command: !reset null
  spare:
    ports: !reset []`,
};
