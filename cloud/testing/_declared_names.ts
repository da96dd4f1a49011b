/** Gives a PostgreSQL whose login nobody has named the roles and databases that the project declares. */
import type { Variables } from "../compose/addresses.ts";
import { readDeclaredNames } from "../services/postgres/declared_names.ts";
import { isNamed, POSTGRES } from "../services/postgres/definition.ts";
import { listEnvFiles, readVariables } from "./_env_files.ts";
import { listProjectFiles } from "./_project_files.ts";
import { listSteps } from "./_steps.ts";
import type { Wanted } from "./_wanted.ts";

function isOpen({ definition, options }: Wanted): boolean {
  return definition.name === POSTGRES.name && !isNamed(options);
}

/**
 * Reads the user's variables, the steps of the command, and the env files that tests may load.
 *
 * @param given The further variables that the command gets, such as those of a CI job.
 */
export function withDeclaredNames(
  wanted: readonly Wanted[],
  given: Variables = {},
  command = "",
): Wanted[] {
  if (!wanted.some(isOpen)) return [...wanted];

  const env = { ...globalThis.process.env, ...given } as Variables;
  const files = listProjectFiles();
  const steps = listSteps(command, env, files);
  const sources = [
    env,
    ...steps.map(({ assigned }) => assigned),
    ...listEnvFiles(steps, files).map(readVariables),
  ];
  const words = steps.flatMap(({ words }) => words.map((word) => ["", word] as const));
  const declared = readDeclaredNames([...sources.flatMap(Object.entries), ...words]);

  return wanted.map((service) =>
    isOpen(service) ? { ...service, options: { ...service.options, declared } } : service
  );
}
