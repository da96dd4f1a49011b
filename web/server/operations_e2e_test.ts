/** A server as supervisors, containers and pipes treat it. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { delay } from "@std/async";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

function argumentsFor(program: string): string[] {
  const map = new URL("../../import_map.json", import.meta.url).href;
  const usesNpm = import.meta.resolve("@std/path").startsWith("file:");
  const script = new URL(`../testdata/${program}`, import.meta.url).href;
  return ["run", "-A", "--no-check", ...(usesNpm ? [`--import-map=${map}`] : []), script];
}

/** The program of `testdata/operated_program.ts`; nobody reads its standard output. */
class Program implements AsyncDisposable {
  readonly #child: Deno.ChildProcess;
  readonly #errors: ReadableStreamDefaultReader<string>;
  #text = "";
  url = "";

  constructor() {
    this.#child = new Deno.Command(Deno.execPath(), {
      args: argumentsFor("operated_program.ts"),
      env: { NO_COLOR: "1" },
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    this.#errors = this.#child.stderr.pipeThrough(new TextDecoderStream()).getReader();
  }

  async start(): Promise<this> {
    await this.until("\n");
    this.url = `http://127.0.0.1:${this.#text.trim()}`;
    return this;
  }

  async until(text: string): Promise<void> {
    while (!this.#text.includes(text)) {
      const { done, value } = await this.#errors.read();
      if (done) throw new Error(`The end came before ${text}: ${this.#text}`);
      this.#text += value;
    }
  }

  kill(signal: Deno.Signal): void {
    this.#child.kill(signal);
  }

  get code(): Promise<number> {
    return this.#child.status.then(({ code }) => code);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      this.#child.kill("SIGKILL");
    } catch {
      // It has ended.
    }
    await this.#child.stdout.cancel();
    while (!(await this.#errors.read()).done);
    await this.#child.status;
  }
}

ifAllowed.test("A log that nobody reads does not stop the server", async () => {
  await using program = await new Program().start();
  // More than a pipe holds.
  const path = "x".repeat(2_000);
  for (let count = 0; count < 20; count++) {
    const asked = Array.from({ length: 10 }, () => fetch(`${program.url}/${path}`));
    for (const response of await Promise.all(asked)) assertEquals(await response.text(), "x");
  }
});

ifAllowed.test({
  name: "A signal that comes twice is one orderly stop",
  ignore: Deno.build.os === "windows",
  async fn() {
    await using program = await new Program().start();
    const running = fetch(`${program.url}/slow`);
    await delay(200);
    program.kill("SIGTERM");
    program.kill("SIGTERM");
    assertEquals(await (await running).text(), "finished");
    await program.until("finished");
    assertEquals(await program.code, 0);
  },
});

ifAllowed.test("`drainOnUnhandled()` lets running requests finish, and ends with 1", async () => {
  await using program = await new Program().start();
  const running = fetch(`${program.url}/slow`);
  await delay(200);
  await (await fetch(`${program.url}/forgotten`)).text();
  assertStringIncludes(await (await running).text(), "finished");
  assertEquals(await program.code, 1);
  await program.until("Unhandled error: Error: forgotten");
});

ifAllowed.test("Relative paths survive `Deno.chdir()`, and a template may have a byte order mark", async () => {
  const cwd = await Deno.makeTempDir();
  const args = argumentsFor("moving_program.ts");
  const { stdout } = await new Deno.Command(Deno.execPath(), { args, cwd, stderr: "inherit" })
    .output();
  await Deno.remove(cwd, { recursive: true });
  assertEquals(new TextDecoder().decode(stdout), "file\nä\na.html,a.txt,elsewhere\n");
});

async function outputOf(args: string[], env: Record<string, string> = {}): Promise<string> {
  const command = new Deno.Command(Deno.execPath(), { args, env: { NO_COLOR: "1", ...env } });
  const { success, stdout, stderr } = await command.output();
  return new TextDecoder().decode(success ? stdout : stderr);
}

ifAllowed.test("the first server listens where `DENO_SERVE_ADDRESS` says (not on Windows)", {
  ignore: Deno.build.os === "windows",
}, async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/socket`;
  const run = (address: string, ...args: string[]) =>
    outputOf([...argumentsFor("hosted_program.ts"), ...args], { DENO_SERVE_ADDRESS: address });
  const withFirstAt = (hostname: string) =>
    `${JSON.stringify(["127.0.0.1", hostname, "127.0.0.1", "first"])}\n`;

  assertEquals(await run(`unix:${path}`, path), withFirstAt(path));
  assertEquals(await run(`duplicate,unix:${path}`, path), withFirstAt("127.0.0.1"));
  assertStringIncludes(await run("bogus"), "give app.fetch to Deno.serve");

  const port = freePort();
  assertEquals(
    await run(`tcp:127.0.0.1:${port}`, String(port)),
    withFirstAt("127.0.0.1"),
  );
});

ifAllowed.test("a default server with a heap of 256 MB survives any JSON body", async () => {
  const args = argumentsFor("dense_json_program.ts")
    .toSpliced(1, 0, "--v8-flags=--max-old-space-size=256");
  assertEquals(await outputOf(args), "200\n413\n");
});
