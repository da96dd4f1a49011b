/** Gives a PostgreSQL whose login no file has named the roles and databases that the project declares. */
import type { Variables } from "../compose/addresses.ts";
import { readDeclaredNames } from "../services/postgres/declared_names.ts";
import { isNamed, POSTGRES, type PostgresSettings } from "../services/postgres/definition.ts";
import { listEnvFiles, readVariables } from "./_env_files.ts";
import { listProjectFiles } from "./_project_files.ts";
import { readSteps } from "./_steps.ts";
import type { Wanted } from "./_wanted.ts";

/**
 * Reads the user's variables, the steps of the command, and the env files that tests may load.
 *
 * @param given The further variables that the command gets, such as those of a CI job.
 * @param roles Present for `run`: the roles of its flags. Its other flags then add to the declared names too.
 */
export function withDeclaredNames(
  wanted: readonly Wanted[],
  given: Variables = {},
  command = "",
  roles?: readonly string[],
): Wanted[] {
  const isPostgres = ({ definition }: Wanted) => definition.name === POSTGRES.name;
  if (!wanted.some(isPostgres)) return [...wanted];

  const env = { ...globalThis.process.env, ...given } as Variables;
  const files = listProjectFiles();
  const { steps } = readSteps(command, env, files);
  const sources = [
    env,
    ...steps.map(({ assigned }) => assigned),
    ...listEnvFiles(steps, files).map(readVariables),
  ];
  const words = steps.flatMap(({ words }) => words.map((word) => ["", word] as const));
  const declared = readDeclaredNames([...sources.flatMap(Object.entries), ...words]);

  return wanted.map((service) => {
    if (!isPostgres(service)) return service;
    const options: PostgresSettings = service.options;
    const isOpen = !isNamed(roles === undefined ? options : service.server?.settings ?? {});
    // Flags apply to the first server of a kind.
    const added = service.key === POSTGRES.name ? roles ?? [] : [];
    if (!isOpen && added.length === 0) return service;

    const own = isOpen ? declared : { roles: [], databases: [] };
    const names = { ...own, roles: [...own.roles, ...added] };
    // The name of a database is not a reason to refuse the logins that work without it.
    const trusts = isOpen && isNamed(options) && (options.user ?? options.password) === undefined;
    return { ...service, options: { ...options, ...trusts && { trust: true }, declared: names } };
  });
}
