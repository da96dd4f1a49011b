/**
 * Prints the argument that makes the current command find `@std`: nothing where the JSR registry
 * answers, `--import-map=import_map.json` where only an npm registry can be reached.
 *
 * JSR has three seconds to answer: a registry that accepts the connection and then stays silent
 * counts as absent. The copy on npm is downloaded here, before anything imports it, and refused unless
 * it has the integrity hash in `std_npm.lock`.
 */
const PROBE_TIMEOUT_MS = 3_000;
const NPM_ARGUMENT = "--import-map=import_map.json";
const LOCK = `${import.meta.dirname}/std_npm.lock`;

// Built at run time, so that loading this file does not already ask the registry.
const specifier = ["jsr:", "@std/assert@^1.0.19/equal"].join("");

const found = await Promise.race([
  import(specifier).then(() => true, () => false),
  new Promise<boolean>((resolve) => setTimeout(() => resolve(false), PROBE_TIMEOUT_MS)),
]);
if (!found) {
  const lock = JSON.parse(Deno.readTextFileSync(LOCK));
  const flags = ["--quiet", "--no-config", "--frozen", `--lock=${LOCK}`];
  const { success } = new Deno.Command(Deno.execPath(), {
    args: ["cache", ...flags, ...Object.keys(lock.specifiers)],
    stderr: "inherit",
  }).outputSync();
  if (!success) Deno.exit(1);
  console.log(NPM_ARGUMENT);
}
Deno.exit(0); // the import that is still waiting would hold the process
