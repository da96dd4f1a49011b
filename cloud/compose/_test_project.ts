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
