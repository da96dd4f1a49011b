/**
 * Runs the `sh` blocks of each manual page from top to bottom in an empty folder. A command that ends
 * in `&` is a server, which runs until the page ends; ports are replaced by free ones. Blocks marked
 * `sh ignore` need something that the page does not make.
 */
import { assert } from "@std/assert";
import { delay } from "@std/async";
import { join } from "@std/path";
import { freePort } from "../../_internal/testing/free_port.ts";
import { listFiles, readConfig, ROOT } from "../_project.ts";

/** Commands that need a registry or are part of the gate. */
const NOT_RUN = /^np[mx] |deno task (?:bench|conformance|endurance|ok|pack|soak|test)\b/;
const PORT = /(?<=localhost:|127\.0\.0\.1:|-port[ =])\d{4,5}\b/g;
/** How often a command is tried while servers come up. */
const ATTEMPTS = 20;
/** The pause grows by this much with each attempt, which takes processor time from those servers. */
const PAUSE_MS = 1_000;
/** Ends a server that the page does not mark as one. */
const HANG_MS = 600_000;
const tasks = readConfig()["tasks"] as Record<string, string>;

function readCommands(page: string): string[] {
  const blocks = Deno.readTextFileSync(join(ROOT, page)).matchAll(/^```sh\n(.*?)^```$/gms);
  return [...blocks].flatMap(([, block]) => block!.replaceAll("\\\n", " ").split("\n"))
    .map((line) => line.replace(/(?:^|\s+)# .*/, ""))
    .filter((line) => line !== "" && !NOT_RUN.test(line));
}

/** `groundwork` where a command begins, also after variables. */
const GROUNDWORK = /(?<=^(?:exec env )?(?:\w+=\S+ )*|[|;&(] ?|\| (?:\w+=\S+ )+)groundwork\b/g;

/** `deno task` would run in the clone: this is the task's command for any folder. */
function expandTasks(command: string): string {
  const onFreePorts = command.replace(/\b(?:groundwork|deno task) start\b/, "$& --port=0");
  return onFreePorts.replaceAll(GROUNDWORK, "deno task groundwork").replaceAll(
    /deno task ([\w-]+)/g,
    (_, name: string) =>
      tasks[name]!.replace("deno run", `"${Deno.execPath()}" run --no-check`).replace(
        /\$\(.*\) (\S+)/,
        (_, file: string) =>
          `--import-map="${join(ROOT, "import_map.json")}" "${join(ROOT, file)}"`,
      ),
  );
}

class Terminal implements AsyncDisposable {
  readonly #folder = Deno.makeTempDirSync();
  readonly #ports = new Map<string, string>();
  readonly #servers = new Map<Deno.ChildProcess, Promise<void>>();
  /** What servers that ended by themselves have printed. */
  readonly #failures: string[] = [];

  #spawn(command: string): Deno.ChildProcess {
    const script = expandTasks(command).replaceAll(PORT, (port) => {
      if (!this.#ports.has(port)) this.#ports.set(port, String(freePort()));
      return this.#ports.get(port)!;
    });
    const args = ["-c", `exec 2>&1; ${script}`];
    return new Deno.Command("sh", {
      args,
      cwd: this.#folder,
      env: { GROUNDWORK_HOME: `${this.#folder}/.home` },
      stdin: "null",
      stdout: "piped",
      signal: AbortSignal.timeout(HANG_MS),
    }).spawn();
  }

  async hasProgramOf(command: string): Promise<boolean> {
    const program = /^(?:\w+=\S+ )*(\S+)/.exec(command)![1];
    return program === "deno" || program === "groundwork" ||
      (await this.#spawn(`command -v ${program}`).output()).success;
  }

  /** Resolves when the server has printed something. */
  async start(command: string): Promise<void> {
    const server = this.#spawn(`exec env ${command}`);
    const { promise: hasPrinted, resolve } = Promise.withResolvers<void>();
    this.#servers.set(
      server,
      (async () => {
        let printed = "";
        for await (const text of server.stdout.pipeThrough(new TextDecoderStream())) {
          printed += text;
          resolve();
        }
        await server.status;
        if (this.#servers.delete(server)) this.#failures.push(`${command} has ended:\n${printed}`);
        resolve();
      })(),
    );
    await hasPrinted;
    // What it has printed may be an error.
    await delay(300);
  }

  async run(command: string): Promise<void> {
    for (let attempt = 1;; attempt++) {
      const { success, stdout } = await this.#spawn(command).output();
      if (success) return;
      assert(this.#servers.size > 0 && attempt < ATTEMPTS, new TextDecoder().decode(stdout));
      await delay(attempt * PAUSE_MS);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const servers = [...this.#servers];
    this.#servers.clear();
    for (const [server] of servers) server.kill("SIGKILL");
    await Promise.all(servers.map(([, ended]) => ended));
    await Deno.remove(this.#folder, { recursive: true });
    assert(this.#failures.length === 0, this.#failures.join("\n"));
  }
}

for (const page of listFiles().filter((path) => /^docs\/.*\.md$/.test(path))) {
  const commands = readCommands(page);
  if (commands.length === 0) continue;
  // Models import the package, which only the import map of the clone finds in an empty folder.
  const mark = commands.some((command) => command.includes("--models")) ? " (Deno)" : "";

  // Ignored on Windows, which has no `sh`.
  Deno.test(
    `the commands of ${page} work as printed${mark}`,
    { ignore: Deno.build.os === "windows" },
    async (t) => {
      await using terminal = new Terminal();
      for (const command of commands) {
        const ignore = !await terminal.hasProgramOf(command);
        await t.step({
          name: ignore ? `${command} (ignored: the program is not in PATH)` : command,
          ignore,
          // Servers outlive their step; the test's own sanitizers see them end.
          sanitizeOps: false,
          sanitizeResources: false,
          fn: () =>
            command.endsWith(" &") ? terminal.start(command.slice(0, -2)) : terminal.run(command),
        });
      }
    },
  );
}
