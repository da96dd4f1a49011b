/**
 * Records a replica of the process driver. An inspector that a signal opens lists its address to every user of the
 * machine, so the replica records itself instead: it preloads a module, with which the node exchanges files in a
 * private folder.
 *
 * - `pid`: the module writes it once it listens for the signal.
 * - `request`: the name and the duration of a recording.
 * - `NAME.json`: the profile, or `null` if the recording has failed.
 */
import { pathToFileURL } from "node:url";
import { isWindows } from "../../../_internal/platform.ts";
import { PRIVATE_FOLDER } from "./files.ts";
import { outputOf } from "./process_table.ts";

/** A process ignores it by default. */
export const HOOK_SIGNAL = "SIGURG";

function hookModule(folder: string): string {
  return `const folder = ${JSON.stringify(folder)};
async function record() {
  const { name, durationMs } = JSON.parse(await Deno.readTextFile(folder + "/request"));
  await Deno.remove(folder + "/request");
  let session, result;
  try {
    session = new (await import("node:inspector/promises")).Session();
    session.connect();
    await session.post("Profiler.enable");
    await session.post("Profiler.start");
    // floor-ignore: it runs in the replica
    await new Promise((resolve) => setTimeout(resolve, durationMs).unref?.());
    result = await session.post("Profiler.stop");
  } finally {
    session?.disconnect();
    await Deno.writeTextFile(folder + "/" + name, JSON.stringify(result?.profile ?? null));
    await Deno.rename(folder + "/" + name, folder + "/" + name + ".json");
  }
}
// The program's own arguments may have looked like -A.
if (!globalThis.WorkerGlobalScope && Deno.permissions.querySync({ name: "write" }).state === "granted") {
  try {
    Deno.addSignalListener("${HOOK_SIGNAL}", () => record().catch(() => {}));
    Deno.writeTextFileSync(folder + "/pid", String(Deno.pid));
  } catch {
    // On a full disk the program runs all the same.
  }
}
`;
}

/** Adds the module to `deno run -A` or `deno serve -A`, and returns any other command as it is. */
export async function withProfileHook(
  command: string[],
  folder: string,
  env: Record<string, string>,
): Promise<string[]> {
  const [program = "", verb = "", ...rest] = command;
  const isDeno = /^(?:\/.*\/)?deno$/.test(program) && ["run", "serve"].includes(verb);
  const isAllowed = rest.includes("-A") || rest.includes("--allow-all");
  if (isWindows() || !isDeno || !isAllowed) return command;

  // An older Deno would not start with the option.
  const version = await outputOf("/usr/bin/env", `PATH=${env.PATH ?? ""}`, program, "--version")
    .catch(() => "");
  if (!/^deno (?!1\.|2\.[0-8]\.)/.test(version)) return command;

  Deno.mkdirSync(folder, PRIVATE_FOLDER);
  Deno.writeTextFileSync(`${folder}/hook.mjs`, hookModule(folder));
  return [program, verb, `--preload=${pathToFileURL(`${folder}/hook.mjs`)}`, ...rest];
}
