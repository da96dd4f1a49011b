/** Runs Node.js, npm and other programs. */
import { tmpdir } from "node:os";
import { pinned } from "../_internal/testing/pinned.ts";
import { ROOT } from "./_project.ts";

const SUFFIX = Deno.build.os === "windows" ? ".cmd" : "";
export const NPM = `npm${SUFFIX}`;
export const NPX = `npx${SUFFIX}`;
/** The major versions of Node.js that each commit tests. */
export const NODE_VERSIONS: readonly string[] = ["20", "24"];

export type Environment = Record<string, string>;

/** Runs a program and returns what it printed; an error shows that. */
export async function run(
  cwd: string,
  [program, ...args]: string[],
  env: Environment = {},
): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command(program!, {
    args,
    cwd,
    stdin: "null",
    env: { NO_COLOR: "1", ...env },
  }).output();
  const text = new TextDecoder().decode(stdout);
  if (success) return text;
  throw new Error(
    `${program} ${args.join(" ")} failed:\n${text}${new TextDecoder().decode(stderr)}`,
  );
}

/** Finds a version of Node.js, such as `24` or `22.16`: the one in `PATH` if it fits, and otherwise npm's. */
export async function findNode(version: string): Promise<string> {
  const print = ["node", "-p", "process.version+process.execPath"];
  let printed = await run(ROOT, print);
  if (!printed.startsWith(`v${version}.`)) {
    printed = await run(tmpdir(), [
      NPX,
      "-y",
      "--prefer-offline",
      "-p",
      pinned("node", version),
      ...print,
    ]);
  }
  return printed.trim().replace(/^v[\d.]+/, "");
}

/** Returns the path of an exact version of Deno, from npm. */
export async function findDeno(version: string): Promise<string> {
  const print = ["eval", "console.log(Deno.execPath())"];
  const npx = [NPX, "-y", "--prefer-offline", pinned("deno", version)];
  return (await run(tmpdir(), [...npx, ...print])).trim();
}
