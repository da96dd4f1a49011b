/** Runs the stack's command line in a process of its own, for tests. */

const CLI = new URL("../cli.ts", import.meta.url).href;
/** As in the task `groundwork`, Deno reads only the modules that the command imports. */
const FLAGS = ["-A", "--no-check", "--unstable-lazy-dynamic-imports"];

/** Arguments for Deno; the import map that this test run was given has to be given on. */
export function commandLine(args: readonly string[], program = CLI): string[] {
  const map = new URL("../../import_map.json", import.meta.url).href;
  const usesNpm = import.meta.resolve("@std/path").startsWith("file:");
  return ["run", ...FLAGS, ...(usesNpm ? [`--import-map=${map}`] : []), program, ...args];
}

/** Runs a command to its end. */
export async function run(
  args: readonly string[],
  env: Record<string, string> = {},
  program = CLI,
  cwd = ".",
): Promise<{ code: number; stdout: string; stderr: string }> {
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: commandLine(args, program),
    env: { NO_COLOR: "1", ...env },
    cwd,
    stdin: "null",
  }).output();
  const decoder = new TextDecoder();
  return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
}

/** `start` in a process: its output as it comes. */
export class StartedStack {
  readonly process: Deno.ChildProcess;
  readonly #reader: ReadableStreamDefaultReader<string>;
  /** What it has written to standard output so far. */
  output = "";

  /** Starts it on ports of its own; `shell` runs before it in a shell that it replaces. */
  constructor(dataDir: string, args: readonly string[] = [], shell = "", program = CLI) {
    const command = commandLine(["start", "--port", "0", "--data", dataDir, ...args], program);
    const options = {
      env: { NO_COLOR: "1" },
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    } as const;
    this.process = shell === ""
      ? new Deno.Command(Deno.execPath(), { args: command, ...options }).spawn()
      : new Deno.Command("sh", {
        args: ["-c", `${shell}; exec "$0" "$@"`, Deno.execPath(), ...command],
        ...options,
      }).spawn();
    this.#reader = this.process.stdout.pipeThrough(new TextDecoderStream()).getReader();
  }

  /** Reads until the output matches. */
  async until(pattern: RegExp): Promise<RegExpExecArray> {
    for (;;) {
      const match = pattern.exec(this.output);
      if (match !== null) return match;
      const { done, value } = await this.#reader.read();
      if (done) throw new Error(`It has ended: ${this.output}`);
      this.output += value;
    }
  }

  /** Reads to the end; the exit code and what was written to standard error. */
  async end(): Promise<{ code: number; stderr: string }> {
    const stderr = new Response(this.process.stderr).text();
    for (;;) {
      const { done, value } = await this.#reader.read();
      if (done) break;
      this.output += value;
    }
    const { code } = await this.process.status;
    return { code, stderr: await stderr };
  }
}
