/** The parts of the store contract that the library and the server share. */
import { join } from "@std/path";
import { main } from "./cli.ts";

/** Runs `search check`, and returns whether it has found the folder sound. */
export async function check(...args: string[]): Promise<boolean> {
  const context = { print() {}, error() {}, signal: new AbortController().signal };
  return await main(["check", ...args], context) === 0;
}

/** Runs the command that a refusal names. */
export async function followAdvice(refusal: string): Promise<void> {
  const words = /check (--repair .*?)`/.exec(refusal)?.[1];
  if (words === undefined) throw new Error(`The refusal names no repair: ${refusal}`);
  if (!await check(...words.split(" "))) throw new Error("The repair has failed");
}

export function tearLog(folder: string): { path: string; sizeBytes: number } {
  const { name } = [...Deno.readDirSync(folder)].find(({ name }) => name.endsWith(".log"))!;
  const path = join(folder, name);
  const start = Uint8Array.of(1, 2, 3, 4, 200, 0, 1, ...new Uint8Array(30).fill(7));
  Deno.writeFileSync(path, start, { append: true });
  return { path, sizeBytes: start.length };
}
