/** The sharded store's command line, as processes. */
import { fromFileUrl } from "@std/path";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { TOKEN } from "../../../_internal/testing/kv_connect.ts";

const CLI = fromFileUrl(new URL("../cli.ts", import.meta.url));
const RUN = ["run", "-A", "--no-check", ...STD_FLAGS];

export const SHARDED_COMMAND: readonly string[] = [Deno.execPath(), ...RUN, CLI];

export function command(args: readonly string[], program = CLI): Deno.Command {
  return new Deno.Command(Deno.execPath(), {
    args: [...RUN, program, ...args],
    env: { DENO_KV_ACCESS_TOKEN: TOKEN, NO_COLOR: "1" },
    stdout: "piped",
    stderr: "piped",
  });
}

/** A server that prints "listening on URL". */
export class ServerProcess implements AsyncDisposable {
  /** Resolves to its URL. */
  readonly ready: Promise<string>;
  readonly #child: Deno.ChildProcess;
  readonly #ended: Promise<unknown>;
  #isRunning = true;
  /** The end of what it has printed. */
  output = "";

  constructor(args: readonly string[], program?: string) {
    const child = this.#child = command(args, program).spawn();
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    const read = async (stream: ReadableStream<Uint8Array<ArrayBuffer>>) => {
      for await (const text of stream.pipeThrough(new TextDecoderStream())) {
        this.output = (this.output + text).slice(-4_000);
        const url = /listening on (\S+)\n/i.exec(this.output)?.[1];
        if (url !== undefined) resolve(url);
      }
    };
    this.ready = promise;
    this.#ended = Promise.all([
      child.status.then(() => this.#isRunning = false),
      read(child.stdout),
      read(child.stderr),
    ])
      .then(() => reject(new Error(`The server has ended: ${this.output}`)));
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** The most memory that it has had, on Linux; 0 elsewhere. */
  get peakBytes(): number {
    if (Deno.build.os !== "linux" || !this.#isRunning) return 0;
    return Number(
      /VmHWM:\s*(\d+)/.exec(Deno.readTextFileSync(`/proc/${this.#child.pid}/status`))?.[1] ?? 0,
    ) * 1_024;
  }

  /** Returns the exit code. */
  async stop(signal: Deno.Signal = "SIGKILL"): Promise<number> {
    if (this.#isRunning) this.#child.kill(signal);
    await this.#ended;
    return (await this.#child.status).code;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}
