/** The command line as child processes, for tests and benchmarks. */
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { until } from "../../_internal/testing/until.ts";

const CLI = import.meta.resolve("./cli.ts");

/** A running program, whose output is collected. Disposing of it kills it. */
export class Child implements AsyncDisposable {
  out = "";
  err = "";
  /** Resolves to the exit code, when all output has been read. */
  readonly ended: Promise<number>;
  readonly #process: Deno.ChildProcess;
  #isRunning = true;

  constructor(program: string, args: string[], env: Record<string, string> = {}) {
    const options = { env, stdin: "null", stdout: "piped", stderr: "piped" } as const;
    const { stdout, stderr, status } = this.#process = new Deno.Command(program, {
      ...options,
      args,
    }).spawn();
    const collect = async (stream: typeof stdout, name: "out" | "err") => {
      for await (const text of stream.pipeThrough(new TextDecoderStream())) this[name] += text;
    };
    this.ended = Promise.all([status, collect(stdout, "out"), collect(stderr, "err")])
      .then(([{ code }]) => code).finally(() => this.#isRunning = false);
  }

  /** Starts a command of `cli.ts`. */
  static logs(...args: string[]): Child {
    return new Child(Deno.execPath(), ["run", "-A", ...STD_FLAGS, CLI, ...args], { TZ: "UTC" });
  }

  get pid(): number {
    return this.#process.pid;
  }

  /** Waits for output that matches, and returns the match. */
  async prints(pattern: RegExp): Promise<RegExpExecArray> {
    await until(() => pattern.test(this.out) || !this.#isRunning);
    const match = pattern.exec(this.out);
    if (match === null) {
      throw new Error(`The program ended without ${pattern}:\n${this.out}${this.err}`);
    }
    return match;
  }

  stop(signal: Deno.Signal): Promise<number> {
    try {
      this.#process.kill(signal);
    } catch {
      // It has ended already.
    }
    return this.ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("SIGKILL");
  }
}
