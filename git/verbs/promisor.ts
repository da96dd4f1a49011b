/**
 * Objects that a partial clone left out and that are fetched when they are needed.
 *
 * @module
 */
import { optionalVariable } from "../../_internal/permissions.ts";
import { type ByteString, decodeText, encodeText, joinLines } from "../_bytes.ts";
import { currentProcess, ownCommand } from "../_process.ts";
import { runChild, type Variables } from "../system/program.ts";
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
  context.repo.objects.setPromisor((ids) => {
    context.beforeLazyFetch?.(ids);
    return fetchPromised(context, remotes, ids);
  });
}

/** The command line that fetches the objects whose ids are on its standard input. */
export function lazyFetchArguments(remote: ByteString): ByteString[] {
  // A refetch offers no commits, from which the remote would conclude that we have their blobs.
  const onlyThese = ["--stdin", "--refetch", "--filter=blob:none"];
  const withoutTraces = ["recurse-submodules", "tags", "write-fetch-head"].map((effect) =>
    `--no-${effect}`
  );
  return ["fetch", "--quiet", ...onlyThese, ...withoutTraces, remote];
}

/** The environment of that command. */
export const LAZY_FETCH_VARIABLES: Variables = {
  GIT_NO_LAZY_FETCH: "1",
  GIT_REFLOG_ACTION: "fetch",
};

/** Ends the wait for a host that runs in the very thread that the child blocks. */
const STALL_LIMIT = ["-c", "http.lowSpeedLimit=1", "-c", "http.lowSpeedTime=60"];

/** Fetches objects in a child process, because reading an object is synchronous. */
function fetchPromised(
  context: Context,
  remotes: readonly ByteString[],
  ids: readonly ObjectId[],
): boolean {
  const program = ownCommand()?.map(encodeText);
  if (program === undefined) {
    context.err(
      `error: cannot fetch ${
        ids[0]
      } on demand from a bundled program; check out a commit that has it first, or clone without --filter\n`,
    );
    return false;
  }
  if (!currentProcess().real && !context.config.has("http.lowspeedtime")) {
    program.push(...STALL_LIMIT);
  }
  // A command's own environment may lack it, and the child would download its modules again.
  const denoFolder = optionalVariable("DENO_DIR");
  const env = {
    ...LAZY_FETCH_VARIABLES,
    ...denoFolder && { DENO_DIR: denoFolder },
    DENO_UNSTABLE_LAZY_DYNAMIC_IMPORTS: "1",
    GIT_DIR: decodeText(context.repo.paths.gitDir),
  };
  return remotes.some((remote) =>
    runChild([...program, ...lazyFetchArguments(remote)], {
      env,
      input: joinLines(ids),
      stdout: "capture",
    }) === 0
  );
}
