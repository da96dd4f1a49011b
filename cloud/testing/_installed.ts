/** `run --real` and `globalSetup({ real })`: installed programs in place of our PostgreSQL and Redis. */
import { installedDriverOf } from "../installed/drivers.ts";
import { REAL_VARIABLE, wantsInstalled } from "../drivers/installed.ts";
import { override } from "./projects.ts";
import { specOfWanted, type Wanted } from "./_wanted.ts";

/** A URL, so that a run on our own servers looks for no program. */
const INSTALLATION = new URL("../installed/installation.ts", import.meta.url);

/** Sets the variable that asks for installed programs, and returns the function that takes that back. */
export function askForInstalled(versions: true | "any"): () => void {
  const { env } = globalThis.process;
  const isAny = versions === "any" || env[REAL_VARIABLE] === "any";
  return override(env, { [REAL_VARIABLE]: isAny ? "any" : "1" });
}

/** An image that only resembles Redis stays ours. */
function isReplaceable({ definition, server }: Wanted): boolean {
  if (server !== undefined) return server.spec.server!.installed !== undefined;
  return installedDriverOf(definition.name) !== undefined;
}

function describeOwn(names: readonly string[]): string {
  const list = new Intl.ListFormat("en-GB").format(names);
  return `${list} ${names.length === 1 ? "is" : "are"} our own`;
}

/**
 * Gives each service its installed program if the run asks for those, and tells the user which server is which.
 *
 * @throws {TestServiceError} With code `not_installed` if a declared version is missing.
 */
export async function chooseInstalled(
  wanted: readonly Wanted[],
  hasDocker: boolean,
): Promise<readonly Wanted[]> {
  if (!wantsInstalled()) return wanted;

  const { chooseProgram }: typeof import("../installed/installation.ts") = await import(
    INSTALLATION.href
  );
  const choices = wanted.map((one) => isReplaceable(one) && chooseProgram(specOfWanted(one)));
  const own = wanted.filter((_, index) => !choices[index])
    .map(({ key, server }) => server?.service ?? key);
  const clauses = [
    choices.flatMap((choice) => choice ? [choice.description] : []).join(", "),
    own.length > 0 && describeOwn(own),
    hasDocker &&
    "containers of PostgreSQL and Redis run installed programs, and all others our own",
  ];
  console.error(`groundwork: ${clauses.filter(Boolean).join("; ")}`);

  return wanted.map((one, index) => {
    const choice = choices[index];
    return choice ? { ...one, installation: choice.installation } : one;
  });
}
