/** Projects whose commands and hosts run in this process, which saves starting a process for each. */
import { assert } from "@std/assert";
import { join } from "node:path";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { sleep } from "../../_internal/time.ts";
import { readProject } from "../compose_file/project.ts";
import { startProjectHost } from "../host/_test_project_host.ts";
import { nameOf } from "./folders.ts";
import { compose, enterFolder, groundwork } from "./_test_commands.ts";
import { projectWith, type TestProject } from "./_test_project.ts";

export type HostedProject = Omit<TestProject, "spawn">;

function asPrinted(text: string): string {
  return text === "" ? "" : `${text}\n`;
}

/**
 * Like {@linkcode projectWith}, for a test that is not about processes, and whose commands each run
 * beside a `compose.yaml`. A soak test gets real processes.
 */
export function hostedProjectWith(files: Record<string, string>): HostedProject {
  if (IS_SOAK) return projectWith(files);

  const resources = new AsyncDisposableStack();
  const { path } = resources.use(enterFolder(files));
  const store = join(path, ".home", "projects");
  const running = new Set<string>();

  const { isTerminal } = Deno.stdin;
  Deno.stdin.isTerminal = () => false;
  resources.defer(() => void (Deno.stdin.isTerminal = isTerminal));

  async function startHost(name: string): Promise<void> {
    const host = resources.use(new AsyncDisposableStack());
    running.add(name);
    await startProjectHost(join(store, name), host, () => {
      running.delete(name);
      // The request to stop needs its response first.
      const stopped = sleep(0).then(() => host.disposeAsync());
      resources.defer(() => stopped);
    });
  }

  const gw: HostedProject["gw"] = async (line, below = "") => {
    const words = typeof line === "string" ? line.split(" ") : [...line];
    const name = nameOf(readProject({ files: [join(path, below, "compose.yaml")], env: {} }));
    if (!running.has(name)) await startHost(name);

    Deno.chdir(join(path, below));
    try {
      const { code, stdout, stderr } =
        await (words[0] === "compose" ? compose(words.slice(1)) : groundwork(words));
      return { code, stdout: asPrinted(stdout), stderr: asPrinted(stderr) };
    } finally {
      Deno.chdir(path);
    }
  };

  return {
    path,
    store,
    gw,
    async ok(words, below) {
      const { code, stdout, stderr } = await gw(words, below);
      assert(code === 0, `groundwork ${words}: ${stderr}`);
      return stdout;
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
