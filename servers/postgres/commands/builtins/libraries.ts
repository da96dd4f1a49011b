// LOAD. The engine's own libraries are always there, and it cannot load any other.
import { bundledExtension } from "../../catalog/extensions.ts";
import { insufficientPrivilege } from "../../catalog/rights.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import type { CommandContext } from "../context.ts";

/**
 * No result depends on these. `auto_explain` writes plans to PostgreSQL's log, and here it writes
 * none.
 */
const HARMLESS = ["auto_explain", "pgoutput", "test_decoding", "_int", "pgxml"];
/** PostgreSQL's other libraries, whose effect the engine lacks. */
const LACKING = [
  "auth_delay",
  "basebackup_to_shell",
  "basic_archive",
  "passwordcheck",
  "pg_overexplain",
];

export function loadLibrary({ names, settings, version }: CommandContext, path: string): void {
  if (!names.rights.role.superuser) {
    throw insufficientPrivilege(`access to library "${path}" is not allowed`);
  }
  const name = path.replace(/^\$libdir\/|\.so$/g, "");
  settings.libraries.add(name);
  if (name === "plpgsql") settings.isPlpgsqlLoaded = true;
  if (HARMLESS.includes(name) || bundledExtension(name, version)) return;
  if (LACKING.includes(name)) throw unsupported(`library "${name}"`);
  throw new SqlError("58P01", `could not access file "${path}": No such file or directory`);
}
