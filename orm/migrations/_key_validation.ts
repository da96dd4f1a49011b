/**
 * PostgreSQL validates a new foreign key against the rows that the migrating role can see. Under
 * forced row-level security the owner sees only some, so a right key fails, or a wrong one passes.
 *
 * @module
 */
import { FULL_NAME, NAME } from "./_postgres_names.ts";
import { read } from "./schema_diff.ts";
import type { DriverConnection } from "../driver.ts";

/** A foreign key as the catalog prints it. */
const ADDS_KEY = new RegExp(
  String.raw`^ALTER TABLE (?<child>${FULL_NAME}) ADD (?:CONSTRAINT ${NAME} )?FOREIGN KEY \(.*?\) ` +
    String.raw`REFERENCES (?<parent>${FULL_NAME})\(`,
  "mu",
);
const FORCED = `SELECT oid::regclass::text FROM pg_class
  WHERE oid IN (SELECT to_regclass(name) FROM json_array_elements_text($1::text::json) name)
    AND relforcerowsecurity AND pg_has_role(relowner, 'USAGE')
    AND (SELECT NOT (rolsuper OR rolbypassrls) FROM pg_roles WHERE rolname = current_user)`;

/** Whether a text has a generated statement that adds a foreign key. */
export function addsForeignKey(text: string): boolean {
  return ADDS_KEY.test(text);
}

/**
 * Runs a function while the owner sees all rows of the tables between which some statements add a
 * foreign key. Nobody else notices, since the transaction keeps those tables locked.
 */
export async function seeingAllRows(
  connection: DriverConnection,
  statements: readonly string[],
  run: () => unknown,
): Promise<void> {
  const names = statements.flatMap((statement) => {
    const { child, parent } = ADDS_KEY.exec(statement)?.groups ?? {};
    return child === undefined ? [] : [child, parent];
  });
  const forced = names.length === 0 ? [] : await read(connection, FORCED, JSON.stringify(names));
  const alter = async (action: string) => {
    for (const [table] of forced) {
      await connection.script(`ALTER TABLE ${table} ${action} ROW LEVEL SECURITY`);
    }
  };

  // A failure rolls the transaction back, and this with it.
  await alter("NO FORCE");
  await run();
  await alter("FORCE");
}
