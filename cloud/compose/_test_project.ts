/** Projects in temporary folders, and the programs that tests run on them. */
import { assert } from "@std/assert";
import { join } from "@std/path";
import { findProgram } from "../../_internal/testing/programs.ts";
import { run } from "../stack/_test_cli.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { type Plan, type PlanOptions, readPlan } from "./plan.ts";
import { readProject } from "./project.ts";

const ENTRY = new URL("../groundwork.ts", import.meta.url).href;

/** A project's folder. Its disposal stops the stack that `gw()` has left running. */
export interface TestProject extends AsyncDisposable {
  readonly path: string;
  /** Runs `groundwork` with these words, in the project's folder or one below it. */
  gw(words: string, below?: string): ReturnType<typeof run>;
  /** Like `gw()`, for a command that must succeed. Returns its standard output. */
  ok(words: string, below?: string): Promise<string>;
}

export function projectWith(files: Record<string, string | Uint8Array>): TestProject {
  const folder = folderWith(files);
  let runningIn: string | undefined;
  const gw: TestProject["gw"] = async (words, below = "") => {
    const result = await run(words.split(" "), {}, ENTRY, join(folder.path, below));
    if (result.code === 0 && / (?:-d|--detach)\b/.test(words)) runningIn = below;
    if (result.code === 0 && /\b(?:down|stop)\b/.test(words)) runningIn = undefined;
    return result;
  };
  return {
    path: folder.path,
    gw,
    async ok(words, below) {
      const { code, stdout, stderr } = await gw(words, below);
      assert(code === 0, `groundwork ${words}: ${stderr}`);
      return stdout;
    },
    async [Symbol.asyncDispose]() {
      // A stack also stops once its folder is gone.
      if (runningIn !== undefined) await gw("stop", runningIn);
      folder[Symbol.dispose]();
    },
  };
}

/** Reads the plan of the `compose.yaml` in a folder. */
export function planIn(
  folder: string,
  options: Partial<PlanOptions> = {},
  env: Record<string, string> = {},
): Promise<Plan> {
  const files = (options.files ?? ["compose.yaml"]).map((name) => join(folder, name));
  const scratch = join(folder, "scratch");
  return Promise.try(() => readPlan(readProject({ files, env }), { ...options, scratch }));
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
