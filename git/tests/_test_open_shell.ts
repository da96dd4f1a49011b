/** A shell that stays open. Forking it costs far less than forking the test's process. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Ran } from "./_test_support.ts";
import { env } from "../methods/_test_repositories.ts";

export interface OpenShell extends AsyncDisposable {
  /** Runs a script in a subshell. Scripts must not overlap. */
  run(script: string): Promise<Ran>;
}

/** Starts a shell in a folder, where it uses the files `out` and `err`. */
export function openShell(cwd: string): OpenShell {
  const child = spawn("sh", { cwd, env, stdio: ["pipe", "pipe", "inherit"] });
  const closed = once(child, "close");
  const codes = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const read = (name: string) => Deno.readTextFileSync(`${cwd}/${name}`);

  return {
    async run(script) {
      child.stdin.write(`(${script}\n) </dev/null >out 2>err; echo $?\n`);
      const { value } = await codes.next();
      return { code: Number(value), out: read("out"), err: read("err") };
    },
    async [Symbol.asyncDispose]() {
      child.stdin.end();
      await closed;
    },
  };
}
