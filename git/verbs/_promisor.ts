/**
 * Objects that a partial clone left out and that are fetched when they are needed.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText, joinLines } from "../_bytes.ts";
import { runChild } from "../_program.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { Context } from "./context.ts";

/** The remotes that promised objects, in the order they are asked. */
export function promisorRemotes(context: Context): ByteString[] {
  const { config } = context.repo;
  const out: ByteString[] = [];
  const named = config.entry("extensions.partialclone")?.value;
  for (const name of config.subsections("remote")) {
    if (config.bool(`remote.${name}.promisor`, false) || name === named) out.push(name);
  }
  return out.sort((a, b) => Number(a === named) - Number(b === named));
}

/** Makes the object store of a partial clone ask for what is missing. */
export function commandPromisor(context: Context): void {
  const remotes = promisorRemotes(context);
  if (remotes.length === 0 || context.env.get("GIT_NO_LAZY_FETCH") === "1") return;
  context.repo.objects.setPromisor((ids) => fetchPromised(context, remotes, ids));
}

/** Fetches objects by id in a process of its own, since stores answer at once. */
function fetchPromised(
  context: Context,
  remotes: readonly ByteString[],
  ids: readonly ObjectId[],
): boolean {
  const options = [
    "--no-tags",
    "--no-write-fetch-head",
    "--recurse-submodules=no",
    "--filter=blob:none",
    "--quiet",
    "--stdin",
  ];
  const program = [...ownCommand().map(encodeText), "-c", "fetch.negotiationAlgorithm=noop"];
  const env = {
    DENO_UNSTABLE_LAZY_DYNAMIC_IMPORTS: "1",
    GIT_NO_LAZY_FETCH: "1",
    GIT_DIR: decodeText(context.repo.paths.gitDir),
    GIT_REFLOG_ACTION: "fetch",
  };
  return remotes.some((remote) =>
    runChild([...program, "fetch", remote, ...options], {
      env,
      input: joinLines(ids),
      stdout: "capture",
    }) === 0
  );
}

/** The command line that runs this program again. */
export function ownCommand(): string[] {
  const executable = Deno.execPath();
  if (!/deno(?:\.exe)?$/.test(executable)) return [executable];
  return [
    executable,
    "run",
    "-A",
    "--no-check",
    "--no-config",
    "--quiet",
    import.meta.resolve("../cli.ts"),
  ];
}
